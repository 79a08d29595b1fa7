//! The user's rules of `pg_hba.conf`. The agent puts them before the general ones.

use multigres_crds::range::Range;
use multigres_crds::v1alpha1::{HbaMethod, HbaRule, HbaType, MultiShardSpec};
use multigres_planner::logins::{MONITOR, POOLER};

/// Key of the rules in the ConfigMap.
pub const FILE: &str = "pg_hba_own.conf";

/// The file for the ConfigMap of a shard. It begins with the roles of the components, so that no rule locks them out.
pub fn file(shard: &MultiShardSpec) -> Option<String> {
    if shard.pg_hba.is_empty() {
        return None;
    }
    // No role can have the name with which the agent checks the server. A rejection would log each check, several times a second.
    let mut text = format!(
        "host all,replication postgres,{POOLER},multigres_import all scram-sha-256\n\
         hostnossl all {MONITOR} samehost scram-sha-256\n\
         local all pg_isready scram-sha-256\n"
    );
    text.extend(shard.pg_hba.iter().filter_map(line));
    Some(text)
}

/// A rule as PostgreSQL reads it. An invalid address, with which the server would not start, admits nobody.
fn line(rule: &HbaRule) -> Option<String> {
    let type_ = match rule.type_ {
        HbaType::Local => "local",
        HbaType::Host => "host",
        HbaType::HostSsl => "hostssl",
        HbaType::HostNoSsl => "hostnossl",
    };
    let rejects = rule.method == HbaMethod::Reject;
    let address = match rule.address.as_deref().map(Range::parse) {
        _ if rule.type_ == HbaType::Local => String::new(),
        Some(Ok(range)) => range.to_string(),
        Some(Err(_)) if !rejects => return None,
        _ => "all".to_owned(),
    };
    let (databases, roles) = (list(&rule.databases, "all,replication"), list(&rule.roles, "all"));
    let method = if rejects { "reject" } else { "scram-sha-256" };
    Some(format!("{type_} {databases} {roles} {address} {method}\n"))
}

/// Names in quotes, so that none is taken for a keyword, a group or a file.
fn list(names: &[String], default: &str) -> String {
    let quoted = |name: &String| format!("\"{}\"", name.replace(['"', '/', '\n', '\r', '\0'], "?"));
    if names.is_empty() { default.to_owned() } else { names.iter().map(quoted).collect::<Vec<_>>().join(",") }
}
