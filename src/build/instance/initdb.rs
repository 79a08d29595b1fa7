//! The arguments with which initdb creates a new database.

use k8s_openapi::api::core::v1::Container;
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{Initdb, MultiShardSpec, PodSettings, ShardPool};

use crate::build::container::{container, literal};
use crate::build::volume;
use crate::build::volume::{DATA, POOLER_DIR};

/// Name of the init container. `observe/instance.rs` reads its message.
pub const CHECK_INITDB: &str = "check-initdb";
/// The line of `live/initdb.sh`, for a container without the ConfigMap.
const NO_HUGE_PAGES: &str = "case $(initdb --help) in *--set*) set -- \"$@\" --set=huge_pages=off ;; esac\n";

/// The flag of pgctld, which splits its value at white space.
pub fn flag(shard: &MultiShardSpec) -> Option<String> {
    // The new directory is only backed up. Every instance then starts from this backup.
    let quick = shard.pods.has(Feature::QuickInitdb).then(|| "--no-sync".to_owned());
    let arguments: Vec<String> =
        quick.into_iter().chain(shard.initdb.as_deref().into_iter().flat_map(arguments)).collect();
    (!arguments.is_empty()).then(|| format!("--pg-initdb-args={}", arguments.join(" ")))
}

/// The init container that tries the user's settings. A pooler would only repeat its attempt without end.
pub fn check(shard: &MultiShardSpec, pool: &ShardPool) -> Option<Container> {
    let pages = if shard.pods.has(Feature::RequestedHugePages) { NO_HUGE_PAGES } else { "" };
    let script = [default_locale(&shard.pods), pages, include_str!("../../pod/frozen/initdb.sh")].concat();
    Some(Container {
        command: Some(["sh", "-c", script.as_str(), "sh"].map(str::to_owned).into()),
        args: Some(arguments(shard.initdb.as_deref()?)),
        volume_mounts: Some(vec![volume::mount(DATA, POOLER_DIR)]),
        ..container(CHECK_INITDB, &pool.postgres.image, &pool.postgres.resources)
    })
}

/// The line of a script that sets the locale of the official images, if an image has none. initdb would choose `SQL_ASCII`.
pub fn default_locale(pods: &PodSettings) -> &'static str {
    if pods.has(Feature::AnyUser) { "export LANG=\"${LANG:-en_US.UTF-8}\"\n" } else { "" }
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
