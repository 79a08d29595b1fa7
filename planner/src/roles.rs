//! The roles in a shard, as its poolers report them.

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::Truth;

/// The roles in a shard, as far as they were observed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roles {
    /// The pod of the primary.
    pub primary: Option<String>,
    /// The term of the primary.
    pub term: Option<i64>,
    /// The end of the primary's WAL, if its pooler could read that.
    pub written: Option<u64>,
    /// The furthest position up to which a voting standby has received WAL.
    pub received: Option<u64>,
    /// Number of changes of the cohort in that term.
    pub subterm: i64,
    /// The pod that the standbys know as their primary, and its term, if it accepts no connection and no election has
    /// begun. A busy pooler still accepts connections.
    pub lost_primary: Option<(String, i64)>,
    /// Set if the primary of the newest rule does not lead, and enough voters answer to elect another one.
    pub vacancy: Option<Vacancy>,
    /// The latest term for which a pooler has promised an orchestrator to wait. It is later than `term` while a new
    /// primary is being elected, and after an election that failed.
    pub promised: Option<i64>,
    /// True if the primary serves writes and enough standbys acknowledge them. Without a known primary, false if
    /// every pooler has answered and none can be the primary, and otherwise unknown.
    pub serving_writes: Truth,
    /// True if the shard has data. False only if no pooler was ever registered, so that nothing has run.
    pub initialized: Truth,
    /// True if the newest rule has no cohort, as in new or restored data. An orchestrator must then appoint the first primary.
    pub is_blank: bool,
    /// The registered poolers, by pod.
    pub members: BTreeMap<String, PoolerState>,
    /// Registrations whose pod now has another one, because its pool has become `readOnly` or the reverse.
    pub former: Vec<PoolerId>,
    /// Topologies, cells and poolers that did not answer, sorted.
    pub unseen: Vec<String>,
}

/// A shard whose primary does not lead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vacancy {
    /// The pod of that primary. Empty if it is no longer registered.
    pub primary: String,
    /// Its term.
    pub term: i64,
    /// The state of that primary.
    pub failure: Failure,
    /// True if no voter has heard from it for some seconds. Otherwise only the operator may be cut off from it.
    pub is_confirmed: bool,
    /// The pods of the members of the cohort that can vote.
    pub voters: Vec<String>,
    /// True if an orchestrator has begun an election for a later term.
    pub has_rival: bool,
}

/// The state of a primary that does not lead.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
pub enum Failure {
    /// Its pooler accepts no connection.
    #[strum(to_string = "it accepts no connection")]
    Unreachable,
    /// Its PostgreSQL does not run, starts, or does not answer.
    #[strum(to_string = "its PostgreSQL does not answer")]
    Down,
    /// It runs as a standby.
    #[strum(to_string = "it has stepped down")]
    Resigned,
    /// It runs, but its standbys have promised a later term.
    #[strum(to_string = "an unfinished election has left it without standbys")]
    Deserted,
    /// It runs, but no pooler tells the gateways about it.
    #[strum(to_string = "an unfinished election has left it unknown to the gateways")]
    Unannounced,
}

/// A pooler of a shard.
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PoolerState {
    /// Id in the topology.
    pub id: PoolerId,
    /// The role. None if the pooler did not answer, or could not read the rule in its PostgreSQL.
    pub role: Option<Role>,
    /// True if it accepts no connection, although it was not shut down.
    pub is_lost: bool,
    /// True if it is a reader, which the orchestrators do not see.
    pub is_reader: bool,
    /// True if it was not told about the current primary, and no orchestrator will do so: it is a reader, or it follows
    /// another instance.
    pub is_astray: bool,
    /// True if it streams from the primary.
    pub streaming: bool,
    /// Position up to which a standby has replayed WAL. Empty if unknown.
    pub replayed: String,
    /// True if it has too much of the primary's WAL left to replay for a handover.
    pub is_behind: bool,
    /// True if it is in the primary's cohort, so that its copies of commits count.
    pub in_cohort: bool,
    /// True if PostgreSQL refuses the password with which it was started.
    pub locked_out: bool,
    /// A fault that the orchestrators do not notice.
    pub hidden_fault: Option<HiddenFault>,
    /// True if it accepts calls, but waits for a lock of its own in each.
    pub is_locked_up: bool,
    /// True if another instance is the primary, but this one still runs as such, or has locked up before its rewind.
    pub is_deposed: bool,
    /// True if it answers only to the names of a later version of Multigres.
    pub is_of_other_version: bool,
    /// True if it has data, but PostgreSQL does not run.
    pub stopped: bool,
    /// True if it counts as stopped, but PostgreSQL answers logins with a refusal, as during a crash recovery. Known only for
    /// a single instance.
    pub is_recovering: bool,
    /// True if it has been part of the consensus with its current data: it has promised to ignore older terms,
    /// knows no later term than that of the primary, and is neither being restored nor initialized.
    pub has_taken_part: bool,
    /// True if it has no primary to follow, because it has promised to follow only one with a later term, which
    /// does not exist.
    pub abandoned: bool,
    /// True if it was promoted for a later term, but has written no rule that makes it the primary.
    pub is_half_promoted: bool,
    /// True if its PostgreSQL may work although this is not known, because the pooler did not answer, or did not get an
    /// answer from PostgreSQL in time.
    pub unsure: bool,
}

