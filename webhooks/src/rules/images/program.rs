//! Finds the field that sets an image of a pool.

use multigres_crds::resolve::PoolSource;
use multigres_crds::v1alpha1::{Container, DatabaseImages, ShortPool};

use crate::document::path::{FieldPath, Path};
use crate::engine::view::Database;

/// A program in the pods of a pool. Its image is set for the pool, for its database, or for all databases.
#[derive(Clone, Copy)]
pub enum Program {
    Postgres,
    Pooler,
    /// In a PostgreSQL image that lacks it.
    Pgctld,
}

impl Program {
    /// Path of the image that a pool runs, or the place where it would be.
    pub fn image_path(self, database: &Database<'_>, pool: &PoolSource<'_>) -> FieldPath {
        let (name, own) = match self {
            Self::Postgres => ("postgres", pool.fields.postgres.image),
            Self::Pooler => ("multiPooler", pool.fields.multi_pooler.image),
            Self::Pgctld => ("pgctld", None),
        };
        if own.is_some() {
            let has_image = |member: &ShortPool| {
                self.container(member).is_some_and(|container| container.image.is_some())
            };
            return database.block_path(pool, has_image).field(name).field("image");
        }
        if database.template.spec.images.as_ref().is_some_and(|images| self.is_in(images)) {
            return FieldPath::from(&database.path().field("spec.images").field(name));
        }
        FieldPath::from(&Path::new("spec.databases.images").field(name))
    }

    fn container(self, member: &ShortPool) -> Option<&Container> {
        match self {
            Self::Postgres => member.postgres.as_ref(),
            Self::Pooler => member.pooler(),
            Self::Pgctld => None,
        }
    }

    fn is_in(self, images: &DatabaseImages) -> bool {
        match self {
            Self::Postgres => images.postgres.is_some(),
            Self::Pooler => images.pooler().is_some(),
            Self::Pgctld => images.pgctld.is_some(),
        }
    }
}
