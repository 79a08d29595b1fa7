//! Notices at once that the primary of a shard has changed.

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::roles::Roles;

use crate::controllers::shard::Context;
use crate::events::EventReason;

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

#[cfg(test)]
mod tests {
    use super::*;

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
