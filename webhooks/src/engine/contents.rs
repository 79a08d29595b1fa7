//! The databases within one PostgreSQL, and their logins, as a template or a standalone shard has them.

use multigres_crds::v1alpha1::{
    DatabaseRole, DatabaseTemplate, FurtherDatabase, MultiShardSpec, SecretMetadata,
};

use crate::document::path::Path;

/// The fields that both have. Methods take the path of their `spec`.
pub(crate) struct Contents<'a> {
    /// Name of the main database.
    pub name: &'a str,
    pub further: &'a [FurtherDatabase],
    /// The roles of the main database, after the name of their field.
    roles: (&'static str, &'a [DatabaseRole]),
    pub secret: Option<&'a SecretMetadata>,
}

impl<'a> Contents<'a> {
    pub fn of(DatabaseTemplate { name, spec }: &'a DatabaseTemplate) -> Self {
        let (roles, secret) = (("roles", spec.roles.as_slice()), spec.connection_secret.as_deref());
        Self { name, further: &spec.further_databases, roles, secret }
    }

    pub fn of_shard(spec: &'a MultiShardSpec) -> Self {
        let (roles, secret) = (("databaseRecord.roles", spec.roles()), spec.connection_secret.as_deref());
        Self { name: &spec.database, further: &spec.further_databases, roles, secret }
    }

    pub fn each_further(&self, spec: &Path<'_>, mut f: impl FnMut(&Path<'_>, &'a FurtherDatabase)) {
        for (index, further) in self.further.iter().enumerate() {
            f(&spec.field("furtherDatabases").item(index, &further.name), further);
        }
    }

    /// Calls `f` with each role and the name of its database, first for the main one.
    pub fn each_role(&self, spec: &Path<'_>, mut f: impl FnMut(&Path<'_>, &'a DatabaseRole, &'a str)) {
        let mut each = |list: &Path<'_>, roles: &'a [DatabaseRole], database: &'a str| {
            for (index, role) in roles.iter().enumerate() {
                f(&list.item(index, &role.name), role, database);
            }
        };
        each(&spec.field(self.roles.0), self.roles.1, self.name);
        self.each_further(spec, |path, further| each(&path.field("roles"), &further.roles, &further.name));
    }
}
