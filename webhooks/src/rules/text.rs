//! Phrases that several rules, and the command line, use.

use multigres_crds::defaults::TABLE_GROUP;

use crate::report::quote;

/// The most similar existing name, if one is similar enough.
pub(crate) fn suggestion<'n>(name: &str, existing: impl Iterator<Item = &'n str>) -> Option<String> {
    let close = |other: &&str| strsim::damerau_levenshtein(name, other) <= (name.len() / 3).max(1);
    let closest =
        existing.filter(close).min_by_key(|other| (strsim::damerau_levenshtein(name, other), *other))?;
    Some(format!("did you mean {}?", quote(closest)))
}

/// Advice about an unknown name: the most similar existing name, or else the existing ones.
pub fn advice<'n>(name: &str, existing: impl Iterator<Item = &'n str> + Clone) -> String {
    suggestion(name, existing.clone()).unwrap_or_else(|| format!("there is {}", alternatives(existing)))
}

/// Lists up to five existing names.
pub(super) fn alternatives<'n>(existing: impl Iterator<Item = &'n str>) -> String {
    const MOST: usize = 5;
    let mut names: Vec<&str> = existing.collect();
    names.sort_unstable();
    let shown: Vec<String> = names.iter().take(MOST).map(|name| quote(name)).collect();
    match shown.split_last() {
        None => "none".to_owned(),
        Some((only, [])) => only.clone(),
        Some(_) if names.len() > MOST => format!("{} …", shown.join(", ")),
        Some((last, others)) => format!("{} or {last}", others.join(", ")),
    }
}

/// The end of advice that needs pools, for the author of a short manifest.
pub(super) const LONG_FORM: &str =
    "; to get the pools, write the manifest that kubectl multigres manifest prints";

/// Names a table group: `"orders/archive"`, or `"orders"` for the default one.
pub(super) fn table_group(database: &str, group: &str) -> String {
    if group == TABLE_GROUP { quote(database) } else { quote(&format!("{database}/{group}")) }
}

/// Formats a number with a noun.
pub fn count(number: impl Into<i64>, thing: &str) -> String {
    match number.into() {
        1 => format!("1 {thing}"),
        number => format!("{number} {thing}s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similar_names_are_suggested() {
        let cells = || ["us-east-1", "us-west-2"].into_iter();
        assert_eq!(suggestion("us-est-1", cells()).unwrap(), "did you mean \"us-east-1\"?");
        assert_eq!(suggestion("frankfurt", cells()), None);
        assert_eq!(suggestion("", cells()), None);
        assert_eq!(advice("us-est-1", cells()), "did you mean \"us-east-1\"?");
        assert_eq!(advice("frankfurt", cells()), "there is \"us-east-1\" or \"us-west-2\"");
        assert_eq!(advice("a", std::iter::empty()), "there is none");
    }

    #[test]
    fn long_lists_of_alternatives_are_shortened() {
        assert_eq!(alternatives(["b", "a"].into_iter()), "\"a\" or \"b\"");
        assert_eq!(alternatives("abcdefg".split_inclusive(|_| true)), "\"a\", \"b\", \"c\", \"d\", \"e\" …");
    }
}
