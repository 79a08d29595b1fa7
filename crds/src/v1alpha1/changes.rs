//! Approval and windows for changes that disrupt a cluster.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Conditions under which a change may disrupt the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangePolicy {
    /// Changes that are refused until the annotation `multigres.com/approve` has their plan's id. `Destructive`: stops
    /// and removals. `Disruptive`: restarts too. Default: `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approval: Option<Approval>,
    /// Times at which voluntary disruptions may begin. Default: always.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub windows: Vec<ChangeWindow>,
    /// Tests a new PostgreSQL image on a restored backup before the rollout. All libraries must load, and all indexes
    /// be intact. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rehearse: Option<bool>,
    /// Starts the changes that wait for a window, a rehearsal or their turn, whenever the value changes. `kubectl multigres proceed`
    /// sets it to the current time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_at: Option<Time>,
}

/// The changes that need approval. Later values cover more of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum Approval {
    #[default]
    None,
    Destructive,
    Disruptive,
}

impl Approval {
    /// The spelling in a manifest.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::None => "None",
            Self::Destructive => "Destructive",
            Self::Disruptive => "Disruptive",
        }
    }
}

/// A recurring time in which voluntary disruptions may begin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangeWindow {
    /// Cron schedule of the window's start, for example `0 2 * * 0`. `Tue#2` is the second Tuesday of a month.
    #[schemars(length(max = 128))]
    pub cron: String,
    /// Length of the window, from `1m` to `744h`, for example `4h` or `1h30m`.
    #[schemars(length(max = 16))]
    pub duration: String,
    /// Time zone of `cron`, for example `Europe/Berlin`. Default: UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
}

/// The changes of a cluster that has windows or rehearsals, or whose upgrade waits.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangesStatus {
    /// The last generation of the spec that has begun to take effect as a whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_generation: Option<i64>,
    /// The last handled value of `spec.changes.startAt`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_at: Option<Time>,
    /// The consequences of the changes that wait, the most disruptive first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub waiting: Vec<String>,
    /// Start of the next window.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_window: Option<Time>,
}

impl ChangesStatus {
    /// True if changes wait for a window, a rehearsal or an upgrade.
    pub fn are_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }
}

/// The rollout that gives a cluster the pods and values of a newer operator.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UpgradeStatus {
    /// `Blocked` until a person takes the step in `message`, and then `AwaitingApproval`, `AwaitingWindow`, `AwaitingTurn`,
    /// `RollingOut` and `BackingUp`.
    pub phase: UpgradePhase,
    /// The cause of the wait, and the step that ends it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// True once the annotation `multigres.com/approve` has had the id of the upgrade.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approved: bool,
}

/// The phases of an upgrade, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "variant docs would replace the enum by a `oneOf` in the schema")]
pub enum UpgradePhase {
    Blocked,
    AwaitingApproval,
    AwaitingWindow,
    AwaitingTurn,
    RollingOut,
    BackingUp,
}

impl UpgradeStatus {
    /// True until the rollout begins.
    pub fn waits(&self) -> bool {
        self.phase < UpgradePhase::RollingOut
    }

    /// True if `startAt` ends the wait. It replaces neither a missing step nor approval.
    pub fn can_proceed(&self) -> bool {
        self.phase >= UpgradePhase::AwaitingWindow
    }
}
