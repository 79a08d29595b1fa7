//! The facts that an instance needs about its shard. The operator keeps them in the shard's ConfigMap, so a change restarts no pod.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::wal::Position;

/// Key of the [`Facts`] in the ConfigMap.
pub const FILE: &str = "agent.json";

/// The facts about a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Facts {
    /// The database with the tables of the consensus.
    pub database: String,
    /// Host names of the instances that vote. Each begins with the name of its pod.
    pub voters: Vec<String>,
    /// The advice if no backup can be read. None if the instances may create an empty database.
    pub advice: Option<String>,
    /// True after the first backup of the shard.
    pub had_backup: bool,
    /// True while the shard serves writes without one of its instances.
    pub others_serve: bool,
    /// The pods of a new shard whose volumes are older than the shard.
    pub retained: Vec<String>,
    /// True if one of these volumes has served.
    pub had_data: bool,
    /// The pod whose data the shard can do without.
    pub replaceable: Option<String>,
    /// True if data that is older than the archive may replay it.
    pub catches_up: bool,
    /// The digest of `restoreFrom`.
    pub request: Option<String>,
    /// The WAL that the operator has seen each standby replay. For a new claim, that is more than any has.
    pub reached: BTreeMap<String, Position>,
    /// None unless the shard has or had a single instance.
    pub single: Option<Single>,
    /// None unless an instance must try the bucket before it starts.
    pub trial: Option<Trial>,
    /// The name of this cluster in the marks of its bucket. None for a volume.
    pub owner: Option<String>,
    /// None unless the prefix in the bucket has yet to be marked.
    pub claim: Option<Claim>,
    /// None unless the shard is new.
    pub founding: Option<Founding>,
    /// The addresses of the topology. A primary that reaches none of them may be cut off.
    pub topology: Vec<String>,
    /// The pod of the primary and its term, while another instance does not answer the operator.
    pub leader: Option<(String, i64)>,
    /// The order of text that the indexes need.
    pub order: Order,
    /// True if an image with another order may start, and rebuild the indexes.
    pub accepts_other_order: bool,
    /// True if the password of the superuser may have changed while another data version served.
    pub resets_password: bool,
}

/// The version of each collation in use: that of [`LIBC`], and that of each locale of ICU.
pub type Order = BTreeMap<String, String>;
/// The name of all collations of the C library, which have one version.
pub const LIBC: &str = "libc";
/// The beginning of the name of an ICU locale.
pub const ICU: &str = "icu:";

/// The first instance of a shard that has or had no other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Single {
    /// Name of its pod.
    pub pod: String,
    /// Id of its pooler.
    pub pooler: String,
    /// The state of the other instances.
    pub standbys: Standbys,
}

/// The further instances of a shard that began with one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Standbys {
    /// It has none.
    #[default]
    None,
    /// It is getting them.
    Joining,
    /// They have joined.
    Joined,
}

/// The reason to try a bucket.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Trial {
    /// True while the shard has no data.
    pub is_new: bool,
    /// While the backups move: the endpoint, the region and the path of their new place, separated by spaces.
    pub moves_to: Option<String>,
    /// True if only the host or the region differs from the former place, so that both may be one store.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_be_same: bool,
}

/// The wish of a cluster to write to a prefix in a bucket.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Claim {
    /// Its name in the marks: `NAMESPACE_CLUSTER_KUBERNETES`. The last part may be unknown, and so empty.
    pub owner: String,
    /// The mark that it may replace.
    pub former: Option<String>,
    /// True until the shard has backups there.
    pub is_new: bool,
    /// True until the shard has data.
    pub awaits_data: bool,
}

/// One instance creates the first backup of a new shard, and the others wait for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Founding {
    /// Name of its pod.
    pub pod: String,
    /// The end of its turn, in seconds since 1970. Afterwards, each pooler tries.
    pub until: i64,
    /// The data that it creates.
    pub data: FirstData,
}

/// The content of a new database.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FirstData {
    /// Arguments of initdb.
    pub initdb: Vec<String>,
    /// Statements that create the role of the poolers.
    pub role: String,
    /// The first rule of the consensus.
    pub rule: FirstRule,
    /// Its backup.
    pub backup: FirstBackup,
}

/// The first backup of new or restored data.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstBackup {
    /// Its id. For a restore, that is the id of the shard, a dash, and that of the request.
    pub job: String,
    /// Its other annotations.
    pub annotations: BTreeMap<String, String>,
}

/// The rule of a shard that has had no election.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstRule {
    /// The name of its author.
    pub coordinator: String,
    /// Name of the durability policy.
    pub policy: String,
    /// Its type of quorum.
    pub quorum: String,
    /// Its number of copies.
    pub copies: i32,
}
