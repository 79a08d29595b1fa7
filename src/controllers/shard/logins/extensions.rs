//! Creates the further databases of a shard, and creates and updates the extensions of all.

use std::collections::BTreeMap;
use std::time::Duration;

use kube::runtime::reflector::ObjectRef;
use multigres_crds::v1alpha1::{Extension, FurtherDatabase, MultiShard};
use multigres_planner::extensions::{AVAILABLE, Available, Need, need};
use multigres_planner::logins::further::{self, Found};
use multigres_planner::shard::{Pod, ShardState};
use multigres_planner::{Moment, Reason};
use multigres_webhooks::report::quote;
use serde::de::DeserializeOwned;

use crate::controllers::child::topology;
use crate::controllers::shard::Context;
use crate::controllers::shard::instances::joined;
use crate::status::Trouble;

/// Interval at which PostgreSQL is asked again, although the spec and the primary's pod are the same.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Interval between the checks of further databases in which all was right. Each of them costs a session.
const FURTHER_INTERVAL: Duration = Duration::from_mins(10);
/// Time after which the remaining statements wait for the next pass, so that they do not delay a failover.
const BUDGET: Duration = Duration::from_secs(3);

/// The last check.
#[derive(Clone)]
pub struct CheckedExtensions {
    of: Subject,
    at: Moment,
    /// The last check that read the extensions of all further databases.
    all_at: Moment,
    /// The ids of the further databases.
    ids: Vec<i64>,
    trouble: Option<Trouble>,
}

/// The facts whose change makes a new check necessary.
#[derive(Clone, PartialEq)]
struct Subject {
    extensions: Vec<Extension>,
    further: Vec<FurtherDatabase>,
    primary_uid: String,
    are_pods_current: bool,
    is_guarded: bool,
    has_own_owners: bool,
}

/// Gives the primary the databases and extensions of the spec. Returns the reason why one is not as the spec says.
pub async fn apply(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<Trouble> {
    if shard.spec.extensions.is_empty() && shard.spec.further_databases.is_empty() {
        return None;
    }
    let last = cx.memory.with(shard, |known| known.logins.extensions.clone());
    let Some(primary) = state.writable_primary() else { return last?.trouble };
    let of = Subject {
        extensions: shard.spec.extensions.clone(),
        further: shard.spec.further_databases.clone(),
        has_own_owners: shard.spec.has_own_owners(),
        primary_uid: primary.uid.clone(),
        are_pods_current: !state.has_work(),
        is_guarded: shard.spec.further_databases.is_empty()
            || is_guarded(primary, &state.pods, |uid| joined::uses_role(shard, cx, uid)),
    };
    let last = last.filter(|last| last.of == of);
    if let Some(last) = last.as_ref().filter(|last| state.now.since(last.at) < CHECK_INTERVAL) {
        return last.trouble.clone();
    }
    let right = last.filter(|last| last.trouble.is_none() && state.now.since(last.all_at) < FURTHER_INTERVAL);
    let mut check = Check { shard, cx, spent: Duration::ZERO, unanswered: None, ids: Vec::new() };
    let result = check.run(&of, right.as_ref().map_or(&[], |right| &right.ids)).await;
    let all_at = right.map_or(state.now, |right| right.all_at);
    let checked = result.clone().ok().map(|trouble| CheckedExtensions {
        of,
        at: state.now,
        all_at,
        ids: check.ids,
        trouble,
    });
    cx.memory.with(shard, |known| known.logins.extensions = checked);
    result.unwrap_or_else(Some)
}

/// True if gateways refuse the roles of further databases. They do so only with poolers that use their own role.
fn is_guarded(primary: &Pod, pods: &[Pod], uses_role: impl Fn(&str) -> bool) -> bool {
    uses_role(&primary.uid) && pods.iter().all(|pod| pod.outdated.is_none() || uses_role(&pod.uid))
}

/// A comparison of the primary with the spec. An error means that the next pass must repeat it.
struct Check<'a> {
    shard: &'a MultiShard,
    cx: &'a Context,
    /// The time of its changes. Reads do not count, or each pass would read all databases for a single change.
    spent: Duration,
    /// The error of a change that got no answer. Each further one would wait as long, and delay a failover.
    unanswered: Option<String>,
    /// The ids of the complete further databases.
    ids: Vec<i64>,
}

