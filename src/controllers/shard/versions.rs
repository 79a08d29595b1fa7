//! A shard's part in an exchange of data versions. `cluster/versions.rs` decides which one serves.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{ConfigMap, Service};
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{ImportFrom, MultiShard, Standing, Truth};
use multigres_planner::Reason;
use multigres_planner::roles::Roles;
use postgres_protocol::escape::{escape_identifier, escape_literal};

use super::{Context, backups, import};
use crate::build::Manifest;
use crate::controllers::child::closed::is_closed;
use crate::controllers::child::secrets::of_database;
use crate::controllers::child::topology;
use crate::controllers::child::wanted::Holds;
use crate::events::EventReason;
use crate::status::Trouble;

/// Ends the sessions that have begun while the database was read-only.
const END_SESSIONS: &str = "select pg_catalog.pg_terminate_backend(pid) from pg_catalog.pg_stat_activity \
    where datname operator(pg_catalog.=) pg_catalog.current_database() and backend_type operator(pg_catalog.=) 'client backend' \
    and usename operator(pg_catalog.<>) all (array[current_user, 'multigres_pooler'])";

/// Time in which the controller of the cluster gives the clients to a copy that has taken over.
const PUBLICATION: Duration = Duration::from_secs(3);

/// The fence and the bucket's mark that exchanges leave in the status of a shard.
pub struct Traces {
    pub fence: Option<String>,
    pub serving_mark: Option<String>,
    /// The reason why it is not ready to serve again.
    pub trouble: Option<Trouble>,
}

/// The shards of the other data versions.
pub fn others(shard: &MultiShard, cx: &Context) -> Vec<Arc<MultiShard>> {
    let mut others = of_database(shard, cx);
    others.retain(|other| other.spec.version() != shard.spec.version());
    others
}

/// Notes the end of the first pass after which the copy of an upgrade can serve.
pub fn note_cutover(shard: &MultiShard, cx: &Context, is_imported: bool) {
    if is_imported && shard.spec.standing == Some(Standing::Next) && !is_closed(shard, cx) {
        cx.memory.with(shard, |known| known.cut_over = known.cut_over.or(Some(cx.clock.moment())));
    }
}

/// The rest of the time in which such a copy is about to get the clients. They cannot write meanwhile.
pub fn awaits_clients(shard: &MultiShard, cx: &Context) -> Option<Duration> {
    shard.spec.standing.filter(|standing| *standing == Standing::Next)?;
    let since = cx.memory.with(shard, |known| known.cut_over)?;
    PUBLICATION.checked_sub(cx.clock.moment().since(since)).filter(|left| !left.is_zero())
}

/// Frees the Services and the shard map from a version that no longer serves. They keep their addresses.
pub async fn take_over(shard: &MultiShard, cx: &Context, manifests: &[Manifest], holds: &mut Holds) {
    let others = others(shard, cx);
    for key in manifests.iter().filter(|_| !others.is_empty()).map(Manifest::key) {
        let owner = cx.objects.get(&key).and_then(|seen| seen.owner);
        let Some(former) = owner.and_then(|owner| others.iter().find(|it| owner.uid == it.uid_str())) else {
            continue;
        };
        let is_free = !former.spec.is_published()
            && match key.kind.as_str() {
                "Service" => cx.remove_owner::<Service>(&key, former.uid_str()).await.is_ok(),
                "ConfigMap" => cx.remove_owner::<ConfigMap>(&key, former.uid_str()).await.is_ok(),
                _ => true,
            };
        holds.objects.extend((!is_free).then_some(key));
    }
}

/// Keeps the clients out of a shard that is about to stop, and archives their last commit. A database that is broken stops too.
pub async fn close(shard: &MultiShard, cx: &Context) {
    if !shard.is_initialized() {
        return;
    }
    let archived = async {
        topology::written(topology::of_shard(shard, cx).await?.archive_now(&shard.spec, true).await)
    };
    let why = match archived.await {
        Ok(true) => return,
        Ok(false) => "the archive has not taken them in time".to_owned(),
        Err(trouble) => trouble.message,
    };
    let note = format!("The last commits may be only on the volumes: {why}");
    cx.events.warning(shard, EventReason::LastCommitsNotArchived, note).await;
}

