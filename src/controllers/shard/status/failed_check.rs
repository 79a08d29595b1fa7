//! Reports init containers that keep an instance from starting, because its image or its repository cannot be used. Only a
//! person can correct this.

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use crate::controllers::shard::backups::is_moving;
use crate::observe::{FailedCheck, ObjectKey, Observed};
use crate::status::Trouble;
use crate::topology::Roles;

/// The failed check of the first pod of a shard that has one.
pub fn failed_check(shard: &MultiShard, pods: &[(ObjectKey, Observed)], roles: &Roles) -> Option<Trouble> {
    let found = pods
        .iter()
        .filter(|(_, observed)| !observed.deleting)
        .filter_map(|(key, observed)| Some((&key.name, observed.instance.as_ref()?.failed_check.clone()?)))
        // An instance that starts late finds the first backup of its own shard. Its next attempt succeeds.
        .filter(|(_, check)| {
            !(roles.has_poolers() && !is_moving(shard) && matches!(check, FailedCheck::Bucket { .. }))
        });
    // The pods have no order, but the message must not change at each call.
    let (pod, check) = found.min()?;
    Some(match check {
        FailedCheck::Image { image, why } => Trouble::lasting(
            Reason::ImageUnsuitable,
            format!("Image {image} of pod {pod} cannot be used: {why}. Use another image."),
        ),
        FailedCheck::Copy { why } => {
            Trouble::lasting(Reason::CopyFailed, format!("Pod {pod} does not start: {why}."))
        }
        FailedCheck::Bucket { why } if is_moving(shard) => Trouble::lasting(
            Reason::BucketUnusable,
            format!("The backups do not move, and pod {pod} does not start: {why}."),
        ),
        FailedCheck::Bucket { why } => {
            Trouble::lasting(Reason::BucketUnusable, format!("The database does not start: {why}."))
        }
    })
}
