//! Compares a live object with the desired one, and computes the corrected object. Pure.
//!
//! A live object never equals what was applied, because the API server adds defaults and addresses. So the comparison
//! has two parts:
//!
//! 1. Each desired value must exist with the same meaning (`2048Mi` is `2Gi`).
//! 2. No field manager may own a field that is not desired, neither another manager nor the operator itself from an
//!    earlier version. `metadata.managedFields` shows this: defaults have no owner, and an added field belongs to
//!    the manager that added it.

use multigres_crds::quantity::{self, Nanos};
use serde_json::{Map, Value};

/// Fields that Kubernetes or the cloud provider assigns. If a manifest omits them, they are not drift, whichever
/// field manager owns them.
const ASSIGNED: [&str; 6] =
    ["clusterIP", "clusterIPs", "healthCheckNodePort", "nodePort", "volumeName", "loadBalancerClass"];

/// Defaults that the API server adds within maps and lists that have a single owner, such as a `fieldRef`.
const DEFAULTED: [&str; 2] = ["apiVersion", "divisor"];

/// A list with a single owner and many defaults. It is immutable, so nobody can add a field to it.
const CLAIM_TEMPLATES: &str = "volumeClaimTemplates";

/// Fields with quantities, or with maps of them.
const QUANTITIES: [&str; 3] = ["requests", "limits", "sizeLimit"];

/// Maps from names to strings. API servers store a string in them even if it is empty.
const STRING_MAPS: [&str; 8] =
    ["labels", "annotations", "matchLabels", "nodeSelector", "selector", "data", "stringData", "binaryData"];

/// Strings that API servers store even if they are empty, because empty and absent have different meanings.
const STORED_IF_EMPTY: [&str; 1] = ["storageClassName"];

/// The ServiceAccount of a pod template, and its deprecated alias. API servers copy each of them to the other, and the
/// copy has no owner. So the ServiceAccount remains unless a replacement removes both.
const SERVICE_ACCOUNT: [&str; 2] =
    ["/spec/template/spec/serviceAccountName", "/spec/template/spec/serviceAccount"];

/// The address families of a Service, and their default. API servers keep the value if a write omits it. So it remains
/// unless a replacement sets the default.
const IP_FAMILY_POLICY: (&str, &str) = ("/spec/ipFamilyPolicy", "SingleStack");

/// The differences, as JSON pointers into the live object.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Drift {
    /// Desired values that are missing or different.
    pub changed: Vec<String>,
    /// Fields that another field manager or the API server added. An apply does not remove them.
    pub added: Vec<String>,
    /// Fields that the operator applied earlier and no longer wants.
    pub dropped: Vec<String>,
}

impl Drift {
    /// Compares two objects. `manager` is the field manager of the operator.
    pub fn between(desired: &Value, live: &Value, manager: &str) -> Self {
        let mut drift = Self::default();
        compare(desired, live, &mut FieldPointer::default(), &mut drift.changed);
        for entry in entries(live) {
            let is_ours = entry["manager"] == manager && entry["operation"] == "Apply";
            let found = if is_ours { &mut drift.dropped } else { &mut drift.added };
            for (key, inner) in entry["fieldsV1"].as_object().into_iter().flatten() {
                // Other field managers may add metadata, such as labels and annotations.
                let is_free = |name: &&str| *name == "status" || *name == "metadata" && !is_ours;
                if let Some(name) = key.strip_prefix("f:").filter(|name| !is_free(name)) {
                    collect_field(name, inner, desired, live, &mut FieldPointer::default(), found);
                }
            }
        }
        // An apply that omits these fields would leave them without an owner.
        for restored in [&SERVICE_ACCOUNT[..], &[IP_FAMILY_POLICY.0]] {
            if drift.unwanted().any(|pointer| restored.contains(&pointer.as_str())) {
                drift.added.extend(restored.iter().copied().map(str::to_owned));
            }
        }
        for found in [&mut drift.added, &mut drift.dropped] {
            found.sort_by_cached_key(|pointer| in_list_order(pointer));
            found.dedup();
        }
        drift
    }

    /// True if the live object needs no change.
    pub fn is_none(&self) -> bool {
        self.changed.is_empty() && self.unwanted().next().is_none()
    }

