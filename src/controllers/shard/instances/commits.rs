//! Tests the commits of a primary that may be stalled. The planner ends one that hangs, so that another one is elected.

mod watch;

use std::time::Duration;

use multigres_crds::v1alpha1::{MultiShard, Truth};
use multigres_planner::shard::ShardState;
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::shorten;
use tokio::sync::watch::{Receiver, Sender, channel};
use tokio_util::task::AbortOnDropHandle;

use self::watch::{Fault, Observation, Test, Watch};
use super::Memory;
use crate::components::{Commit, PoolerId};
use crate::controllers::child::topology;
use crate::controllers::child::upgrade;
use crate::controllers::shard::Context;
use crate::status::Trouble;

/// The reason for which a hung primary is replaced, for Events.
pub const HANGS: &str = "its PostgreSQL has finished no commit and written no WAL for 30 s or more";

/// Time in which the pod of a hung primary ends, unless its kubelet hangs too or a guard keeps it.
const ENDS_WITHIN: Duration = Duration::from_secs(20);

/// Time after the replacement of a hung primary in which the next one gets more patience.
const REPEATED_WITHIN: Duration = Duration::from_hours(1);

/// The last known primary of a shard.
pub struct Watched {
    pod: String,
    uid: String,
    watch: Watch,
    /// The state of the last test, and its task.
    test: Option<(Receiver<Test>, AbortOnDropHandle<()>)>,
    /// True if it hangs, and another instance has become the primary.
    is_replaced: bool,
}

impl Watched {
    /// The moment since which it hangs. A pass decides before it follows the commits, so a test that has committed since counts here.
    fn hung(&self) -> Option<Moment> {
        let has_committed = self
            .test
            .as_ref()
            .is_some_and(|(test, _)| matches!(*test.borrow(), Test::Replicating | Test::Passed));
        self.watch.hung.filter(|_| !has_committed)
    }
}

/// The pod that hangs, and that no other primary has replaced yet. Its pooler still answers as if all were well.
pub fn hung_primary(shard: &MultiShard, cx: &Context) -> Option<String> {
    with(shard, cx, |it| it.hung().filter(|_| !it.is_replaced).map(|_| it.pod.clone()))
}

/// The hung primary, if its pod has not ended in time. It then counts as unreachable, so that another one is elected.
pub fn lost_primary(shard: &MultiShard, cx: &Context) -> Option<String> {
    let since = with(shard, cx, Watched::hung)?;
    hung_primary(shard, cx).filter(|_| cx.clock.moment().since(since) >= ENDS_WITHIN)
}

/// The uid of the pod that hangs.
pub fn hung_uid(shard: &MultiShard, cx: &Context) -> Option<String> {
    with(shard, cx, |it| it.hung().map(|_| it.uid.clone()))
}

/// True while a test runs, whose end no watch reports.
pub fn is_testing(shard: &MultiShard, cx: &Context) -> bool {
    with(shard, cx, |it| Some(!it.test.as_ref()?.1.is_finished())).unwrap_or_default()
}

/// The reason why commits do not work, unless the roles show a fault too.
pub fn trouble(shard: &MultiShard, cx: &Context, serving_writes: Truth) -> Option<Trouble> {
    let is_repeated = cx.memory.with(shard, |known| is_repeated(&known.instances, cx.clock.moment()));
    with(shard, cx, |Watched { pod, watch, is_replaced, .. }| {
        let is_hidden = !is_replaced && (watch.hung.is_some() || serving_writes == Truth::True);
        Some(match watch.fault.as_ref().filter(|_| is_hidden)? {
            Fault::Unwritten if is_repeated && watch.hung.is_none() => Trouble::passing(
                Reason::CommitsHang,
                format!(
                    "Pod {pod} finishes no commit. A primary was replaced for that within the last hour, so the operator replaces this \
                     one only after five minutes without WAL. Check the load, and the storage of all instances."
                ),
            ),
            Fault::Unwritten => Trouble::passing(
                Reason::CommitsHang,
                format!(
                    "Pod {pod} finishes no commit. The operator replaces it if it stops writing WAL. Check its disk."
                ),
            ),
            Fault::Unacknowledged => Trouble::passing(
                Reason::CommitsHang,
                format!(
                    "No standby acknowledges the commits of pod {pod}. Check the disks of the standbys, and the network."
                ),
            ),
            Fault::Refused(why) => Trouble::lasting(
                Reason::WritesRefused,
                format!("Pod {pod} refuses writes: {}. Its log has the details.", shorten(why, 500)),
            ),
        })
    })
}