/// The id of a pooler in the topology.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PoolerId {
    /// Name of its cell.
    pub cell: String,
    /// Its `--service-id`.
    pub name: String,
}

impl PoolerId {
    /// The name of the pooler in the tables of the consensus, and its `application_name` in replication.
    pub fn full_name(&self) -> String {
        format!("{}_{}", self.cell, self.name)
    }
}

/// A fault for which the orchestrators replace no primary, because they consider it healthy (Multigres v0.1.0).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HiddenFault {
    /// PostgreSQL opens no session because the data volume is full.
    FullVolume,
    /// PostgreSQL was promoted, but its pooler refuses queries. This remains if the promotion took longer than the
    /// orchestrator waited for it, or if the operator died while the primary drained for a handover.
    UnfinishedPromotion,
}

/// Role of a pooler according to the newest rule that any pooler knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The instance that accepts writes.
    Primary,
    /// Any other instance, whatever its state.
    Standby,
}

impl PoolerState {
    /// True if it is a running primary, or streams from one.
    pub fn is_up_to_date(&self) -> bool {
        self.streaming || (self.role == Some(Role::Primary) && !self.stopped)
    }
}

impl Roles {
    /// True if a primary is known and serves writes.
    pub fn is_led(&self) -> bool {
        self.primary.is_some() && self.serving_writes == Truth::True
    }

    /// True if the pooler of a pod is in the primary's cohort.
    pub fn is_in_cohort(&self, pod: &str) -> bool {
        self.members.get(pod).is_some_and(|member| member.in_cohort)
    }

    /// The entry of `unseen` for the pooler of a pod.
    pub fn unseen_pooler(pod: &str) -> String {
        format!("pooler {pod}")
    }

    /// True if the pooler of a pod did not answer.
    pub fn is_silent(&self, pod: &str) -> bool {
        self.unseen.contains(&Self::unseen_pooler(pod))
    }

    /// True if all topologies have answered, although some poolers may not have.
    pub fn has_all_records(&self) -> bool {
        self.unseen.len() == self.members.keys().filter(|pod| self.is_silent(pod)).count()
    }

    /// True if a pooler is known, even if it does not answer.
    pub fn has_poolers(&self) -> bool {
        !(self.members.is_empty() && self.unseen.is_empty())
    }

    /// True if the pooler of a pod has joined: it is the primary, or a standby that streams and is a reader or in
    /// the primary's cohort. A replaced pod must have joined before the next one is replaced.
    pub fn has_joined(&self, pod: &str) -> bool {
        self.members.get(pod).is_some_and(|member| {
            member.role == Some(Role::Primary)
                || (member.role.is_some() && member.streaming && (member.in_cohort || member.is_reader))
        })
    }

    /// True if the pooler of a pod has joined, and is not far behind.
    pub fn has_caught_up(&self, pod: &str) -> bool {
        self.has_joined(pod) && self.members.get(pod).is_some_and(|member| !member.is_behind)
    }

    /// True if the pooler of a pod is a reader.
    pub fn is_reader(&self, pod: &str) -> bool {
        self.members.get(pod).is_some_and(|member| member.is_reader)
    }

    /// Number of voters that have joined. None if this is unknown, because none of the answering poolers has
    /// joined, and others do not answer.
    pub fn joined(&self) -> Option<usize> {
        let joined = self.members.keys().filter(|pod| self.has_joined(pod) && !self.is_reader(pod)).count();
        (joined > 0 || self.unseen.is_empty()).then_some(joined)
    }

    /// The cell of the primary.
    pub fn primary_cell(&self) -> Option<&str> {
        let member = self.members.get(self.primary.as_ref()?)?;
        Some(&member.id.cell)
    }

    /// The fault of the primary that the orchestrators do not notice.
    pub fn hidden_fault(&self) -> Option<HiddenFault> {
        self.members.get(self.primary.as_ref()?)?.hidden_fault
    }
}
