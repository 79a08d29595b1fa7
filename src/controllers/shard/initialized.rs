//! Determines if a shard ever had data. Once this is true, it stays true, whatever is observed later.

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, Truth};

use super::rollout;
use crate::build::Manifest;
use crate::controllers::child::volumes;
use crate::controllers::context::Context;
use crate::topology::Roles;

/// True if the shard ever had data. False only if no instance has ever run and no volume can have data of an
/// earlier shard.
pub fn observe(
    shard: &MultiShard,
    cx: &Context,
    roles: &Roles,
    expected: &rollout::Expected,
    manifests: &[Manifest],
) -> Truth {
    let was_initialized = shard.status.as_ref().is_some_and(|status| status.initialized == Truth::True);
    let uid = shard.uid_str();
    if cx.initialized.ever(uid, was_initialized || roles.initialized == Truth::True) {
        return Truth::True;
    }
    let nothing_runs = roles.initialized == Truth::False && expected.ready == 0;
    if nothing_runs && volumes::are_new(shard, cx, manifests) { Truth::False } else { Truth::Unknown }
}