    /// The paths of all fields that differ, separated by commas, for messages. An added map of strings is listed by
    /// its keys.
    pub fn paths(&self, live: &Value) -> String {
        let mut paths = Vec::new();
        for pointer in self.changed.iter().chain(self.unwanted()) {
            let path = pointer.trim_start_matches('/').replace('/', ".");
            let is_string_map = STRING_MAPS.iter().any(|map| path.ends_with(&format!(".{map}")));
            match live.pointer(pointer).and_then(Value::as_object) {
                Some(texts) if is_string_map && !texts.is_empty() => {
                    paths.extend(texts.keys().map(|key| format!("{path}.{}", key.replace('/', "~1"))));
                }
                _ => paths.push(path),
            }
        }
        paths.join(", ")
    }

    /// The other field managers that own a field which differs.
    pub fn others<'l>(&self, live: &'l Value, manager: &str) -> Vec<&'l str> {
        let differing: Vec<&String> = self.changed.iter().chain(self.unwanted()).collect();
        let is_owned =
            |entry: &Value| differing.iter().any(|pointer| owns(&entry["fieldsV1"], live, pointer));
        let owners = entries(live).filter(|entry| is_owned(entry));
        let mut names: Vec<&str> = owners.filter_map(|entry| entry["manager"].as_str()).collect();
        names.retain(|name| *name != manager);
        names.sort_unstable();
        names.dedup();
        names
    }

    /// Fields that should not exist.
    fn unwanted(&self) -> impl Iterator<Item = &String> {
        self.added.iter().chain(&self.dropped)
    }
}

/// The live object with all desired values and without unwanted ones. Replacing an object with it corrects what
/// server-side apply cannot, such as a list item whose merge key was edited.
pub fn repaired(desired: &Value, live: &Value, drift: &Drift) -> Value {
    let mut object = live.clone();
    let mut unwanted: Vec<&String> = drift.unwanted().collect();
    unwanted.sort_by_cached_key(|pointer| in_list_order(pointer));
    unwanted.dedup();
    // From the end, so that removing a list item does not move the others.
    for pointer in unwanted.into_iter().rev() {
        match object.pointer_mut(pointer) {
            Some(policy) if pointer == IP_FAMILY_POLICY.0 => *policy = IP_FAMILY_POLICY.1.into(),
            _ => remove(&mut object, pointer),
        }
    }
    overlay(&mut object, desired);
    object
}

/// A JSON pointer under construction.
#[derive(Default)]
struct FieldPointer {
    pointer: String,
    in_quantities: bool,
    /// True for a string that API servers store even if it is empty.
    keeps_empty: bool,
    /// True for a map of names, which is not stored if it is empty. Other empty objects have a meaning: a selector
    /// without labels selects everything, and an absent selector nothing.
    is_map: bool,
}

impl FieldPointer {
    fn within<T>(&mut self, token: &str, f: impl FnOnce(&mut Self) -> T) -> T {
        let length = self.pointer.len();
        let flags = (self.in_quantities, self.keeps_empty, self.is_map);
        let in_string_map = STRING_MAPS.iter().any(|map| self.pointer.ends_with(&format!("/{map}")));
        self.pointer.push('/');
        self.pointer.push_str(&token.replace('~', "~0").replace('/', "~1"));
        self.in_quantities |= QUANTITIES.contains(&token);
        self.keeps_empty = in_string_map || STORED_IF_EMPTY.contains(&token);
        self.is_map = STRING_MAPS.contains(&token) || QUANTITIES.contains(&token);
        let result = f(self);
        self.pointer.truncate(length);
        (self.in_quantities, self.keeps_empty, self.is_map) = flags;
        result
    }
}

fn compare(desired: &Value, live: &Value, path: &mut FieldPointer, changed: &mut Vec<String>) {
    match (desired, live) {
        // This is much quicker than the search for a difference.
        _ if desired == live => {}
        (Value::Object(desired), Value::Object(live)) => {
            for (key, value) in desired {
                path.within(key, |path| compare(value, live.get(key).unwrap_or(&Value::Null), path, changed));
            }
        }
        (Value::Array(desired), Value::Array(live)) if path.pointer == "/metadata/ownerReferences" => {
            if !desired.iter().all(|owner| live.iter().any(|other| same(owner, other))) {
                changed.push(path.pointer.clone());
            }
        }
        (Value::Array(desired), Value::Array(live)) if desired.len() == live.len() => {
            for (i, (desired, live)) in desired.iter().zip(live).enumerate() {
                path.within(&i.to_string(), |path| compare(desired, live, path, changed));
            }
        }
        (Value::String(desired), Value::String(live)) if path.in_quantities => {
            // API servers round quantities up to thousandths when they store them.
            let stored = |text: &str| quantity::parse(text).map(Nanos::in_thousandths);
            if stored(desired).is_none() || stored(desired) != stored(live) {
                changed.push(path.pointer.clone());
            }
        }
        // Empty values are not stored.
        (Value::String(desired), Value::Null) if desired.is_empty() && !path.keeps_empty => {}
        (Value::Object(desired), Value::Null) if desired.is_empty() && path.is_map => {}
        (Value::Array(desired), Value::Null) if desired.is_empty() => {}
        _ => changed.push(path.pointer.clone()),
    }
}

