//! Looks at the volume of each instance that has joined its shard: for WAL that a rewind has discarded, whoever has asked
//! for it, and for the role of its pooler.

use std::collections::BTreeMap;

use kube::Resource;
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::shard::{Pod, ShardState};
use serde::Deserialize;

use super::Context;
use super::backups::pooler;
use crate::build::pooler_role::MARK;
use crate::controllers::child::topology;
use crate::events::EventReason;
use crate::topology::PoolerId;

const FACTS: &str = include_str!("joined.sql");
const CLEAR_NOTICE: &str = "copy (select where false) to '/data/rewound/notice'";

/// The facts about the instances that have joined, by the uid of their pod, with the term in which they were read.
#[derive(Default)]
pub struct Joined(BTreeMap<String, (Option<i64>, Facts)>);

#[derive(Deserialize)]
struct Facts {
    /// The notice of `pg_rewind.sh`, or nothing.
    discarded: String,
    has_role: bool,
    uses_role: bool,
}

impl Joined {
    /// True if the pooler of the pod with this uid is known to use its own role.
    pub fn uses_role(&self, uid: &str) -> bool {
        self.0.get(uid).is_some_and(|(_, facts)| facts.uses_role)
    }

    /// True if the pooler of the pod with this uid would get its own role by a restart.
    pub fn awaits_role(&self, uid: &str) -> bool {
        self.0.get(uid).is_some_and(|(_, facts)| facts.has_role && !facts.uses_role)
    }
}

/// Reads the facts that may have changed. After a failure, the next pass does so.
pub async fn inspect(shard: &MultiShard, cx: &Context, state: &ShardState) {
    let (roles, wants_role) = (&state.roles, shard.spec.pods.has(Feature::PoolerRole));
    let joined = || state.pods.iter().filter(|pod| roles.has_joined(&pod.name));
    let unread: Vec<&Pod> = cx.memory.with(shard, |known| {
        let Joined(read) = &mut known.joined;
        read.retain(|uid, _| joined().any(|pod| pod.uid == *uid));
        let is_current = |(term, facts): &(_, Facts)| *term == roles.term && (facts.has_role || !wants_role);
        joined().filter(|pod| !read.get(&pod.uid).is_some_and(is_current)).collect()
    });
    if state.writable_primary().is_none() || state.handovers.is_under_way {
        return;
    }
    for pod in unread {
        if let Some(facts) = read(shard, cx, &pod.name, &pooler(roles, &pod.name)).await {
            cx.memory.with(shard, |known| known.joined.0.insert(pod.uid.clone(), (roles.term, facts)));
        }
    }
}

async fn read(shard: &MultiShard, cx: &Context, pod: &str, id: &PoolerId) -> Option<Facts> {
    let global = topology::of_shard(shard, cx).await.ok()?;
    let answer = cx.topology.sql.query(&global, id, format!("{FACTS};\n{MARK}")).await;
    let answer = answer.inspect_err(|error| tracing::debug!(%error, pod, "its volume is not known"));
    let facts: Facts = serde_json::from_str(&answer.ok()??).ok()?;
    if !facts.discarded.is_empty() {
        cx.topology.sql.query(&global, id, CLEAR_NOTICE.to_owned()).await.ok()?;
        let note = format!("A rewind of pod {pod} discarded its WAL {}", facts.discarded.trim_end());
        cx.events.once(&shard.object_ref(&()), EventReason::WalDiscarded, note).await;
    }
    Some(facts)
}
