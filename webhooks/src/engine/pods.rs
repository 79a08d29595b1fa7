//! The fields of pods and pools that rules check, independent of the block in which they are written.

use multigres_crds::v1alpha1::{Container, Placement, Pool, ShortPool, StringMap, VolumeClaimTemplate};

/// Names of the containers of a pod.
pub(crate) type ContainerNames = &'static [&'static str];

/// Fields of pods that do not depend on their component, and the names of their containers.
#[derive(Clone, Copy)]
pub(crate) struct Pods<'a> {
    pub placement: Option<&'a Placement>,
    pub labels: &'a StringMap,
    pub annotations: &'a StringMap,
    pub service_account: Option<&'a String>,
    pub containers: ContainerNames,
}

/// Creates [`Pods`] with these containers from any block that has the other fields.
macro_rules! pods {
    ($block:expr, $containers:expr) => {
        $crate::engine::pods::Pods {
            placement: $block.placement.as_deref(),
            labels: &$block.pod_labels,
            annotations: &$block.pod_annotations,
            service_account: $block.service_account_name.as_ref(),
            containers: $containers,
        }
    };
}
pub(crate) use pods;

/// Names of the containers in the pods of a shard.
pub(crate) fn shard_containers(has_exporter: bool) -> ContainerNames {
    if has_exporter { &["pgctld", "multipooler", "postgres-exporter"] } else { &["pgctld", "multipooler"] }
}

/// The written fields of a pool, without inherited ones.
#[derive(Clone, Copy)]
pub(crate) struct WrittenPool<'a> {
    pub claim: Option<&'a VolumeClaimTemplate>,
    pub postgres: Option<&'a Container>,
    pub multi_pooler: Option<&'a Container>,
    pub multipooler: Option<&'a Container>,
    pub pods: Pods<'a>,
}

/// Creates a [`WrittenPool`]. Both forms of a pool have these fields.
macro_rules! written_pool {
    ($pool:ident, $containers:ident) => {
        WrittenPool {
            claim: $pool.data_volume_claim_template.as_ref(),
            postgres: $pool.postgres.as_ref(),
            multi_pooler: $pool.multi_pooler.as_ref(),
            multipooler: $pool.multipooler.as_deref(),
            pods: pods!($pool, $containers),
        }
    };
}

impl<'a> WrittenPool<'a> {
    /// The fields of a pool in the `pools` form.
    pub fn short(pool: &'a ShortPool, containers: ContainerNames) -> Self {
        written_pool!(pool, containers)
    }

    /// The fields of a pool in the full form.
    pub fn full(pool: &'a Pool, containers: ContainerNames) -> Self {
        written_pool!(pool, containers)
    }
}
