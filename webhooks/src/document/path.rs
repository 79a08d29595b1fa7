//! Paths of fields in an object.
//!
//! Rules use [`Path`], a linked list on the stack, so that checking a valid object needs no allocation. Findings
//! contain a [`FieldPath`].

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt;

use serde_json::Value;

/// The field of a claim with its size.
const SIZE: &str = "resources.requests.storage";

/// A borrowed path, extended at each level.
#[derive(Clone, Copy, Debug)]
pub struct Path<'a> {
    parent: Option<&'a Path<'a>>,
    step: PathStep<'a>,
}

/// One step of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
enum StepOf<S> {
    /// A field. In a [`Path`], also several fields, separated by dots.
    Field(S),
    /// A key of a map.
    Key(S),
    /// An item of a list: its index, and a name that does not change if the item moves.
    Item(usize, S),
}

type PathStep<'a> = StepOf<&'a str>;

impl Copy for PathStep<'_> {}

impl<'a> Path<'a> {
    /// A path from the root of the object, for example `spec.cells.templates`.
    pub const fn new(fields: &'a str) -> Self {
        Self { parent: None, step: StepOf::Field(fields) }
    }

    /// Appends a field, or several fields separated by dots.
    pub const fn field<'b>(&'b self, fields: &'b str) -> Path<'b> {
        Path { parent: Some(self), step: StepOf::Field(fields) }
    }

    /// Appends a key of a map.
    pub const fn key<'b>(&'b self, key: &'b str) -> Path<'b> {
        Path { parent: Some(self), step: StepOf::Key(key) }
    }

    /// Appends an item of a list, with a name that does not change if the item moves.
    pub const fn item<'b>(&'b self, index: usize, name: &'b str) -> Path<'b> {
        Path { parent: Some(self), step: StepOf::Item(index, name) }
    }

    /// True for the spec of a database in the short form, which stands for its pool, its claim and its container.
    pub fn is_short(&self) -> bool {
        self.step == StepOf::Field("spec") && matches!(self.parent, Some(Path { step: StepOf::Item(..), .. }))
    }

    /// True for a field of such a spec.
    pub fn is_of_short(&self) -> bool {
        self.parent.is_some_and(Self::is_short)
    }

    /// The size of the claim at this path.
    pub fn size(&self) -> Path<'_> {
        self.field(if self.is_short() { "storage" } else { SIZE })
    }

    /// True if the last step was appended to a path that ends with this field.
    pub fn is_below(&self, field: &str) -> bool {
        let Some(Path { step: StepOf::Field(fields), .. }) = self.parent else { return false };
        fields.strip_suffix(field).is_some_and(|before| before.is_empty() || before.ends_with('.'))
    }
}

impl fmt::Display for Path<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        FieldPath::from(self).fmt(f)
    }
}

/// An owned path from the root of the object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FieldPath(Vec<StepOf<String>>);

impl FieldPath {
    /// Parses a displayed path. Names of list items and fields with empty names are lost.
    pub fn parse(text: &str) -> Self {
        let (mut steps, mut rest) = (Vec::new(), text.trim_start_matches('.'));
        while !rest.is_empty() {
            if let Some(within) = rest.strip_prefix('[') {
                let end = within.find(']').unwrap_or(within.len());
                steps.push(StepOf::read(&within[..end]));
                rest = &rest[(end + 2).min(rest.len())..];
            } else {
                let end = rest.find(['.', '[']).unwrap_or(rest.len());
                steps.push(StepOf::Field(rest[..end].to_owned()));
                rest = &rest[end..];
            }
            rest = rest.trim_start_matches('.');
        }
        Self(steps)
    }

    /// Appends a field.
    #[must_use]
    pub fn field(mut self, name: impl Into<String>) -> Self {
        self.0.push(StepOf::Field(name.into()));
        self
    }

    /// Appends several fields, separated by dots.
    #[must_use]
    pub fn fields(self, names: &str) -> Self {
        names.split('.').fold(self, Self::field)
    }

