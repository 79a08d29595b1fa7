//! Inspects the volume of each instance that has joined its shard. It reports WAL that a rewind has discarded, and finds out
//! if the pooler uses its own role.

use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::{Pod, ShardState};
use serde::Deserialize;

use crate::build::pooler_role::MARK;
use crate::components::PoolerId;
use crate::controllers::child::topology;
use crate::controllers::shard::Context;
use crate::controllers::shard::backups::pooler;
use crate::events::EventReason;

const VOLUME: &str = include_str!("joined.sql");
const CLEAR_NOTICE: &str = "copy (select where false) to '/data/rewound/notice'";

/// The result of `joined.sql` for an instance.
#[derive(Deserialize)]
pub struct Volume {
    /// The term in which it was read.
    #[serde(skip)]
    term: Option<i64>,
    /// The notice of the last rewind, or nothing.
    discarded: String,
    has_role: bool,
    uses_role: bool,
}

/// True if the pooler of the pod with this uid is known to use its own role.
pub fn uses_role(shard: &MultiShard, cx: &Context, uid: &str) -> bool {
    cx.memory.with(shard, |known| known.instances.joined.get(uid).is_some_and(|it| it.uses_role))
}

/// True if the pooler of the pod with this uid would get its own role by a restart.
pub fn awaits_role(shard: &MultiShard, cx: &Context, uid: &str) -> bool {
    cx.memory
        .with(shard, |known| known.instances.joined.get(uid).is_some_and(|it| it.has_role && !it.uses_role))
}

/// Inspects the volumes that may have changed. After a failure, the next pass tries again.
pub async fn inspect(shard: &MultiShard, cx: &Context, state: &ShardState) {
    let roles = &state.roles;
    let joined = || state.pods.iter().filter(|pod| roles.has_joined(&pod.name));
    let unread: Vec<&Pod> = cx.memory.with(shard, |known| {
        let read = &mut known.instances.joined;
        read.retain(|uid, _| joined().any(|pod| pod.uid == *uid));
        let is_current = |volume: &Volume| volume.term == roles.term && volume.has_role;
        joined().filter(|pod| !read.get(&pod.uid).is_some_and(is_current)).collect()
    });
    if state.writable_primary().is_none() || state.handovers.is_under_way {
        return;
    }
    for pod in unread {
        if let Some(volume) = read(shard, cx, &pod.name, &pooler(roles, &pod.name)).await {
            let volume = Volume { term: roles.term, ..volume };
            cx.memory.with(shard, |known| known.instances.joined.insert(pod.uid.clone(), volume));
        }
    }
}

async fn read(shard: &MultiShard, cx: &Context, pod: &str, id: &PoolerId) -> Option<Volume> {
    let global = topology::of_shard(shard, cx).await.ok()?;
    let answer = cx.components.sql.query(&global, id, format!("{VOLUME};\n{MARK}")).await;
    let answer = answer.inspect_err(|error| tracing::debug!(%error, pod, "its volume is not known"));
    let volume: Volume = serde_json::from_str(&answer.ok()??).ok()?;
    if !volume.discarded.is_empty() {
        cx.components.sql.query(&global, id, CLEAR_NOTICE.to_owned()).await.ok()?;
        let note = format!("A rewind of pod {pod} discarded its WAL {}", volume.discarded.trim_end());
        cx.events.once(shard, EventReason::WalDiscarded, note).await;
    }
    Some(volume)
}
