//! Creates and updates the extensions of a shard.

use std::time::Duration;

use multigres_crds::v1alpha1::{Extension, MultiShard};
use multigres_planner::extensions::{AVAILABLE, Available, Need, need};
use multigres_planner::shard::ShardState;
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::quote;

use super::Context;
use crate::controllers::child::topology;
use crate::status::Trouble;

/// Interval at which PostgreSQL is asked again, although the spec and the primary's pod are the same.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);

/// The last check.
#[derive(Clone)]
pub struct CheckedExtensions {
    of: Subject,
    at: Moment,
    trouble: Option<Trouble>,
}

/// The facts whose change makes a new check necessary.
#[derive(Clone, PartialEq)]
struct Subject {
    extensions: Vec<Extension>,
    primary_uid: String,
    are_pods_current: bool,
}

/// Gives the primary the extensions of the spec. Returns the reason why one is not as the spec says.
pub async fn apply(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<Trouble> {
    if shard.spec.extensions.is_empty() {
        return None;
    }
    let last = cx.memory.with(shard, |known| known.extensions.clone());
    let Some(primary) = state.writable_primary() else { return last?.trouble };
    let of = Subject {
        extensions: shard.spec.extensions.clone(),
        primary_uid: primary.uid.clone(),
        are_pods_current: !state.has_work(),
    };
    if let Some(last) = last.filter(|last| last.of == of && state.now.since(last.at) < CHECK_INTERVAL) {
        return last.trouble;
    }
    let Some(available) = available(shard, cx).await else {
        return Some(Trouble::passing(
            Reason::TopologyUnknown,
            "The extensions cannot be read from the primary.",
        ));
    };
    let mut problems = Vec::new();
    for extension in &shard.spec.extensions {
        problems.extend(provide(shard, cx, extension, &available, of.are_pods_current).await);
    }
    // The new pods may have what the old ones lack.
    let trouble = (!problems.is_empty()).then(|| Trouble {
        reason: Reason::ExtensionUnavailable,
        message: problems.join(" "),
        lasting: of.are_pods_current,
    });
    let checked = CheckedExtensions { of, at: state.now, trouble: trouble.clone() };
    cx.memory.with(shard, |known| known.extensions = Some(checked));
    trouble
}

async fn available(shard: &MultiShard, cx: &Context) -> Option<Vec<Available>> {
    serde_json::from_str(&topology::execute(shard, cx, AVAILABLE.to_owned()).await.ok()??).ok()
}

/// Creates or updates an extension, and returns the problem with it. An update waits until every instance has the new image.
async fn provide(
    shard: &MultiShard,
    cx: &Context,
    extension: &Extension,
    available: &[Available],
    may_update: bool,
) -> Option<String> {
    let name = quote(&extension.name);
    let statements = match need(extension, available)? {
        Need::Image => {
            return Some(format!("The PostgreSQL image lacks extension {name}; use one that has it."));
        }
        Need::Update(_) if !may_update => return None,
        Need::Create(statements) | Need::Update(statements) => statements,
    };
    let trouble = topology::execute(shard, cx, statements).await.err()?;
    Some(format!("Extension {name} is not as the spec says: {}.", trouble.message))
}
