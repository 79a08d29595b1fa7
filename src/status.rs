//! Computes the status of each object. It is a pure function of the observations, so the status of an idle cluster
//! never changes.

pub mod backups;
pub mod health;
pub mod obstacle;
pub mod progress;
pub mod recovery;
pub mod space;
pub mod work;

mod cluster;
mod conditions;
mod news;
mod survey;

pub use cluster::{ClusterView, TlsState, cluster_status};
pub use conditions::{
    Circumstances, ConditionState, Requirement, Trouble, awaiting_window, child_conditions, conditions,
};
pub use news::{is_news, is_starting};
pub use survey::Survey;
