//! The interfaces of a version, their form as text, and their comparison with a later version.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

/// Bounds of a thing, with the keywords of JSON Schema where they fit.
pub type Bounds = Map<String, Value>;

/// Things by their kind and name, such as `flag run --drain`.
#[derive(Debug, Default, PartialEq)]
pub struct Offer(BTreeMap<String, Bounds>);

impl Offer {
    pub fn add(&mut self, name: String) {
        self.0.entry(name).or_default();
    }

    pub fn add_with(&mut self, name: String, mut bounds: Bounds) {
        bounds.sort_keys();
        self.0.insert(name, bounds);
    }

    /// Reads one thing from each line that is not a comment: its name, and its bounds as JSON if it has any.
    pub fn parse(text: &str) -> Self {
        let thing = |line: &str| match line.find(" {") {
            Some(at) => (line[..at].to_owned(), serde_json::from_str(&line[at..]).unwrap()),
            None => (line.to_owned(), Bounds::new()),
        };
        Self(text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(thing).collect())
    }

    /// The names with a prefix, without it.
    pub fn names(&self, prefix: &str) -> impl Iterator<Item = &str> {
        self.0.keys().filter_map(move |name| name.strip_prefix(prefix))
    }

    /// The lines that [`Self::parse`] reads.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        let line = |(name, bounds): (&String, &Bounds)| {
            if bounds.is_empty() { name.clone() } else { format!("{name} {}", Value::from(bounds.clone())) }
        };
        self.0.iter().map(line)
    }

    /// Breaks in a later version: the name of a thing that is gone, or `name: keyword` for a bound that is narrower.
    /// The parts of a thing that is gone are not listed.
    pub fn broken_by(&self, later: &Self) -> Vec<String> {
        let is_gone = |name: &str| self.0.contains_key(name) && !later.0.contains_key(name);
        let mut breaks = Vec::new();
        for (name, old) in &self.0 {
            if let Some(new) = later.0.get(name) {
                let keywords = old.keys().chain(new.keys().filter(|keyword| !old.contains_key(*keyword)));
                let narrower =
                    keywords.filter(|keyword| !holds(keyword, old.get(*keyword), new.get(*keyword)));
                breaks.extend(narrower.map(|keyword| format!("{name}: {keyword}")));
            } else if !name.match_indices([':', '.', '[', ' ']).any(|(at, _)| is_gone(&name[..at])) {
                breaks.push(name.clone());
            }
        }
        breaks
    }
}

/// True if everything that relied on the old value of a keyword works with the new one.
fn holds(keyword: &str, old: Option<&Value>, new: Option<&Value>) -> bool {
    let is_within = |part, whole| list(part).iter().all(|item| list(whole).contains(item));
    let number = |value: Option<&Value>| value.and_then(Value::as_f64);
    match keyword {
        // Promises: they may be added.
        "default" | "short" | "env" | "position" | "x-kubernetes-preserve-unknown-fields" | "nullable" => {
            old.is_none() || old == new
        }
        "labels" | "shortNames" | "categories" => is_within(old, new),
        // Demands: they may be dropped.
        _ if new.is_none() => true,
        "required" | "rules" => is_within(new, old),
        _ if old.is_none() => false,
        "type" | "enum" => is_within(old, new),
        _ if keyword.starts_with("max") => number(new) >= number(old),
        _ if keyword.starts_with("min") => number(new) <= number(old),
        _ => old == new,
    }
}

/// The items of a list. Any other value is a list of one item.
fn list(value: Option<&Value>) -> &[Value] {
    match value {
        Some(Value::Array(items)) => items,
        Some(value) => std::slice::from_ref(value),
        None => &[],
    }
}

#[test]
fn narrower_bounds_are_breaks_and_wider_ones_are_not() {
    for (keyword, wide, narrow) in [
        ("type", r#"{"type":["object","string"]}"#, r#"{"type":"object"}"#),
        ("enum", r#"{"enum":["a","b"]}"#, r#"{"enum":["a"]}"#),
        ("enum", "{}", r#"{"enum":["a"]}"#),
        ("required", r#"{"required":["a"]}"#, r#"{"required":["a","b"]}"#),
        ("required", "{}", r#"{"required":["a"]}"#),
        ("rules", r#"{"rules":["a"]}"#, r#"{"rules":["a","b"]}"#),
        ("maxLength", r#"{"maxLength":63}"#, r#"{"maxLength":9}"#),
        ("maxItems", "{}", r#"{"maxItems":9}"#),
        ("minimum", r#"{"minimum":0}"#, r#"{"minimum":1.0}"#),
        ("pattern", "{}", r#"{"pattern":"a"}"#),
        ("labels", r#"{"labels":["a","b"]}"#, r#"{"labels":["a"]}"#),
        ("short", r#"{"short":"n"}"#, "{}"),
    ] {
        let [wide, narrow] = [wide, narrow].map(|bounds| Offer::parse(&format!("field a {bounds}")));
        assert_eq!(wide.broken_by(&narrow), [format!("field a: {keyword}")], "{narrow:?}");
        assert_eq!(narrow.broken_by(&wide), [""; 0], "{narrow:?}");
    }
}

#[test]
fn a_change_is_a_break_if_it_cannot_be_compared() {
    for keyword in ["default", "pattern", "type", "position"] {
        let [old, new] =
            ["a", "b"].map(|value| Offer::parse(&format!(r#"flag a {{"{keyword}":"{value}"}}"#)));
        assert_eq!(old.broken_by(&new), [format!("flag a: {keyword}")]);
    }
}

#[test]
fn only_the_outermost_of_the_things_that_are_gone_is_listed() {
    let old = Offer::parse("path a\npath a::b\npath ab\npath c\npath c::d\npath c::e");
    assert_eq!(old.broken_by(&Offer::parse("path c\npath c::e\npath f")), ["path a", "path ab", "path c::d"]);
}