    /// Appends an item of a list.
    #[must_use]
    pub fn item(mut self, index: usize, name: impl Into<String>) -> Self {
        self.0.push(StepOf::Item(index, name.into()));
        self
    }

    /// See [`Path::is_short`].
    pub fn is_short(&self) -> bool {
        matches!(&self.0[..], [.., StepOf::Item(..), StepOf::Field(name)] if name == "spec")
    }

    /// See [`Path::size`].
    #[must_use]
    pub fn size(self) -> Self {
        if self.is_short() { self.field("storage") } else { self.fields(SIZE) }
    }

    /// The path without its last step.
    #[must_use]
    pub fn parent(&self) -> Self {
        self.truncated(self.0.len().saturating_sub(1))
    }

    /// The first `steps` steps of the path.
    #[must_use]
    pub fn truncated(&self, steps: usize) -> Self {
        Self(self.0.iter().take(steps).cloned().collect())
    }

    /// The path with names instead of indices, so that it does not change if list items move. All items without a
    /// name look the same.
    pub fn by_name(&self) -> String {
        self.render(|out, _, name| write_step(out, "[", name, "]"))
    }

    /// The path in two parts for people: the names of the list items with the next field, and the last field. For
    /// example, `ledger, zone-a primary` and `requests[memory]`. The first part may be empty.
    pub fn in_words(&self) -> (String, String) {
        let last = self.0.iter().rposition(|step| matches!(step, StepOf::Field(_))).unwrap_or_default();
        let (place, field) = self.0.split_at(last);
        let names: Vec<&str> = place.iter().filter_map(StepOf::item_name).collect();
        let below = place.iter().rposition(|step| step.item_name().is_some()).map_or(0, |item| item + 1);
        let next = place[below..].iter().find_map(|step| match step {
            StepOf::Field(name) if name != "spec" => Some(name.as_str()),
            _ => None,
        });
        let place = format!("{} {}", names.join(", "), next.unwrap_or_default());
        (place.trim().to_owned(), Self(field.to_vec()).to_string())
    }

    /// The steps as text: names of fields and keys, and indices of items.
    pub fn names(&self) -> Vec<Cow<'_, str>> {
        self.0.iter().map(StepOf::edge).collect()
    }

    fn render(&self, item: impl Fn(&mut String, &str, &str)) -> String {
        let mut out = String::new();
        for step in &self.0 {
            match step {
                StepOf::Field(name) if out.is_empty() => out.push_str(name),
                StepOf::Field(name) => write_step(&mut out, ".", name, ""),
                StepOf::Key(key) => write_step(&mut out, "[", key, "]"),
                StepOf::Item(index, name) => item(&mut out, &index.to_string(), name),
            }
        }
        out
    }

    /// The value at this path.
    pub fn find<'v>(&self, document: &'v Value) -> Option<&'v Value> {
        self.0.iter().try_fold(document, |value, step| match step {
            StepOf::Field(name) | StepOf::Key(name) => value.get(name),
            StepOf::Item(index, _) => value.get(index),
        })
    }

    /// A mutable reference to the value at this path.
    pub fn find_mut<'v>(&self, document: &'v mut Value) -> Option<&'v mut Value> {
        self.0.iter().try_fold(document, |value, step| match step {
            StepOf::Field(name) | StepOf::Key(name) => value.get_mut(name),
            StepOf::Item(index, _) => value.get_mut(index),
        })
    }
}

fn write_step(out: &mut String, before: &str, step: &str, after: &str) {
    out.extend([before, step, after]);
}

impl fmt::Display for FieldPath {
    /// Formats the path like the API server: `spec.cells.templates[0].name`, `….requests[cpu]`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.render(|out, index, _| write_step(out, "[", index, "]")))
    }
}