impl Check<'_> {
    /// Compares everything, except the contents of the further databases with the ids in `right`.
    async fn run(&mut self, of: &Subject, right: &[i64]) -> Result<Option<Trouble>, Trouble> {
        let (spec, are_pods_current) = (&self.shard.spec, of.are_pods_current);
        let (mut due, mut refused) = (Vec::new(), None);
        let mut existing: BTreeMap<String, Found> = BTreeMap::new();
        if !spec.further_databases.is_empty() {
            existing = self.read(&further::survey(), 1).await?.remove(0);
        }
        for database in &spec.further_databases {
            let (name, found) = (&database.name, existing.get(&database.name));
            let complete = found.filter(|found| found.is_complete(name));
            if complete.is_none() && !of.is_guarded {
                let message = format!("Database {} waits until the instances have restarted.", quote(name));
                refused = Some(Trouble::passing(Reason::DatabasePending, message));
            } else if complete.is_none()
                && let Some(why) =
                    self.change(further::provide(&spec.database, database, found.is_some())).await?
            {
                let message = format!("Database {} cannot be created: {why}.", quote(name));
                refused = Some(Trouble::passing(Reason::DatabasePending, message));
            } else if complete.is_none_or(|found| found.is_open && !right.contains(&found.id)) {
                due.push(database);
            }
            self.ids.extend(complete.filter(|found| found.is_open).map(|found| found.id));
        }
        if !due.is_empty() {
            // Their objects may lack rights, which the check of the roles gives them.
            self.cx.memory.with(self.shard, |known| known.logins.roles = None);
        }
        for request in further::keep_rights(spec, &due.iter().map(|it| it.name.as_str()).collect::<Vec<_>>())
        {
            let ran = topology::execute(self.shard, self.cx, request).await;
            ran.map_err(|trouble| Trouble::passing(Reason::DatabasePending, trouble.message))?;
        }
        let due = due.into_iter().filter(|database| !database.extensions.is_empty());
        let due: Vec<(&str, &str)> = due.map(|database| (database.name.as_str(), AVAILABLE)).collect();
        let mut found: BTreeMap<Option<&str>, Vec<Available>> = BTreeMap::new();
        if !spec.extensions.is_empty() {
            found.insert(None, self.read(AVAILABLE, 1).await?.remove(0));
        }
        if !due.is_empty() {
            let ran = topology::execute(self.shard, self.cx, further::elsewhere(&due)).await;
            ran.map_err(|trouble| Trouble::passing(Reason::ExtensionUnavailable, trouble.message))?;
            let lists: Vec<Vec<Available>> = self.read(further::OUTPUT, due.len()).await?;
            found.extend(due.iter().map(|&(name, _)| Some(name)).zip(lists));
        }
        let (wanted, mut problems) = (spec.all_extensions().collect::<Vec<_>>(), Vec::new());
        for (database, extension) in wanted {
            if let Some(available) = found.get(&database) {
                problems.extend(self.provide(database, extension, available, are_pods_current).await?);
            }
        }
        // The message of a condition has a limit.
        problems.truncate(50);
        let are_locked = problems.iter().all(|problem| problem.contains("due to lock timeout"));
        // The new pods may have what the old ones lack, and a lock ends by itself.
        Ok(refused.or((!problems.is_empty()).then(|| Trouble {
            reason: Reason::ExtensionUnavailable,
            message: problems.join(" "),
            lasting: are_pods_current && !are_locked,
        })))
    }

    /// Runs a query whose result is this number of JSON values.
    async fn read<T: DeserializeOwned>(&self, query: &str, count: usize) -> Result<Vec<T>, Trouble> {
        let text =
            topology::execute(self.shard, self.cx, query.to_owned()).await.ok().flatten().unwrap_or_default();
        let values: Result<Vec<T>, _> = serde_json::Deserializer::from_str(&text).into_iter::<T>().collect();
        values.ok().filter(|values| values.len() == count).ok_or_else(|| {
            Trouble::passing(
                Reason::TopologyUnknown,
                "The databases and extensions cannot be read from the primary.",
            )
        })
    }

    /// Runs statements, and returns why they failed. Only a success ends a long check, so that the next one gets further.
    async fn change(&mut self, statements: String) -> Result<Option<String>, Trouble> {
        if self.unanswered.is_some() {
            return Ok(self.unanswered.clone());
        }
        let began = self.cx.clock.moment();
        let failure = topology::execute(self.shard, self.cx, statements).await.err();
        self.spent += self.cx.clock.moment().since(began);
        let unanswered = failure.as_ref().filter(|trouble| trouble.reason != Reason::RolesRefused);
        self.unanswered = unanswered.map(|trouble| trouble.message.clone());
        if failure.is_none() && self.spent > BUDGET {
            self.cx.stores.shards.waker.wake(ObjectRef::from_obj(self.shard));
            return Err(Trouble::passing(
                Reason::DatabasePending,
                "Databases or extensions are being created.",
            ));
        }
        Ok(failure.map(|trouble| trouble.message))
    }

    /// Creates or updates an extension, and returns the problem with it. An update waits until every instance has the new image.
    async fn provide(
        &mut self,
        database: Option<&str>,
        extension: &Extension,
        available: &[Available],
        may_update: bool,
    ) -> Result<Option<String>, Trouble> {
        let place = database.map_or_default(|database| format!(" of database {}", quote(database)));
        let name = format!("{}{place}", quote(&extension.name));
        let Some(need) = need(extension, available) else { return Ok(None) };
        let mut statements = match need {
            Need::Image => {
                return Ok(Some(format!(
                    "The PostgreSQL image lacks extension {name}; use one that has it."
                )));
            }
            Need::Update(_) if !may_update => return Ok(None),
            Need::Create(statements) | Need::Update(statements) => statements,
        };
        if let Some(database) = database {
            statements = further::elsewhere(&[(database, statements.as_str())]);
        }
        Ok(self
            .change(statements)
            .await?
            .map(|why| format!("Extension {name} is not as the spec says: {why}.")))
    }
}

#[cfg(test)]
mod tests {
    use multigres_planner::shard::Outdated;

    use super::*;

    #[test]
    fn further_databases_wait_only_for_poolers_without_their_role() {
        let pod = |uid: &str, outdated| Pod { uid: uid.to_owned(), outdated, ..Pod::default() };
        for (primary, standby, expected) in [
            ("with", pod("with", Some(Outdated::Template)), true),
            ("with", pod("pending", None), true),
            ("with", pod("without", Some(Outdated::Template)), false),
            ("with", pod("without", Some(Outdated::Role)), false),
            ("without", pod("with", None), false),
        ] {
            let pods = [pod(primary, None), standby];
            assert_eq!(is_guarded(&pods[0], &pods, |uid| uid == "with"), expected, "{pods:?}");
        }
    }
}
