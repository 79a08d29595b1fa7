//! Advice about a field that the schema lacks, or whose value has another type.

use serde_json::Value;

use crate::document::path::FieldPath;
use crate::document::schema::openapi::OpenApi;
use crate::rules::text::suggestion;

/// Fields of other operators, each with the way to write it here.
const FOREIGN: [(&str, &str); 9] = [
    ("imageName", "write images: {postgres: IMAGE}"),
    ("dockerImage", "write images: {postgres: IMAGE}"),
    ("postgresVersion", "choose the version by images: {postgres: IMAGE}"),
    ("numberOfInstances", "write instances beside storage"),
    ("walStorage", "the WAL is on the data volume, so add its size to storage"),
    ("bootstrap", "use initdb, restoreFrom or importFrom of the database"),
    ("barmanObjectStore", "write s3: {bucket: NAME, region: REGION}"),
    ("retentionPolicy", "write retention: {days: 30}"),
    ("enablePodMonitor", "write spec.observability.podMonitor"),
];

/// Names the first space that YAML does not take for one, as web pages have them.
pub fn odd_space(text: &str) -> Option<(usize, String)> {
    let (at, space) = text.char_indices().find(|(_, c)| c.is_whitespace() && !c.is_ascii())?;
    let name = if matches!(space, '\u{a0}' | '\u{202f}') {
        "a no-break space"
    } else {
        "a space that YAML takes for a letter"
    };
    Some((at, format!("has U+{:04X}, {name}; replace it by an ordinary space", u32::from(space))))
}

/// The way to write a value that has the form of another operator, or wrong quotes. `expected` are its types.
pub(super) fn for_type(path: &FieldPath, expected: &str, value: &Value) -> Option<String> {
    let expects = |type_: &str| expected.split(',').any(|other| other == type_);
    if let Some((_, hint)) = value.as_str().and_then(odd_space) {
        return Some(format!("it {hint}"));
    }
    let hint = match value {
        Value::Bool(_) | Value::Number(_) if expects("string") => "write it in quotes",
        Value::Array(_) if expects("string") => "write the list as one text, such as \"a, b\"",
        Value::Object(_) if path.names().last().is_some_and(|name| name == "storage") => {
            "write only the size, such as storage: 10Gi, and the class as storageClassName"
        }
        Value::String(text) if expects("integer") && text.parse::<i64>().is_ok() => "remove the quotes",
        Value::String(text) if expects("boolean") && text.parse::<bool>().is_ok() => "remove the quotes",
        Value::String(text) if expects("integer") && text.starts_with(|c: char| c.is_ascii_digit()) => {
            "write a whole number without a unit"
        }
        Value::String(text)
            if expects("object") && (text.starts_with("host") || text.starts_with("local ")) =>
        {
            "write a line of pg_hba.conf as {type: host, roles: [app], address: 10.0.0.0/8, method: scram-sha-256}"
        }
        _ => return None,
    };
    Some(hint.to_owned())
}

/// The nearest place that has a field of this name, or else a similar name in this place.
pub(super) fn for_unknown(root: &OpenApi, path: &FieldPath) -> Option<String> {
    let names = path.names();
    let (name, above) = names.split_last()?;
    if let Some((_, hint)) = odd_space(name) {
        return Some(format!("its name {hint}"));
    }
    if let Some((_, hint)) = FOREIGN.iter().find(|(foreign, _)| foreign == name) {
        return Some((*hint).to_owned());
    }
    let schema_at = |steps: usize| above[..steps].iter().try_fold(root, |schema, step| schema.child(step));
    let similar = suggestion(name, schema_at(above.len())?.properties.keys().map(String::as_str));
    let places = (0..=above.len()).filter_map(|steps| {
        let (depth, below) = nearest(schema_at(steps)?, name)?;
        Some((above.len() - steps + depth, format!("{}{below}", path.truncated(steps))))
    });
    let place = places.min().map(|(_, place)| match place.trim_start_matches('.') {
        "" => "it exists at the top of the manifest".to_owned(),
        place => format!("it exists in {place}"),
    });
    let parameter = || match (above.last()?.as_ref(), name.as_ref()) {
        ("postgresql", "pg_hba") => Some("write pgHba beside postgresql".to_owned()),
        ("postgresql", _) => Some("write a parameter of PostgreSQL below parameters".to_owned()),
        _ => None,
    };
    similar.or(place).or_else(parameter)
}

/// The number of fields on the way to the nearest map with this field, and that way.
fn nearest(schema: &OpenApi, name: &str) -> Option<(usize, String)> {
    if let Some(items) = &schema.items {
        return nearest(items, name).map(|(depth, way)| (depth, format!("[]{way}")));
    }
    if schema.properties.contains_key(name) {
        return Some((0, String::new()));
    }
    let below = schema.properties.iter().filter_map(|(field, schema)| {
        nearest(schema, name).map(|(depth, way)| (depth + 1, format!(".{field}{way}")))
    });
    below.min()
}
