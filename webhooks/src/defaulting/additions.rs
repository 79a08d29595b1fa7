//! Creates JSON patches that only add fields.

use json_patch::jsonptr::{PointerBuf, Token};
use json_patch::{AddOperation, Patch, PatchOperation};
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::Defaults;
use crate::json::Json;

/// Enough bytes for nearly every pointer.
const USUAL_POINTER: usize = 64;

/// Fields to add to a part of an object.
pub struct Additions<'a> {
    root: &'a str,
    document: Json<'a>,
    /// New keys in existing maps, in the order of the calls.
    added: Vec<AddOperation>,
    fields: usize,
}

impl<'a> Additions<'a> {
    /// Additions to `document`, which is at the path `root` of the object.
    pub fn new(root: &'a str, document: Json<'a>) -> Self {
        Self { root, document, added: Vec::new(), fields: 0 }
    }

    /// Sets a field if it is absent or null, and creates missing maps on the way. If something else on the way is not a
    /// map, a user wrote it, and nothing is added.
    pub fn set(&mut self, path: &[&str], value: impl Serialize) {
        let Some(depth) = self.absent_at(path) else { return };
        let (existing, below) = path.split_at(depth + 1);
        let path = self.pointer(existing);
        let at = self.added.iter().position(|added| added.path == path).unwrap_or_else(|| {
            self.added.push(AddOperation { path, value: Value::Null });
            self.added.len() - 1
        });
        insert(&mut self.added[at].value, below, json!(value));
        self.fields += 1;
    }

    /// The patch with all additions.
    pub fn finish(self) -> Defaults {
        Defaults {
            patch: Patch(self.added.into_iter().map(PatchOperation::Add).collect()),
            fields: self.fields,
        }
    }

    /// Index of the first step of a path that does not exist. None if nothing can be added there.
    fn absent_at(&self, path: &[&str]) -> Option<usize> {
        let mut parent = self.document;
        for (depth, name) in path.iter().enumerate() {
            match parent.field(name).filter(|child| !child.is_null()) {
                Some(child) => parent = child,
                None => return parent.is_map().then_some(depth),
            }
        }
        None
    }

    /// The pointer to a path from the root of the object. `PointerBuf::from_tokens` would allocate for each step.
    fn pointer(&self, path: &[&str]) -> PointerBuf {
        let mut text = String::with_capacity(USUAL_POINTER);
        for step in [self.root].iter().chain(path) {
            text.push('/');
            text.push_str(Token::new(*step).encoded());
        }
        // Encoded steps always form a valid pointer.
        PointerBuf::parse(text).unwrap_or_default()
    }
}

fn insert(into: &mut Value, path: &[&str], value: Value) {
    let Some((key, below)) = path.split_first() else {
        *into = value;
        return;
    };
    if !into.is_object() {
        *into = Value::Object(Map::new());
    }
    if let Value::Object(fields) = into {
        insert(fields.entry((*key).to_owned()).or_insert(Value::Null), below, value);
    }
}
