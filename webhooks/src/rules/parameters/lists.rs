//! Splits the values of list parameters as PostgreSQL does.

/// The items of a list of names. None if PostgreSQL cannot read it.
pub fn names(value: &str) -> Option<Vec<String>> {
    items(value, |c| c == ',' || c.is_ascii_whitespace())
}

/// The items of a list of libraries, which may have spaces even without quotation marks.
pub fn libraries(value: &str) -> Option<Vec<String>> {
    items(value, |c| c == ',')
}

/// The name of a library without its directory and its ending.
pub fn library_name(file: &str) -> &str {
    let name = file.rsplit('/').next().unwrap_or(file);
    name.strip_suffix(".so").unwrap_or(name)
}

fn items(value: &str, ends_item: fn(char) -> bool) -> Option<Vec<String>> {
    let (mut items, mut rest) = (Vec::new(), value.trim_ascii());
    while !rest.is_empty() {
        if !items.is_empty() {
            rest = rest.strip_prefix(',')?.trim_ascii_start();
        }
        let (item, after) = if let Some(quoted) = rest.strip_prefix('"') {
            in_quotes(quoted)?
        } else {
            let end = Some(rest.find(ends_item).unwrap_or(rest.len())).filter(|end| *end > 0)?;
            (rest[..end].trim_ascii_end().to_owned(), &rest[end..])
        };
        items.push(item);
        rest = after.trim_ascii_start();
    }
    Some(items)
}

/// The text up to the closing quotation mark, and the rest. Two marks in a row stand for one.
fn in_quotes(text: &str) -> Option<(String, &str)> {
    let (mut item, mut rest) = (String::new(), text);
    loop {
        let (part, after) = rest.split_once('"')?;
        item.push_str(part);
        let Some(more) = after.strip_prefix('"') else { return Some((item, after)) };
        item.push('"');
        rest = more;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_split_at_commas_outside_of_quotation_marks() {
        for (value, expected) in [
            (" ", Some("")),
            ("a , b,c", Some("a|b|c")),
            (r#""a,b" , "c""d", e"f"#, Some(r#"a,b|c"d|e"f"#)),
            ("a,", None),
            (",a", None),
            ("a,,b", None),
            ("\"a", None),
            ("\"a\"b", None),
        ] {
            for split in [names, libraries] {
                assert_eq!(split(value).map(|items| items.join("|")).as_deref(), expected, "{value}");
            }
        }
        assert_eq!((names("a b"), libraries("a b ")), (None, Some(vec!["a b".to_owned()])));
    }
}
