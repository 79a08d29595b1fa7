//! Tells people which pod is the primary of a shard: by an Event, and by a label.

use multigres_crds::labels::INSTANCE_ROLE;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::{Role, Roles};

use crate::apply::ApplyError;
use crate::controllers::child::Child;
use crate::controllers::shard::Context;
use crate::events::EventReason;

/// The value of [`INSTANCE_ROLE`].
const PRIMARY: &str = "primary";

/// The last known primary of a shard.
#[derive(Default)]
pub struct Primary {
    /// Its pod and its term.
    known: Option<(String, Option<i64>)>,
}

impl Primary {
    /// Stores the primary. Returns the former one if it was another pod. `recorded` is the primary in the status, which
    /// counts only before the first observation by this process.
    fn replace(&mut self, recorded: Option<&str>, primary: &str, term: Option<i64>) -> Option<String> {
        // An observation of an earlier term is out of date.
        if self.known.as_ref().is_some_and(|(_, known)| term <= *known) {
            return None;
        }
        let before = self.known.replace((primary.to_owned(), term)).map(|(pod, _)| pod);
        before.or_else(|| recorded.map(str::to_owned)).filter(|former| former != primary)
    }
}

/// Publishes an Event if the primary of a shard has changed.
pub async fn watch(shard: &MultiShard, cx: &Context, roles: &Roles) {
    let Some(primary) = &roles.primary else { return };
    let recorded = shard.status.as_ref().and_then(|status| status.primary.as_deref());
    if let Some(former) =
        cx.memory.with(shard, |known| known.instances.primary.replace(recorded, primary, roles.term))
    {
        let note = format!("Pod {primary} became the primary; before, it was {former}");
        cx.events.of_pod(shard, primary, EventReason::PrimaryChanged, note).await;
    }
}

/// Moves the label to the pod of the primary. Other pods lose it first, so that no two have it.
pub async fn label(shard: &MultiShard, cx: &Context, roles: &Roles) -> Result<(), ApplyError> {
    let mut changes = Vec::new();
    for (key, pod) in shard.instances(cx) {
        let has_label = pod.has_label(INSTANCE_ROLE, PRIMARY);
        let needs_label = shard.spec.is_published() && is_last_known(roles, &key.name, has_label);
        changes.extend((needs_label != has_label).then_some((needs_label, key)));
    }
    changes.sort_by_key(|(needs_label, _)| *needs_label);
    for (needs_label, key) in changes {
        cx.applier.label_pod(&key, INSTANCE_ROLE, needs_label.then_some(PRIMARY)).await?;
    }
    Ok(())
}

/// True for the pod of the primary. While that is unknown, the former one counts until it is seen as a standby.
fn is_last_known(roles: &Roles, pod: &str, was_primary: bool) -> bool {
    let is_standby = || roles.members.get(pod).is_some_and(|member| member.role == Some(Role::Standby));
    roles.primary.as_deref().map_or_else(|| was_primary && !is_standby(), |primary| primary == pod)
}

#[cfg(test)]
mod tests {
    use multigres_planner::roles::PoolerState;

    use super::*;

    #[test]
    fn the_label_stays_only_while_nothing_contradicts_it() {
        for (primary, role, was_primary, expected) in [
            (Some("a"), Some(Role::Primary), false, true),
            (Some("b"), None, true, false),
            (None, None, true, true),
            (None, Some(Role::Standby), true, false),
            (None, Some(Role::Primary), false, false),
        ] {
            let members = [("a".to_owned(), PoolerState { role, ..PoolerState::default() })].into();
            let roles = Roles { primary: primary.map(str::to_owned), members, ..Roles::default() };
            assert_eq!(is_last_known(&roles, "a", was_primary), expected, "{primary:?} {role:?}");
        }
    }

    #[test]
    fn each_change_of_the_primary_is_reported_once() {
        let mut known = Primary::default();
        for (recorded, primary, term, expected) in [
            (None, "a", 1, None),
            (None, "a", 1, None),
            (Some("a"), "b", 2, Some("a")),
            // The cached status is out of date.
            (Some("a"), "b", 2, None),
            (Some("b"), "a", 1, None),
            (Some("b"), "b", 3, None),
            (Some("b"), "a", 4, Some("b")),
        ] {
            let former = known.replace(recorded, primary, Some(term));
            assert_eq!(former.as_deref(), expected, "{primary} in term {term}");
        }
        // The operator was restarted.
        for (primary, expected) in [("b", Some("a")), ("a", None)] {
            assert_eq!(Primary::default().replace(Some("a"), primary, Some(7)).as_deref(), expected);
        }
    }
}
