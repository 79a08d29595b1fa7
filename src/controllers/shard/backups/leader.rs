//! Waits for a pooler that takes, finds, lists or expires backups, but only while its shard keeps the primary. Such
//! a pooler is blocked, and cannot even take part in an election.

use std::time::Duration;

use multigres_crds::v1alpha1::{MultiShardSpec, Truth};
use tokio::time::sleep;

use crate::topology::{Access, Topology};

/// Interval at which the primary is checked. Orchestrators start an election after 4 s at the earliest.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Waits for the work of a pooler. Cancels it and returns None if the shard loses its primary in the meantime, or
/// gets one with a later term than `term`. Without `term`, the first observed term is used.
pub async fn while_led<T>(
    topology: &dyn Topology,
    global: &Access,
    shard: &MultiShardSpec,
    term: Option<i64>,
    work: impl Future<Output = T>,
) -> Option<T> {
    tokio::select! {
        result = work => Some(result),
        () = lost(topology, global, shard, term) => None,
    }
}

/// Waits until the shard has no primary or another one. Checks a missing primary twice, because one observation may
/// be wrong.
async fn lost(topology: &dyn Topology, global: &Access, shard: &MultiShardSpec, mut first: Option<i64>) {
    let mut silent = false;
    loop {
        sleep(CHECK_INTERVAL).await;
        let roles = topology.roles(global, shard).await;
        let is_led = roles.primary.is_some() && roles.serving_writes != Truth::False;
        // A term that was unknown before does not count as a new one.
        first = first.or(roles.term);
        if roles.term > first || (silent && !is_led) {
            return;
        }
        silent = !is_led;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;
    use std::sync::atomic::Ordering::SeqCst;

    use async_trait::async_trait;

    use super::*;
    use crate::topology::Roles;

    /// The term of the primary at each check, or None without a primary. The last one stays.
    struct Terms {
        seen: Vec<Option<i64>>,
        checks: AtomicUsize,
    }

    #[async_trait]
    impl Topology for Terms {
        async fn roles(&self, _: &Access, _: &MultiShardSpec) -> Roles {
            let check = self.checks.fetch_add(1, SeqCst);
            let term = self.seen[check.min(self.seen.len() - 1)];
            let primary = term.map(|term| format!("pod-{term}"));
            let serving_writes = term.is_some().into();
            Roles { primary, term, serving_writes, ..Roles::default() }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_failover_interrupts_a_running_backup_call() {
        let cluster =
            serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
        let shard = multigres_crds::resolve::shards(&cluster).next().unwrap().spec;
        let global = Access::new(crate::topology::testing::tenant(), &shard.global_topology, None);
        for (seen, term, is_finished) in [
            (vec![Some(3)], Some(3), true),
            (vec![Some(3)], None, true),
            // One observation may be wrong.
            (vec![None, Some(3)], Some(3), true),
            (vec![Some(3), None], Some(3), false),
            (vec![None], None, false),
            (vec![Some(4)], Some(3), false),
            (vec![Some(3), Some(4)], None, false),
        ] {
            let topology = Terms { seen: seen.clone(), checks: AtomicUsize::new(0) };
            let work = sleep(Duration::from_mins(12));
            let finished = while_led(&topology, &global, &shard, term, work).await;
            assert_eq!(finished.is_some(), is_finished, "{seen:?} after {term:?}");
        }
    }
}
