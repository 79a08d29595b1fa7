//! Plans the statements that give a database its extensions. None is ever dropped.

use multigres_crds::v1alpha1::Extension;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use serde::Deserialize;

/// Query whose result is JSON, a list of [`Available`].
pub const AVAILABLE: &str = "select coalesce(pg_catalog.json_agg(found), '[]') \
    from (select name, default_version, installed_version from pg_catalog.pg_available_extensions) as found";

/// An extension that the image has.
#[derive(Clone, Debug, Deserialize)]
pub struct Available {
    name: String,
    default_version: Option<String>,
    installed_version: Option<String>,
}

/// The step that makes an extension match its spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Need {
    /// Another image.
    Image,
    /// These statements, which create it.
    Create(String),
    /// This statement, which updates it.
    Update(String),
}

/// None if the extension matches the spec.
pub fn need(extension: &Extension, available: &[Available]) -> Option<Need> {
    let Some(found) = available.iter().find(|found| found.name == extension.name) else {
        return Some(Need::Image);
    };
    let name = escape_identifier(&extension.name);
    let wanted = extension.version.as_ref().or(found.default_version.as_ref());
    let Some(installed) = &found.installed_version else {
        let schema = escape_identifier(extension.schema.as_deref().unwrap_or("public"));
        // PostgreSQL refuses the names of its own schemas, although they exist.
        let place = if schema.starts_with("\"pg_") {
            String::new()
        } else {
            format!("create schema if not exists {schema}; ")
        };
        let version = wanted.map_or_default(|version| format!(" version {}", escape_literal(version)));
        // With `cascade`, an extension that needs a certain schema gets that one.
        return Some(Need::Create(format!(
            "{place}create extension if not exists {name} schema {schema}{version} cascade"
        )));
    };
    let version = wanted.filter(|wanted| *wanted != installed)?;
    Some(Need::Update(format!("alter extension {name} update to {}", escape_literal(version))))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn extensions_get_the_version_of_the_spec_or_of_the_image() {
        let available: Vec<Available> = from_value(json!([
            {"name": "new", "default_version": "2"},
            {"name": "old", "default_version": "2", "installed_version": "1"},
        ]))
        .unwrap();
        let create = |text: &str| Some(Need::Create(text.to_owned()));
        for (extension, expected) in [
            (json!({"name": "absent"}), Some(Need::Image)),
            (json!({"name": "old", "version": "1"}), None),
            (json!({"name": "old"}), Some(Need::Update(r#"alter extension "old" update to '2'"#.to_owned()))),
            (
                json!({"name": "new", "schema": "a\"b", "version": "1'"}),
                create(
                    r#"create schema if not exists "a""b"; create extension if not exists "new" schema "a""b" version '1''' cascade"#,
                ),
            ),
            (
                json!({"name": "new", "schema": "pg_catalog"}),
                create(r#"create extension if not exists "new" schema "pg_catalog" version '2' cascade"#),
            ),
        ] {
            assert_eq!(need(&from_value(extension).unwrap(), &available), expected);
        }
    }
}