impl From<&Path<'_>> for FieldPath {
    fn from(path: &Path<'_>) -> Self {
        let mut steps = path.parent.map_or_else(Vec::new, |parent| Self::from(parent).0);
        match path.step {
            StepOf::Field(fields) => {
                steps.extend(fields.split('.').map(|name| StepOf::Field(name.to_owned())));
            }
            StepOf::Key(key) => steps.push(StepOf::Key(key.to_owned())),
            StepOf::Item(index, name) => steps.push(StepOf::Item(index, name.to_owned())),
        }
        Self(steps)
    }
}

impl StepOf<String> {
    /// Parses the text in brackets, which is an index or a key.
    fn read(edge: &str) -> Self {
        match edge.parse::<usize>() {
            Ok(index) if index.to_string() == edge => Self::Item(index, String::new()),
            _ => Self::Key(edge.to_owned()),
        }
    }

    /// Name of a list item, if it has one.
    fn item_name(&self) -> Option<&str> {
        match self {
            Self::Item(_, name) if !name.is_empty() => Some(name),
            _ => None,
        }
    }

    /// The step as text: its name, or its index.
    fn edge(&self) -> Cow<'_, str> {
        match self {
            Self::Field(name) | Self::Key(name) => Cow::Borrowed(name),
            Self::Item(index, _) => Cow::Owned(index.to_string()),
        }
    }
}

/// A set of paths that can be compared with other paths.
#[derive(Clone, Debug, Default)]
pub struct PathSet {
    /// True if the path to this node is in the set.
    included: bool,
    below: HashMap<String, PathSet>,
}

impl PathSet {
    /// True if the set is empty.
    pub fn is_empty(&self) -> bool {
        !self.included && self.below.is_empty()
    }

    /// Adds a path.
    pub fn insert(&mut self, path: &FieldPath) {
        let end =
            path.0.iter().fold(self, |node, step| node.below.entry(step.edge().into_owned()).or_default());
        end.included = true;
    }

    /// True if the path equals a path of the set, is within one, or contains one.
    pub fn touches(&self, path: &FieldPath) -> bool {
        self.end_of(path).is_some_and(|end| !end.is_empty())
    }

    /// True if the path equals a path of the set or is within one.
    pub fn covers(&self, path: &FieldPath) -> bool {
        self.end_of(path).is_some_and(|end| end.included)
    }

    /// Follows a path until it ends or until it reaches a path of the set.
    fn end_of(&self, path: &FieldPath) -> Option<&Self> {
        path.0.iter().try_fold(self, |node, step| {
            if node.included { Some(node) } else { node.below.get(step.edge().as_ref()) }
        })
    }
}

/// Sorts findings in the order of the document. Each map and list of the document is read only once.
pub fn in_document_order<T>(found: Vec<T>, document: &Value, path: fn(&T) -> &FieldPath) -> Vec<T> {
    let mut sorted = Vec::with_capacity(found.len());
    sort_level(found, Some(document), 0, path, &mut sorted);
    sorted
}

