//! Reports init containers that keep an instance from starting, because its image or its repository cannot be used. Only a
//! person can correct this.

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;

use crate::components::Roles;
use crate::controllers::shard::backups::is_moving;
use crate::observe::{FailedCheck, ObjectKey, Observed};
use crate::status::Trouble;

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
        FailedCheck::Order { image, why } => {
            // The tag may have moved.
            let primary = pods.iter().find(|(key, _)| roles.primary.as_deref() == Some(&key.name));
            let former = primary.and_then(|(_, pod)| pod.instance.as_ref()?.image_id.clone());
            let message = format!(
                "Image {image} of pod {pod} cannot be used: {why}. Return to {}, or set acceptCollationChange: true for the \
                 database. Clients then wait while its indexes are rebuilt.",
                former.as_deref().unwrap_or("the former image")
            );
            Trouble::lasting(Reason::ImageUnsuitable, message)
        }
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
