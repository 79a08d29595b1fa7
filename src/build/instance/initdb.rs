//! The arguments with which initdb creates a new database.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::v1alpha1::{Initdb, MultiShardSpec, ShardPool};

use crate::build::container::{container, literal};
use crate::build::volume;
use crate::build::volume::{DATA, POOLER_DIR};

/// Name of the init container. `observe/instance.rs` reads its message.
pub const CHECK_INITDB: &str = "check-initdb";
/// Sets the locale of the official images, if an image has none. initdb would choose `SQL_ASCII`.
const DEFAULT_LOCALE: &str = "export LANG=\"${LANG:-en_US.UTF-8}\"\n";
/// The line of `live/initdb.sh`, for a container without the ConfigMap.
const NO_HUGE_PAGES: &str = "case $(initdb --help) in *--set*) set -- \"$@\" --set=huge_pages=off ;; esac\n";

/// The flag of pgctld, which splits its value at white space.
pub fn flag(shard: &MultiShardSpec) -> String {
    // The new directory is only backed up. Every instance then starts from this backup.
    let mut all = vec!["--no-sync".to_owned()];
    all.extend(shard.initdb.as_deref().into_iter().flat_map(arguments));
    format!("--pg-initdb-args={}", all.join(" "))
}

/// The init container that tries the user's settings. A pooler would only repeat its attempt without end.
pub fn check(shard: &MultiShardSpec, pool: &ShardPool) -> Option<Container> {
    let script = [DEFAULT_LOCALE, NO_HUGE_PAGES, include_str!("../../pod/template/initdb.sh")].concat();
    Some(Container {
        command: Some(["sh", "-c", script.as_str(), "sh"].map(str::to_owned).into()),
        args: Some(arguments(shard.initdb.as_deref()?)),
        volume_mounts: Some(vec![volume::mount(DATA, POOLER_DIR)]),
        ..container(CHECK_INITDB, &pool.postgres.image, &pool.postgres.resources)
    })
}

fn arguments(Initdb { encoding, locale, collation, icu_locale }: &Initdb) -> Vec<String> {
    let options = [
        // With the locale `C`, initdb would choose `SQL_ASCII`.
        ("encoding", Some(encoding.as_deref().unwrap_or("UTF8"))),
        ("locale", locale.as_deref()),
        ("lc-collate", collation.as_deref()),
        ("locale-provider", icu_locale.as_ref().map(|_| "icu")),
        ("icu-locale", icu_locale.as_deref()),
    ];
    options.into_iter().filter_map(|(name, value)| Some(format!("--{name}={}", literal(value?)))).collect()
}