/// Lifts the fence of an upgrade that was taken back, and tells the bucket that this version serves.
pub async fn keep_up(shard: &MultiShard, cx: &Context, roles: &Roles) -> Traces {
    let (spec, status, others) = (&shard.spec, shard.status.as_ref(), others(shard, cx));
    let mut traces = Traces {
        fence: status.and_then(|it| it.fence.clone()),
        serving_mark: status.and_then(|it| it.serving_mark.clone()),
        trouble: None,
    };
    if !spec.is_published() {
        // The cutover waits until its source knows the fence.
        let slot = import::recorded(shard).and_then(|import| import.slot.as_ref());
        let is_behind =
            |it: &&Arc<MultiShard>| it.status.as_ref().and_then(|status| status.fence.as_ref()) != slot;
        for source in others.iter().filter(|it| slot.is_some() && it.spec.is_published()).filter(is_behind) {
            cx.stores.shards.waker.wake(ObjectRef::from_obj(&**source));
        }
        return traces;
    }
    let running: Vec<_> = others.iter().filter(|other| !other.is_stopped()).collect();
    let slot = |other: &MultiShard| import::recorded(other)?.slot.clone();
    traces.fence = traces.fence.or_else(|| running.iter().find_map(|other| slot(other)));
    // The fence of an earlier attempt must not wait for the end of a later one.
    let needs_fence = running.iter().any(|other| {
        let cuts_over = || other.spec.import_from.as_deref().is_some_and(ImportFrom::cuts_over);
        other.spec.standing != Some(Standing::Next)
            || slot(other).map_or_else(cuts_over, |slot| Some(slot) == traces.fence)
    });
    if spec.paused || roles.serving_writes != Truth::True {
        return traces;
    }
    let waits = |what: &str, cause: Trouble| {
        Trouble::passing(Reason::ReplacingData, format!("{what}: {}", cause.message))
    };
    if let Some(fence) = traces.fence.as_ref().filter(|_| !needs_fence) {
        match lift(shard, cx, fence).await {
            Ok(()) => traces.fence = None,
            Err(cause) => traces.trouble = Some(waits("The database may still be read-only", cause)),
        }
    }
    let is_one_of_several = spec.version() > 1 || traces.serving_mark.is_some();
    if let Some(s3) = spec.backup.s3.as_ref().filter(|_| is_one_of_several && !backups::is_moving(shard)) {
        let prefix = s3.shard_prefix(&spec.published_as().first());
        let place = Some(format!("{}/{prefix}", s3.bucket));
        if traces.serving_mark != place && backups::stranger(shard, cx).is_none() {
            let marked = async {
                topology::written(topology::of_shard(shard, cx).await?.mark_version(spec, prefix).await)
            };
            match marked.await {
                Ok(()) => traces.serving_mark = place,
                Err(cause) => {
                    traces.trouble = Some(waits("The bucket does not name this dataVersion yet", cause));
                }
            }
        }
    }
    traces
}

async fn lift(shard: &MultiShard, cx: &Context, fence: &str) -> Result<(), Trouble> {
    let found = format!("select pg_catalog.to_regnamespace({})", escape_literal(&escape_identifier(fence)));
    if topology::execute(shard, cx, found).await?.is_some_and(|name| !name.is_empty()) {
        let [schema, database] = [fence, &shard.spec.database].map(escape_identifier);
        let lift = format!(
            "drop schema {schema} cascade; alter database {database} reset default_transaction_read_only; {END_SESSIONS}"
        );
        topology::execute(shard, cx, lift).await?;
        topology::execute(shard, cx, END_SESSIONS.to_owned()).await?;
    }
    Ok(())
}