fn sort_level<T>(
    found: Vec<T>,
    document: Option<&Value>,
    depth: usize,
    path: fn(&T) -> &FieldPath,
    sorted: &mut Vec<T>,
) {
    if found.len() < 2 {
        return sorted.extend(found);
    }
    let mut below: HashMap<String, (usize, Vec<T>)> = HashMap::new();
    for (arrival, item) in found.into_iter().enumerate() {
        match path(&item).0.get(depth).map(StepOf::edge) {
            None => sorted.push(item),
            Some(edge) => {
                let edge = edge.into_owned();
                below.entry(edge).or_insert_with(|| (arrival, Vec::new())).1.push(item);
            }
        }
    }
    let mut descend = |edge: &str, value| {
        if let Some((_, group)) = below.remove(edge) {
            sort_level(group, Some(value), depth + 1, path, sorted);
        }
    };
    match document {
        Some(Value::Object(fields)) => fields.iter().for_each(|(name, value)| descend(name, value)),
        Some(Value::Array(items)) => {
            items.iter().enumerate().for_each(|(index, value)| descend(&index.to_string(), value));
        }
        _ => {}
    }
    // Missing fields come after existing ones.
    let mut missing: Vec<_> = below.into_values().collect();
    missing.sort_by_key(|(arrival, _)| *arrival);
    for (_, group) in missing {
        sort_level(group, None, depth + 1, path, sorted);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const CELLS: Path<'_> = Path::new("spec.cells.templates");

    #[test]
    fn paths_are_formatted_as_by_the_api_server() {
        let cell = CELLS.item(1, "us-east-1");
        let requests = cell.field("spec.multiGateway.resources.requests");
        let cpu = FieldPath::from(&requests.key("cpu"));
        assert_eq!(cpu.to_string(), "spec.cells.templates[1].spec.multiGateway.resources.requests[cpu]");
        assert_eq!(
            cpu.by_name(),
            "spec.cells.templates[us-east-1].spec.multiGateway.resources.requests[cpu]"
        );
        assert_eq!(FieldPath::from(&CELLS.item(1, "")).by_name(), "spec.cells.templates[]");
    }

    #[test]
    fn long_paths_are_shortened_to_names_of_items() {
        let ledger = Path::new("spec.databases.templates");
        let ledger = ledger.item(0, "ledger");
        let pools = ledger.field("spec.pools");
        let pool = pools.item(1, "zone-a");
        let requests = pool.field("primary.postgres.resources.requests");
        let terms = pool.field("replica.placement.affinity.nodeSelectorTerms");
        let term = terms.item(0, "");
        let admin = Path::new("spec.admin.spec.resources.limits");
        for (path, place, field) in [
            (requests.key("memory"), "ledger, zone-a primary", "requests[memory]"),
            (term.field("matchExpressions"), "ledger, zone-a replica", "matchExpressions"),
            (pool.field("cell"), "ledger, zone-a", "cell"),
            (ledger.field("spec.postgresExporter.image"), "ledger postgresExporter", "image"),
            (admin.key("cpu"), "admin", "limits[cpu]"),
            (Path::new("spec.image"), "", "image"),
        ] {
            assert_eq!(FieldPath::from(&path).in_words(), (place.to_owned(), field.to_owned()), "{path}");
        }
        assert_eq!(FieldPath::default().in_words(), (String::new(), String::new()));
    }

    #[test]
    fn parsing_reverses_formatting() {
        for path in ["", "spec", "spec.a[0].b[example.com/key].c", "a[1][2]", "a[x.y]", "a[007]", "a[+5]"] {
            assert_eq!(FieldPath::parse(path).to_string(), path);
        }
        for (hostile, read) in [("[", "[]"), ("a[", "a[]"), ("a]", "a]"), ("..", ""), ("a..[0].", "a[0]")] {
            assert_eq!(FieldPath::parse(hostile).to_string(), read, "{hostile}");
        }
    }

    #[test]
    fn a_path_set_touches_parents_and_children_of_its_paths() {
        let mut set = PathSet::default();
        assert!(!set.touches(&FieldPath::from(&CELLS)));
        let name = CELLS.item(1, "");
        set.insert(&FieldPath::from(&name.field("name")));
        for (path, touches) in [
            (Path::new("spec"), true),
            (name.field("name"), true),
            (name.field("name").field("within"), true),
            (name.field("names"), false),
            (CELLS.item(10, ""), false),
        ] {
            assert_eq!(set.touches(&FieldPath::from(&path)), touches, "{path}");
        }
    }

    #[test]
    fn paths_are_sorted_in_document_order() {
        let document = json!({"b": [{}, {"z": 1, "y": 1}], "a": 1});
        let list = Path::new("b");
        let second = list.item(1, "");
        let paths = [
            Path::new("missing"),
            Path::new("a"),
            second.field("w"),
            second.field("y"),
            second.field("z"),
            list.item(0, ""),
            list,
        ];
        let sorted = in_document_order(paths.iter().map(FieldPath::from).collect(), &document, |path| path);
        let sorted: Vec<String> = sorted.iter().map(ToString::to_string).collect();
        assert_eq!(sorted, ["b", "b[0]", "b[1].z", "b[1].y", "b[1].w", "a", "missing"]);
    }
}
