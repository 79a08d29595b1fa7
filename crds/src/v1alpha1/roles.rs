//! Roles of PostgreSQL.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::common::SecretKeyReference;
use super::connection::Connection;
use super::logins::{RoleAttribute, SecretMetadata};

/// A role of PostgreSQL.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DatabaseRole {
    /// Name of the role. Entries with the same name in several databases of the same instances are one role.
    #[schemars(length(max = 63))]
    pub name: String,
    /// `owner` creates and changes tables, `readWrite` reads and writes them, and `readOnly` only reads them. `none` has only
    /// the rights that you grant.
    pub access: RoleAccess,
    /// Attributes of the role in PostgreSQL. `superuser` needs an acknowledgment; see docs/logins.md.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 5))]
    pub attributes: Vec<RoleAttribute>,
    /// If false, the role has no password and no connection Secret. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<bool>,
    /// Roles granted to this one: listed ones, or predefined ones such as `pg_monitor`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 20), inner(length(max = 63)))]
    pub member_of: Vec<String>,
    /// Labels and annotations of the connection Secret of this role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection_secret: Option<Box<SecretMetadata>>,
    /// The password. Default: a random one, which only the connection Secret has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_secret_ref: Option<SecretKeyReference>,
    /// Maximum number of connections to each PostgreSQL. Poolers share them among all clients of the role. Default:
    /// unlimited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10000))]
    pub connection_limit: Option<i32>,
    /// The server to which the connection Secret of this role leads. Default: that of the database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connection: Option<Connection>,
}

impl DatabaseRole {
    /// True if it has a password and a connection Secret.
    pub fn can_log_in(&self) -> bool {
        self.login != Some(false)
    }

    /// True if it has an attribute.
    pub fn has(&self, attribute: RoleAttribute) -> bool {
        self.attributes.contains(&attribute)
    }
}

/// Rights of a role in its database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum RoleAccess {
    Owner,
    ReadWrite,
    #[default]
    ReadOnly,
    None,
}

/// The role that owners' sessions use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum OwnersActAs {
    Themselves,
    Group,
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn each_access_and_attribute_is_written_as_it_was_read() {
        let attributes = ["superuser", "bypassrls", "createdb", "replication", "createrole"];
        for access in ["owner", "readWrite", "readOnly", "none"] {
            let written = json!({"name": "a", "access": access, "attributes": attributes, "login": false, "memberOf": ["b"]});
            let role: DatabaseRole = from_value(written.clone()).unwrap();
            assert_eq!(role.access == RoleAccess::None, access == "none");
            assert!(role.attributes.iter().map(|attribute| attribute.as_str()).eq(attributes));
            assert_eq!(json!(role), written);
        }
    }
}