fn is_repeated(memory: &Memory, now: Moment) -> bool {
    !now.is_due(memory.last_hang, REPEATED_WITHIN)
}

fn with<T>(shard: &MultiShard, cx: &Context, read: impl FnOnce(&Watched) -> Option<T>) -> Option<T> {
    cx.memory.with(shard, |known| known.instances.commits.as_ref().and_then(read))
}

/// Follows the commits of the primary, and begins a test if one is due.
pub fn follow(shard: &MultiShard, cx: &Context, state: &ShardState) {
    let roles = &state.roles;
    cx.memory.with(shard, |known| {
        if keep_primary(&mut known.instances.commits, state).is_some_and(|former| former.hung().is_some()) {
            known.instances.last_hang = Some(state.now);
        }
        let is_repeated = is_repeated(&known.instances, state.now);
        let Some(it) = known.instances.commits.as_mut().filter(|it| !it.is_replaced) else { return };
        let seen = Observation {
            now: state.now,
            written: roles.written,
            received: roles.received,
            is_repeated,
            commits_wait: known.inspection.commits_wait(&it.pod),
            shares_connections: upgrade::has_old_pods(shard, cx),
            test: it.test.as_ref().map(|(test, _)| test.borrow().clone()),
        };
        if let Some(member) = roles.members.get(&it.pod)
            && it.watch.note(&seen)
        {
            let (report, test) = channel(Test::Writing);
            let task = tokio::spawn(run(shard.clone(), cx.clone(), member.id.clone(), report));
            it.test = Some((test, AbortOnDropHandle::new(task)));
        }
    });
}

/// Watches the current primary. The former one stays while no other is known, and while it hangs. Returns it afterwards.
fn keep_primary(watched: &mut Option<Watched>, state: &ShardState) -> Option<Watched> {
    let primary = state.roles.primary.as_ref();
    let former = watched.take_if(|it| {
        it.is_replaced = primary.map_or(it.is_replaced, |primary| *primary != it.pod);
        let Some(pod) = state.pods.iter().find(|pod| pod.uid == it.uid) else { return true };
        it.is_replaced && (it.watch.hung.is_none() || pod.terminating || state.roles.has_joined(&it.pod))
    });
    // The pod may terminate without end, and an earlier operator may have been the one that found it hung.
    if let Some(pod) = state.pods.iter().find(|pod| Some(&pod.name) == primary) {
        let (pod, uid) = (pod.name.clone(), pod.uid.clone());
        watched.get_or_insert(Watched { pod, uid, watch: Watch::default(), test: None, is_replaced: false });
    }
    former
}

/// Commits twice, so that a fault of the primary differs from one of its standbys.
async fn run(shard: MultiShard, cx: Context, primary: PoolerId, report: Sender<Test>) {
    let commits = async {
        let global = topology::of_shard(&shard, &cx).await.map_err(|_| None)?;
        cx.components.sql.test_commit(&global, &primary, Commit::Local).await?;
        report.send_replace(Test::Replicating);
        cx.components.sql.test_commit(&global, &primary, Commit::Replicated).await
    };
    let result = match commits.await {
        Ok(()) => Test::Passed,
        Err(Some(refusal)) => Test::Refused(refusal),
        Err(None) => Test::Lost,
    };
    report.send_replace(result);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_commit_between_two_passes_ends_a_hang() {
        for (result, is_hung) in
            [(Test::Writing, true), (Test::Lost, true), (Test::Replicating, false), (Test::Passed, false)]
        {
            let test = (channel(result.clone()).1, AbortOnDropHandle::new(tokio::spawn(async {})));
            let (pod, uid) = (String::new(), String::new());
            let mut watched =
                Watched { pod, uid, watch: Watch::default(), test: Some(test), is_replaced: false };
            watched.watch.hung = Some(Moment::default());
            assert_eq!(watched.hung().is_some(), is_hung, "{result:?}");
        }
    }
}
