//! The arguments with which initdb creates a new database.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::v1alpha1::{Initdb, MultiShardSpec, ShardPool};

use crate::build::container::{container, literal};
use crate::build::volume::{DATA, POOLER_DIR};
use crate::build::{agent, volume};

/// Name of the init container. `observe/instance.rs` reads its message.
pub const CHECK_INITDB: &str = "check-initdb";

/// The arguments for the data of a new shard.
pub fn arguments(shard: &MultiShardSpec) -> Vec<String> {
    // The new directory is only backed up. Every instance then starts from this backup.
    std::iter::once("--no-sync".to_owned())
        .chain(shard.initdb.as_deref().into_iter().flat_map(of_user))
        .collect()
}

/// The init container that tries the user's settings. A pooler would only repeat its attempt without end.
pub fn check(shard: &MultiShardSpec, pool: &ShardPool) -> Option<Container> {
    Some(Container {
        command: Some(agent::command(&[CHECK_INITDB])),
        args: Some(of_user(shard.initdb.as_deref()?).iter().map(|option| literal(option)).collect()),
        volume_mounts: Some(vec![volume::mount(DATA, POOLER_DIR)]),
        ..container(CHECK_INITDB, &pool.postgres.image, &pool.postgres.resources)
    })
}

fn of_user(Initdb { encoding, locale, collation, icu_locale }: &Initdb) -> Vec<String> {
    let options = [
        // With the locale `C`, initdb would choose `SQL_ASCII`.
        ("encoding", Some(encoding.as_deref().unwrap_or("UTF8"))),
        ("locale", locale.as_deref()),
        ("lc-collate", collation.as_deref()),
        ("locale-provider", icu_locale.as_ref().map(|_| "icu")),
        ("icu-locale", icu_locale.as_deref()),
    ];
    options.into_iter().filter_map(|(name, value)| Some(format!("--{name}={}", value?))).collect()
}
