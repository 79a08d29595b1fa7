//! Reads maps and scalars like kubectl, which sometimes differs from the YAML specification.
//!
//! kubectl uses Go's `yaml.v2`, which reads from top to bottom: a merge key overwrites earlier keys, and later keys
//! overwrite it. In a list of maps to merge, the first map wins. A quoted `<<` is an ordinary key. Duplicate keys are
//! refused here, although kubectl silently uses the last one.

use serde::de::IgnoredAny;
use serde_json::Value;

use super::scalar;
use super::source::{Content, Key, Node, Span, Unreadable};

const MERGE: &str = "<<";

/// Refuses lines at which kubectl splits a text differently from YAML. Before parsing, kubectl splits the text at
/// each line that begins with `---`.
pub(super) fn refuse_divisions(text: &str) -> Result<(), Unreadable> {
    let (mut offset, mut place) = (0, DocumentPosition::Start);
    for line in text.split_inclusive('\n') {
        let content = line.trim();
        let is_silent = content.is_empty() || content.starts_with('#');
        let start = line.strip_prefix("---").map(str::trim);
        let problem = match place {
            _ if start.is_some_and(|rest| !rest.is_empty() && !rest.starts_with('#')) => {
                Some("kubectl takes nothing but a comment after \"---\"; write it on the next line")
            }
            DocumentPosition::Start | DocumentPosition::End if line.starts_with('%') => {
                Some("kubectl reads no directives; remove this line")
            }
            DocumentPosition::End if !is_silent && start.is_none() => {
                Some("kubectl ignores what follows \"...\"; write \"---\" before it")
            }
            _ => None,
        };
        if let Some(problem) = problem {
            let bytes = offset..offset + line.trim_end().len();
            let span = Span { bytes, ..Span::at(offset, text) };
            return Err(Unreadable { message: problem.to_owned(), span: Some(span) });
        }
        place = match place {
            _ if line.trim_end() == "..." => DocumentPosition::End,
            place if is_silent => place,
            _ => DocumentPosition::Document,
        };
        offset += line.len();
    }
    Ok(())
}

/// Position relative to the documents of a text.
#[derive(Clone, Copy)]
enum DocumentPosition {
    /// Before the first document.
    Start,
    /// In a document, or after the line that starts it.
    Document,
    /// After the line that ends a document.
    End,
}

/// Reads a document like kubectl.
pub(super) fn as_kubectl(node: Node, text: &str) -> Result<Node, Unreadable> {
    let Node { span, content } = node;
    let content = match content {
        Content::Scalar(value) => {
            refuse_escapes(&span, text)?;
            Content::Scalar(scalar_value(value, &span, text))
        }
        Content::List(items) => {
            Content::List(items.into_iter().map(|item| as_kubectl(item, text)).collect::<Result<_, _>>()?)
        }
        Content::Map(entries) => Content::Map(map(entries, text)?),
    };
    Ok(Node { span, content })
}

/// Characters that are line breaks in YAML 1.1, but not in JSON and YAML 1.2.
const BREAKS: [char; 3] = ['\u{85}', '\u{2028}', '\u{2029}'];

/// Refuses characters that kubectl reads as line breaks.
pub(super) fn refuse_breaks(text: &str) -> Result<(), Unreadable> {
    let Some((offset, found)) = text.match_indices(BREAKS).next().filter(|_| !is_json(text)) else {
        return Ok(());
    };
    let code = found.chars().map(u32::from).sum::<u32>();
    let message = format!("kubectl takes U+{code:04X} for a line break; write it as an escape");
    let bytes = offset..offset + found.len();
    Err(Unreadable { message, span: Some(Span { bytes, ..Span::at(offset, text) }) })
}

/// Refuses JSON escapes that kubectl does not support in YAML.
fn refuse_escapes(span: &Span, text: &str) -> Result<(), Unreadable> {
    let is_escaping = |scalar: &&str| scalar.starts_with('"') && scalar.contains('\\');
    let Some(scalar) = text.get(span.bytes.clone()).filter(is_escaping) else { return Ok(()) };
    // Two backslashes are an escaped backslash, so the next character is not escaped.
    let scalar = scalar.replace("\\\\", "  ");
    let is_half = |escape: &str| escape.starts_with(['d', 'D']) && escape[1..].starts_with(|c| c > '7');
    let foreign = scalar
        .split('\\')
        .skip(1)
        .find(|escape| escape.starts_with('/') || escape.strip_prefix('u').is_some_and(is_half));
    match foreign.filter(|_| !is_json(text)) {
        None => Ok(()),
        Some(_) => Err(Unreadable {
            message: "kubectl reads the escapes \"\\/\" and \"\\ud800\" to \"\\udfff\" in JSON only; write the character".to_owned(),
            span: Some(span.clone()),
        }),
    }
}