/// True if API servers store both values as the same one, for example the amounts `1000m` and `1`.
pub fn are_equivalent(one: &Value, other: &Value) -> bool {
    same(one, other) && same(other, one)
}

fn same(desired: &Value, live: &Value) -> bool {
    let mut changed = Vec::new();
    compare(desired, live, &mut FieldPointer::default(), &mut changed);
    changed.is_empty()
}

/// Field ownership of the object itself, without subresources.
fn entries(live: &Value) -> impl Iterator<Item = &Value> {
    let entries = live.pointer("/metadata/managedFields").and_then(Value::as_array).into_iter().flatten();
    entries.filter(|entry| entry.get("subresource").is_none_or(|subresource| subresource == ""))
}

/// True if a field manager owns the field at this pointer.
fn owns(fields: &Value, live: &Value, pointer: &str) -> bool {
    let (mut fields, mut live) = (fields, live);
    for token in pointer.split('/').skip(1) {
        let token = token.replace("~1", "/").replace("~0", "~");
        let recorded = fields.as_object();
        let (inner, next) = if let Value::Array(items) = live {
            let Some(item) = token.parse::<usize>().ok().and_then(|index| items.get(index)) else {
                return false;
            };
            (recorded.and_then(|fields| fields.iter().find(|(key, _)| is_of(key, item))), item)
        } else {
            let key = format!("f:{token}");
            (recorded.and_then(|fields| fields.get_key_value(&key)), live.get(&token).unwrap_or(&Value::Null))
        };
        let Some((_, inner)) = inner else { return false };
        // A value with a single owner has no ownership of its parts.
        if is_leaf(inner) {
            return true;
        }
        (fields, live) = (inner, next);
    }
    true
}

/// True if a key in a field manager's entry identifies this list item.
fn is_of(key: &str, item: &Value) -> bool {
    match key.split_once(':') {
        Some(("k", keys)) => serde_json::from_str::<Value>(keys).is_ok_and(|keys| {
            let keys = keys.as_object().into_iter().flatten();
            keys.into_iter().all(|(key, value)| item.get(key) == Some(value))
        }),
        Some(("v", value)) => serde_json::from_str::<Value>(value).is_ok_and(|value| value == *item),
        _ => false,
    }
}

/// Position of the entry that records our updates, as opposed to our applies. A replacement creates this entry, and
/// it must be removed: otherwise a field that it owns would remain after we stop applying it.
pub fn update_entry(live: &Value, manager: &str) -> Option<usize> {
    let entries = live.pointer("/metadata/managedFields")?.as_array()?;
    entries.iter().position(|entry| {
        entry["manager"] == manager && entry["operation"] == "Update" && entry.get("subresource").is_none()
    })
}

fn collect(
    owned: &Value,
    desired: &Value,
    live: &Value,
    path: &mut FieldPointer,
    unwanted: &mut Vec<String>,
) {
    for (key, inner) in owned.as_object().into_iter().flatten() {
        match key.split_once(':') {
            Some(("f", name)) => collect_field(name, inner, desired, live, path, unwanted),
            Some(("k", keys)) => collect_item(keys, inner, desired, live, path, unwanted),
            Some(("v", value)) => collect_element(value, desired, live, path, unwanted),
            _ => {}
        }
    }
}

fn collect_field(
    name: &str,
    inner: &Value,
    desired: &Value,
    live: &Value,
    path: &mut FieldPointer,
    unwanted: &mut Vec<String>,
) {
    let Some(live) = live.get(name) else { return };
    path.within(name, |path| match desired.get(name) {
        Some(_) if name == CLAIM_TEMPLATES => {}
        Some(desired) if is_leaf(inner) => collect_atomic(desired, live, path, unwanted),
        Some(desired) => collect(inner, desired, live, path, unwanted),
        None if ASSIGNED.contains(&name) => {}
        None => unwanted.push(path.pointer.clone()),
    });
}

fn is_leaf(owned: &Value) -> bool {
    owned.as_object().is_some_and(Map::is_empty)
}

