//! Conditions of a shard that need a person, although they stop no reconciliation.

use std::time::Duration;

use multigres_crds::v1alpha1::{COLLATION_CHANGED, MultiShard, PASSWORD_IS_HASH, VERSION_MISMATCH};
use multigres_planner::shard::ShardState;
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::quote;

use crate::controllers::child::{startup_secrets, topology};
use crate::controllers::shard::Context;
use crate::status::ConditionState;
use crate::topology::Roles;

/// The version of the collation that a database has recorded, that of the running server, and its name for SQL. Of the main
/// database and the further ones, it is the first whose versions differ.
const COLLATIONS: &str = "select pg_catalog.json_build_array(datcollversion, actual, pg_catalog.quote_ident(datname)) \
    from pg_catalog.pg_database, pg_catalog.pg_database_collation_actual_version(oid) as actual \
    where datname operator(pg_catalog.=) pg_catalog.current_database() \
    or pg_catalog.starts_with(pg_catalog.pg_get_userbyid(datdba), 'multigres_owner_') \
    order by datcollversion operator(pg_catalog.=) actual, datname limit 1";
/// Interval at which the versions are read again while they differ, or are unknown. Otherwise, only another pod can change them.
const RECHECK_INTERVAL: Duration = Duration::from_mins(1);

/// The last reading of the collations.
#[derive(Clone)]
pub struct Collations {
    /// Uid of the primary's pod.
    pod: String,
    at: Moment,
    versions: Option<[Option<String>; 3]>,
}

/// All conditions that apply.
pub async fn conditions(shard: &MultiShard, cx: &Context, state: &ShardState) -> Vec<ConditionState> {
    let collation = collations(shard, cx, state).await.and_then(changed_collation);
    let hashed = cx.memory.with(shard, |known| known.logins.role_with_hash().map(hashed_password));
    let certificate = startup_secrets::expiring_certificate(shard, cx).await;
    [other_version(&state.roles), collation, hashed, certificate].into_iter().flatten().collect()
}

fn other_version(roles: &Roles) -> Option<ConditionState> {
    let (pod, _) = roles.members.iter().find(|(_, member)| member.is_of_other_version)?;
    let message =
        format!("The pooler of pod {pod} is of a later version of Multigres. Use an image of v0.1.");
    Some(ConditionState::new(VERSION_MISMATCH, true, Reason::VersionMismatch, message))
}

fn hashed_password(role: &str) -> ConditionState {
    let message = format!(
        "The Secret of role {} has the hash of a password, which is hashed again. Write the password itself into it.",
        quote(role)
    );
    ConditionState::new(PASSWORD_IS_HASH, true, Reason::PasswordIsHash, message)
}

async fn collations(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<[Option<String>; 3]> {
    let last = cx.memory.with(shard, |known| known.inspection.collations.clone());
    let primary = state.writable_primary().filter(|_| !state.handovers.is_under_way);
    let is_current = |last: &Collations, pod: &str| {
        let are_equal = last.versions.as_ref().is_some_and(|[recorded, actual, _]| recorded == actual);
        last.pod == pod && (are_equal || state.now.since(last.at) < RECHECK_INTERVAL)
    };
    let Some(primary) = primary.filter(|pod| !last.as_ref().is_some_and(|last| is_current(last, &pod.uid)))
    else {
        return last?.versions;
    };
    let answer = topology::execute(shard, cx, COLLATIONS.to_owned()).await.ok().flatten();
    let read: Option<[Option<String>; 3]> = answer.and_then(|answer| serde_json::from_str(&answer).ok());
    // A failed reading keeps a known difference, and is repeated.
    let versions = read.or_else(|| last?.versions.filter(|[recorded, actual, _]| recorded != actual));
    let reading = Collations { pod: primary.uid.clone(), at: state.now, versions: versions.clone() };
    cx.memory.with(shard, |known| known.inspection.collations = Some(reading));
    versions
}

fn changed_collation([recorded, actual, database]: [Option<String>; 3]) -> Option<ConditionState> {
    let (recorded, actual) = recorded.zip(actual).filter(|(recorded, actual)| recorded != actual)?;
    let database = database?;
    let message = format!(
        "Database {database} was created with collation version {}, and its image has {}. Run REINDEX DATABASE {database}, and \
         then ALTER DATABASE {database} REFRESH COLLATION VERSION.",
        quote(&recorded),
        quote(&actual)
    );
    Some(ConditionState::new(COLLATION_CHANGED, true, Reason::CollationChanged, message))
}

#[cfg(test)]
mod tests {
    use multigres_planner::roles::PoolerState;

    use super::*;

    #[test]
    fn only_two_known_versions_of_a_collation_can_differ() {
        for (versions, expected) in [
            ([Some("2.36"), Some("2.41"), Some("app")], true),
            ([Some("2.41"), Some("2.41"), Some("app")], false),
            ([None, Some("2.41"), Some("app")], false),
        ] {
            let condition = changed_collation(versions.map(|version| version.map(str::to_owned)));
            assert_eq!(condition.is_some(), expected, "{versions:?}");
        }
    }

    #[test]
    fn a_pooler_of_another_version_is_named() {
        let member = |pod: &str, is_of_other_version| {
            (pod.to_owned(), PoolerState { is_of_other_version, ..PoolerState::default() })
        };
        let roles = |other| Roles {
            members: [member("a-0", false), member("a-1", other)].into(),
            ..Roles::default()
        };
        assert_eq!(other_version(&roles(false)), None);
        assert!(other_version(&roles(true)).unwrap().message.contains("pod a-1 "));
    }
}
