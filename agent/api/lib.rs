//! The messages between the operator and the agent in its pods. `../README.md` has the map of the agent.
//!
//! A pod keeps its agent until it is replaced, so the operator also meets earlier ones. These ignore unknown fields of the
//! [`facts`]. The lines of the [`reports`] never change. A pod whose agent has another [`VERSION`] borrows the operator's for
//! the [`calls`].

pub mod calls;
pub mod facts;
pub mod info;
pub mod reports;
pub mod rules;
pub mod settings;
pub mod wal;

/// The version of the agent. It is a part of each pod template, so raising it replaces the pods.
pub const VERSION: u32 = 1;
/// Name of the program.
pub const PROGRAM: &str = "multigres-agent";
/// The volume into which the first container of a pod copies the program.
pub const DIRECTORY: &str = "/agent";
/// The superuser of the poolers. It has connections and settings of its own, so clients cannot disturb the consensus.
pub const POOLER: &str = "multigres_pooler";
/// Query: is this instance a copy of a backup that has not caught up with a primary yet?
pub const IS_NEW_COPY: &str = include_str!("is_new_copy.sql");
/// The exit code if another attempt would fail in the same way. pgBackRest uses it for a backup that does not exist.
pub const REFUSED: i32 = 75;
/// The exit code of an instance whose image sorts text in another order than its indexes need.
pub const OTHER_ORDER: i32 = 76;

/// The name under which a pod has this version of the program.
pub fn versioned_name() -> String {
    format!("{PROGRAM}-{VERSION}")
}
