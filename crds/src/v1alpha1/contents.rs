//! Finds roles and extensions in a database and in its further databases, and the way of their clients.

use super::common::LocalObjectReference;
use super::connection::Connection;
use super::databases::{DatabaseRole, DatabaseTemplateSpec, FurtherDatabase};
use super::multi_shard::MultiShardSpec;
use super::postgresql::Extension;

impl DatabaseTemplateSpec {
    /// The roles of the database, followed by those of its further databases.
    pub fn all_roles(&self) -> impl Iterator<Item = &DatabaseRole> + Clone {
        self.roles.iter().chain(self.further_databases.iter().flat_map(|further| &further.roles))
    }

    /// Each extension, with the name of its database if that is a further one.
    pub fn all_extensions(&self) -> impl Iterator<Item = (Option<&str>, &Extension)> {
        all_extensions(&self.extensions, &self.further_databases)
    }
}

impl MultiShardSpec {
    /// The roles for applications.
    pub fn roles(&self) -> &[DatabaseRole] {
        self.database_record.as_ref().map_or(&[], |record| &record.roles)
    }

    /// The `connection` that a role has or inherits. None for a stored cluster that has not chosen one.
    pub fn connection_of(&self, role: &str) -> Option<Connection> {
        if self.further_database_of(role).is_some() {
            return Some(Connection::Direct);
        }
        self.roles().iter().find(|own| own.name == role).and_then(|own| own.connection).or(self.connection)
    }

    /// The roles of the database, followed by those of its further databases.
    pub fn all_roles(&self) -> impl Iterator<Item = &DatabaseRole> {
        self.roles().iter().chain(self.further_databases.iter().flat_map(|further| &further.roles))
    }

    /// Each extension, with the name of its database if that is a further one.
    pub fn all_extensions(&self) -> impl Iterator<Item = (Option<&str>, &Extension)> {
        all_extensions(&self.extensions, &self.further_databases)
    }

    /// True if the shard serves applications without a gateway: it has Services, TLS and connections for them.
    pub fn is_direct(&self) -> bool {
        self.primary_service.is_some() || Connection::Direct.is_used(self.connection, self.roles())
    }

    /// True if clients may connect to the instances.
    pub fn has_direct_access(&self) -> bool {
        self.direct_access.is_some() || self.is_direct()
    }

    /// True if the operator issues the certificate that PostgreSQL presents to clients.
    pub fn has_issued_certificate(&self) -> bool {
        self.is_direct() && self.certificate().is_none()
    }

    /// The user's Secret with the certificate that PostgreSQL presents to clients.
    pub fn certificate(&self) -> Option<&LocalObjectReference> {
        Some(&self.direct_access.as_ref()?.tls.as_ref()?.secret_ref)
    }

    /// Name of the further database that has a role.
    pub fn further_database_of(&self, role: &str) -> Option<&str> {
        let has_role = |further: &&FurtherDatabase| further.roles.iter().any(|own| own.name == role);
        self.further_databases.iter().find(has_role).map(|further| further.name.as_str())
    }
}

fn all_extensions<'a>(
    own: &'a [Extension],
    further: &'a [FurtherDatabase],
) -> impl Iterator<Item = (Option<&'a str>, &'a Extension)> {
    let others = further.iter().flat_map(|database| {
        database.extensions.iter().map(move |extension| (Some(database.name.as_str()), extension))
    });
    own.iter().map(|extension| (None, extension)).chain(others)
}
