//! Finds roles and extensions in a database and in its further databases, and the way of their clients.

use super::common::LocalObjectReference;
use super::connection::Connection;
use super::databases::{DatabaseTemplateSpec, FurtherDatabase};
use super::multi_shard::MultiShardSpec;
use super::postgresql::Extension;
use super::roles::{DatabaseRole, OwnersActAs};

impl DatabaseTemplateSpec {
    /// The roles of the database, followed by those of its further databases. Each has its first entry.
    pub fn all_roles(&self) -> impl Iterator<Item = &DatabaseRole> + Clone {
        all_roles(&self.roles, &self.further_databases)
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

    /// The `connection` that a role has or inherits. None if the shard names none, which means `Gateway`.
    pub fn connection_of(&self, role: &str) -> Option<Connection> {
        if self.further_database_of(role).is_some() {
            return Some(Connection::Direct);
        }
        self.roles().iter().find(|own| own.name == role).and_then(|own| own.connection).or(self.connection)
    }

    /// The roles of the database, followed by those of its further databases. Each has its first entry.
    pub fn all_roles(&self) -> impl Iterator<Item = &DatabaseRole> {
        all_roles(self.roles(), &self.further_databases)
    }

    /// All entries of a role, each with the name of its database if that is a further one.
    pub fn entries_of<'a>(&'a self, role: &str) -> impl Iterator<Item = (Option<&'a str>, &'a DatabaseRole)> {
        let further = self.further_databases.iter().map(|it| (Some(it.name.as_str()), it.roles.as_slice()));
        let lists = std::iter::once((None, self.roles())).chain(further);
        lists.filter_map(move |(database, roles)| Some((database, roles.iter().find(|it| it.name == role)?)))
    }

    /// True unless the sessions of owners act as their group.
    pub fn has_own_owners(&self) -> bool {
        self.database_record.as_ref().and_then(|record| record.owners_act_as) == Some(OwnersActAs::Themselves)
    }

    /// Each extension, with the name of its database if that is a further one.
    pub fn all_extensions(&self) -> impl Iterator<Item = (Option<&str>, &Extension)> {
        all_extensions(&self.extensions, &self.further_databases)
    }

    /// True if the shard serves applications without a gateway: it has Services, TLS and connections for them.
    pub fn is_direct(&self) -> bool {
        self.primary_service.is_some()
            || Connection::Direct.is_used(self.connection.unwrap_or_default(), self.roles())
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

    /// Name of the further database that has the first entry of a role.
    pub fn further_database_of(&self, role: &str) -> Option<&str> {
        self.entries_of(role).next()?.0
    }
}

fn all_roles<'a>(
    own: &'a [DatabaseRole],
    further: &'a [FurtherDatabase],
) -> impl Iterator<Item = &'a DatabaseRole> + Clone {
    let others = further.iter().enumerate().flat_map(move |(index, database)| {
        let earlier = own.iter().chain(further[..index].iter().flat_map(|it| &it.roles));
        database.roles.iter().filter(move |role| earlier.clone().all(|it| it.name != role.name))
    });
    own.iter().chain(others)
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
