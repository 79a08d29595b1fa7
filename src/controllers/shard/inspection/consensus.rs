//! Creates lost tables of the consensus again, or says what a person must do.

use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{MultiShard, PoolType};
use multigres_planner::Reason;
use multigres_webhooks::report::quote;

use super::Inspector;
use crate::build::direct;
use crate::components::Roles;
use crate::events::EventReason;
use crate::status::Trouble;

/// The problem of a shard whose main database was dropped.
pub fn dropped(shard: &MultiShard, roles: &Roles) -> Trouble {
    let (database, namespace) = (&shard.spec.database, shard.namespace_str());
    let pod = roles.primary.as_ref().or(roles.members.keys().find(|pod| !roles.is_silent(pod)));
    let server = match roles.primary {
        Some(_) => "host=/data/pg_sockets".to_owned(),
        None => format!("host={} target_session_attrs=read-write", direct::voters(shard).join(",")),
    };
    let message = format!(
        "Database {} was dropped, together with the tables of Multigres. Its data is in the backups. To go on with an empty \
         one, run: kubectl exec --namespace {namespace} {} -c pgctld -- sh -c 'PGPASSWORD=$(cat $POSTGRES_PASSWORD_FILE) \
         createdb --maintenance-db=\"{server} user=postgres dbname=template1\" {database}'",
        quote(database),
        pod.map_or("POD", String::as_str)
    );
    Trouble::lasting(Reason::ConsensusLost, message)
}

/// Creates the tables again, or says why they are still lost.
pub async fn rebuild(Inspector { shard, cx, global, .. }: &Inspector<'_>) -> Option<Trouble> {
    let spec = &shard.spec;
    let lost =
        format!("The tables of Multigres in database {} were dropped or replaced", quote(&spec.database));
    let voters = spec.pools.iter().filter(|pool| pool.type_ == PoolType::Replica).map(|pool| pool.replicas);
    let voters = usize::try_from(voters.sum::<i32>()).unwrap_or_default();
    let result = if spec.paused {
        Ok(Err("the cluster is paused"))
    } else {
        global.rebuild_tables(spec, voters).await
    };
    match result {
        Ok(Ok(())) => {
            // The database may be a new one.
            cx.memory.with(shard, |known| known.logins.forget_checks());
            let note = format!("{lost}, and were created again");
            cx.events.warning(*shard, EventReason::ConsensusRebuilt, note).await;
            None
        }
        Ok(Err(why)) => {
            let (cluster, database, namespace) = (&spec.cluster, &spec.database, shard.namespace_str());
            let message = format!(
                "{lost}, and are not created again while {why}. If that lasts, restore the database: kubectl multigres restore \
                 --namespace {namespace} {cluster}/{database} --to {cluster}-restored --time TIME_BEFORE_THE_LOSS"
            );
            Some(Trouble::lasting(Reason::ConsensusLost, message))
        }
        Err(error) => Some(Trouble::passing(
            Reason::ConsensusLost,
            format!("{lost}, and cannot be created yet: {error}"),
        )),
    }
}