/// True if kubectl reads a text as JSON.
fn is_json(text: &str) -> bool {
    text.trim_start().starts_with('{') && serde_json::from_str::<IgnoredAny>(text).is_ok()
}

fn scalar_value(value: Value, span: &Span, text: &str) -> Value {
    // A tag without a value is an empty string.
    if value.is_null() && tag(span, text).is_some_and(|tag| tag != "!!null") {
        return "".into();
    }
    let value = match plain(span, text) {
        Some(plain) if !is_block(span, text) => scalar::resolve(plain),
        _ => value,
    };
    match value.as_f64().filter(|_| value.is_f64()) {
        Some(float) => scalar::whole(float).map_or(value, Value::Number),
        None => value,
    }
}

/// Entries of a map. A later entry replaces an earlier one with the same name.
#[derive(Default)]
struct MergedEntries(Vec<(Key, Node)>);

impl MergedEntries {
    fn set(&mut self, key: Key, node: Node) {
        match self.0.iter_mut().find(|(other, _)| other.name == key.name) {
            Some(entry) => *entry = (key, node),
            None => self.0.push((key, node)),
        }
    }
}

fn map(written: Vec<(Key, Node)>, text: &str) -> Result<Vec<(Key, Node)>, Unreadable> {
    let mut entries = MergedEntries::default();
    let mut explicit = std::collections::HashSet::new();
    for (key, node) in written {
        let node = as_kubectl(node, text)?;
        if key.name == MERGE && unquoted(&key.span, text).is_some() {
            for (key, node) in merged(node, &key.span)? {
                entries.set(key, node);
            }
            continue;
        }
        let key = key_of(key, text);
        if !explicit.insert(key.name.clone()) {
            let message = format!(
                "key {:?} is duplicated, and kubectl uses the last one; remove one of them",
                key.name
            );
            return Err(Unreadable { message, span: Some(key.span) });
        }
        entries.set(key, node);
    }
    Ok(entries.0)
}

/// The entries that a merge key adds. Later ones overwrite earlier ones.
fn merged(node: Node, at: &Span) -> Result<Vec<(Key, Node)>, Unreadable> {
    let unfit =
        || Unreadable { message: format!("{MERGE:?} needs a map or a list of maps"), span: Some(at.clone()) };
    match node.content {
        Content::Map(entries) => Ok(entries),
        Content::List(items) => {
            let mut all = Vec::new();
            for item in items.into_iter().rev() {
                let Content::Map(entries) = item.content else { return Err(unfit()) };
                all.extend(entries);
            }
            Ok(all)
        }
        Content::Scalar(_) => Err(unfit()),
    }
}

/// The key as in JSON, which has only strings as keys.
fn key_of(key: Key, text: &str) -> Key {
    let name = match plain(&key.span, text).map(scalar::resolve) {
        // The parser refuses null keys.
        None | Some(Value::Null) => return key,
        Some(Value::String(name)) => name,
        Some(value) => value.to_string(),
    };
    Key { name, ..key }
}

/// The text of a one-line scalar without quotes and tag.
fn plain<'t>(span: &Span, text: &'t str) -> Option<&'t str> {
    let scalar = unquoted(span, text)?;
    tag(span, text).is_none().then_some(scalar)
}

/// The tag of a scalar.
fn tag<'t>(span: &Span, text: &'t str) -> Option<&'t str> {
    text[..span.bytes.start].split_whitespace().next_back().filter(|word| word.starts_with('!'))
}

fn unquoted<'t>(span: &Span, text: &'t str) -> Option<&'t str> {
    let scalar = text.get(span.bytes.clone()).filter(|scalar| !scalar.is_empty())?;
    (!scalar.starts_with(['"', '\'', '|', '>']) && !scalar.contains('\n')).then_some(scalar)
}

/// True for a block scalar, which begins on its own line, below a line that ends with `|` or `>`.
fn is_block(span: &Span, text: &str) -> bool {
    let before = text[..span.bytes.start].trim_end_matches([' ', '\t']);
    if !before.ends_with('\n') {
        return false;
    }
    let line = before.lines().rfind(|line| !line.trim().is_empty()).unwrap_or_default();
    let line = line.split_once(" #").map_or(line, |(line, _)| line);
    let last = line.split_whitespace().next_back().unwrap_or_default();
    let is_header = |rest: &str| rest.bytes().all(|c| c.is_ascii_digit() || matches!(c, b'+' | b'-'));
    last.strip_prefix(['|', '>']).is_some_and(is_header)
}