/// Finds unwanted fields in a map or list that has a single owner, such as the selector of a Service or the rules of a
/// NetworkPolicy.
fn collect_atomic(desired: &Value, live: &Value, path: &mut FieldPointer, unwanted: &mut Vec<String>) {
    match (desired, live) {
        (Value::Object(desired), Value::Object(live)) => {
            // Kubernetes 1.30 prints some absent fields as null.
            let is_set =
                |(key, value): &(&String, &Value)| !DEFAULTED.contains(&key.as_str()) && !value.is_null();
            for (key, live) in live.iter().filter(is_set) {
                path.within(key, |path| match desired.get(key) {
                    Some(desired) => collect_atomic(desired, live, path, unwanted),
                    None => unwanted.push(path.pointer.clone()),
                });
            }
        }
        // A list of another length is reported as changed.
        (Value::Array(desired), Value::Array(live)) if desired.len() == live.len() => {
            for (i, (desired, live)) in desired.iter().zip(live).enumerate() {
                path.within(&i.to_string(), |path| collect_atomic(desired, live, path, unwanted));
            }
        }
        _ => {}
    }
}

/// Finds unwanted fields in an item of a list that is merged by keys. An item with the same name counts as the same
/// item with an edited key.
fn collect_item(
    keys: &str,
    inner: &Value,
    desired: &Value,
    live: &Value,
    path: &mut FieldPointer,
    unwanted: &mut Vec<String>,
) {
    let Ok(Value::Object(keys)) = serde_json::from_str::<Value>(keys) else { return };
    let matches = |item: &&Value| keys.iter().all(|(key, value)| item.get(key) == Some(value));
    let Some(position) = live.as_array().and_then(|items| items.iter().position(|item| matches(&item)))
    else {
        return;
    };
    let live = &live[position];
    let wanted = desired.as_array().and_then(|items| {
        // Keys with a default, such as `protocol: TCP`, may be missing in the desired item.
        let agrees =
            |item: &&Value| keys.iter().all(|(key, value)| item.get(key).is_none_or(|other| other == value));
        items.iter().find(agrees).or_else(|| named(items, live))
    });
    path.within(&position.to_string(), |path| match wanted {
        Some(desired) => collect(inner, desired, live, path, unwanted),
        None => unwanted.push(path.pointer.clone()),
    });
}

fn collect_element(
    value: &str,
    desired: &Value,
    live: &Value,
    path: &mut FieldPointer,
    unwanted: &mut Vec<String>,
) {
    let Ok(value) = serde_json::from_str::<Value>(value) else { return };
    let wanted = desired.as_array().is_some_and(|elements| elements.contains(&value));
    let position = live.as_array().and_then(|elements| elements.iter().position(|element| *element == value));
    if let Some(position) = position.filter(|_| !wanted) {
        unwanted.push(format!("{}/{position}", path.pointer));
    }
}

/// The item with the same name, if the items have names.
fn named<'a>(items: &'a [Value], of: &Value) -> Option<&'a Value> {
    let name = of.get("name")?;
    let mut same_name = items.iter().filter(|item| item.get("name") == Some(name));
    let first = same_name.next();
    first.filter(|_| same_name.next().is_none())
}

/// Sort key for JSON pointers that orders list items by position, so that item 10 follows item 9.
fn in_list_order(pointer: &str) -> Vec<(usize, String)> {
    pointer.split('/').map(|token| (token.parse().unwrap_or(0), token.to_owned())).collect()
}

fn remove(object: &mut Value, pointer: &str) {
    let Some((parent, token)) = pointer.rsplit_once('/') else { return };
    match object.pointer_mut(parent) {
        Some(Value::Object(fields)) => {
            fields.remove(&token.replace("~1", "/").replace("~0", "~"));
        }
        Some(Value::Array(items)) => {
            if let Ok(i) = token.parse::<usize>()
                && i < items.len()
            {
                items.remove(i);
            }
        }
        _ => {}
    }
}

fn overlay(live: &mut Value, desired: &Value) {
    match (live, desired) {
        (Value::Object(live), Value::Object(desired)) => {
            for (key, value) in desired {
                overlay(live.entry(key.as_str()).or_insert(Value::Null), value);
            }
        }
        (live @ Value::Array(_), Value::Array(desired)) => {
            if same(&Value::Array(desired.clone()), live) {
                return;
            }
            let before = live.as_array().cloned().unwrap_or_default();
            let items = desired.iter().map(|item| {
                let mut merged = named(&before, item).cloned().unwrap_or(Value::Null);
                overlay(&mut merged, item);
                merged
            });
            *live = items.collect();
        }
        (live, desired) => *live = desired.clone(),
    }
}

#[cfg(test)]
mod tests;
