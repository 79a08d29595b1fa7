//! Names of all objects that are created for a cluster.
//!
//! A released name must never change, because the operator would create a second object. The golden tests below
//! ensure this. To find an object, use its labels, not its name.

mod shard;

use std::array;

use sha2::{Digest, Sha256};

pub use shard::*;

/// Maximum length of the result of [`base`]. With `-pg`, the name of a StatefulSet has at most 52 characters, and
/// with `-pg-headless` that of a Service at most 63.
const MAX_BASE: usize = 49;
/// Longest DNS label.
const MAX_LABEL: usize = 63;
/// Length of the hash that is added if the parts are not a valid DNS label.
const HASH: usize = 8;

/// Names of the objects of a managed etcd.
#[derive(Clone, Debug)]
pub struct Etcd(String);

impl Etcd {
    /// The global etcd, or that of a cell.
    pub fn of(cluster: &str, cell: Option<&str>) -> Self {
        Self(cell.map_or_else(|| etcd(cluster), |cell| base(&[cluster, "etcd", cell])))
    }

    /// Name of the TopoServer and its StatefulSet.
    pub fn name(&self) -> &str {
        &self.0
    }

    /// Name of the Service for connections between the members.
    pub fn peer(&self) -> String {
        [&self.0, "-peer"].concat()
    }

    /// Name of the Service for clients.
    pub fn client(&self) -> String {
        [&self.0, "-client"].concat()
    }

    /// Name of the ConfigMap with the settings that the members read at startup.
    pub fn settings(&self) -> String {
        [&self.0, "-settings"].concat()
    }
}

/// Name of the global TopoServer and its StatefulSet.
pub fn etcd(cluster: &str) -> String {
    [cluster, "-etcd"].concat()
}

/// Name of the Service for connections between the members of etcd.
pub fn etcd_peer(cluster: &str) -> String {
    Etcd::of(cluster, None).peer()
}

/// Name of the Service for etcd's clients.
pub fn etcd_client(cluster: &str) -> String {
    Etcd::of(cluster, None).client()
}

/// Name of the MultiAdmin and its Service.
pub fn admin(cluster: &str) -> String {
    [cluster, "-admin"].concat()
}

/// Name of the MultiAdmin's Deployment.
pub fn multiadmin(cluster: &str) -> String {
    [cluster, "-multiadmin"].concat()
}

/// Name of the Secret with the certificate that the components of a cluster present to each other.
pub fn internal_tls(cluster: &str) -> String {
    [cluster, "-internal-tls"].concat()
}

/// Name of the Secret with the authority that signs the certificate in [`internal_tls`]. No pod mounts it.
pub fn internal_tls_authority(cluster: &str) -> String {
    [cluster, "-internal-tls-authority"].concat()
}

/// The server name in the certificate in [`internal_tls`], which components verify. The name does not exist in DNS,
/// because components connect to registered addresses that a certificate cannot contain.
pub fn internal_server(cluster: &str, namespace: &str) -> String {
    ["multigres.", cluster, ".", namespace, ".svc"].concat()
}

/// Name of the MultiOrch.
pub fn orch(cluster: &str) -> String {
    [cluster, "-orch"].concat()
}

/// Name of the orchestrators' StatefulSet in a cell.
pub fn multiorch(cluster: &str, cell: &str) -> String {
    base(&[cluster, "multiorch", cell])
}

/// Name of a MultiCell.
pub fn cell(cluster: &str, cell: &str) -> String {
    base(&[cluster, cell])
}

/// Name of a gateway's Deployment and Service.
pub fn multigateway(cluster: &str, cell: &str) -> String {
    base(&[cluster, "multigateway", cell])
}

/// Name of the Secret with a database's password.
pub fn password(cluster: &str, database: &str) -> String {
    base(&[cluster, database]) + "-password"
}

/// Name of the Secret with the connection settings of a database.
pub fn connection(cluster: &str, database: &str) -> String {
    base(&[cluster, database]) + "-connection"
}

/// Name of the Secret with the connection settings of a role.
pub fn role_connection(cluster: &str, database: &str, role: &str) -> String {
    base(&[cluster, database, role]) + "-connection"
}

/// Name of the Secret that keeps the generated passwords of a database's roles for as long as its data.
pub fn role_passwords(cluster: &str, database: &str) -> String {
    base(&[cluster, database]) + "-passwords"
}

/// Name of the ConfigMap with the shard map of a database.
pub fn shard_map(cluster: &str, database: &str) -> String {
    base(&[cluster, database]) + "-shards"
}

/// Name of the MultigresBackup that a schedule creates for a minute, which is written in UTC as `yyyymmddhhmm`.
pub fn scheduled_backup(cluster: &str, database: &str, schedule: &str, minute: &str) -> String {
    [&base(&[cluster, database, schedule]), "-", minute].concat()
}

/// ID of a shard's backup job in Multigres, for the MultigresBackup with this uid.
pub fn backup_job(uid: &str, table_group: &str, shard: &str) -> String {
    hash(&[uid, table_group, shard]).into_iter().collect()
}

/// The topology root of readers and their gateways, below that of their shard. Orchestrators do not look there.
pub fn readers_root(root: &str) -> String {
    format!("{root}/_readers")
}

/// Ending of the cells in that root which only have readers. No other cell has capital letters.
pub const READERS: &str = "-RO";

/// The cell in which the readers of a cell register.
pub fn readers_cell(cell: &str) -> String {
    format!("{cell}{READERS}")
}

/// Name of an instance's pod, and of the Service whose address stays the same when the pod is replaced.
pub fn instance(stateful_set: &str, ordinal: i32) -> String {
    [stateful_set, "-", &ordinal.to_string()].concat()
}

/// Joins the parts with dashes. If the result is not a DNS label of at most [`MAX_BASE`] characters, it is changed to
/// lowercase, cleaned, shortened, and gets a hash of the original parts.
pub fn base(parts: &[&str]) -> String {
    // Leave room for suffixes.
    let mut joined = String::with_capacity(MAX_LABEL);
    for (index, part) in parts.iter().enumerate() {
        joined.push_str(if index > 0 { "-" } else { "" });
        joined.push_str(part);
    }
    if joined.len() <= MAX_BASE && is_dns_label(&joined) {
        return joined;
    }
    if !joined.is_ascii() {
        joined =
            joined.chars().flat_map(char::to_lowercase).map(|c| if c.is_ascii() { c } else { '-' }).collect();
    }
    let sanitize = |c: u8| if c.is_ascii_alphanumeric() { char::from(c.to_ascii_lowercase()) } else { '-' };
    let mut name = String::with_capacity(MAX_LABEL);
    name.extend(joined.bytes().take(MAX_BASE - HASH - 1).map(sanitize));
    name.truncate(name.trim_end_matches('-').len());
    name.push('-');
    name.extend(hash(parts));
    name
}

/// True for an RFC 1123 label.
pub fn is_dns_label(text: &str) -> bool {
    let alphanumeric = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit();
    let bytes = text.as_bytes();
    (1..=MAX_LABEL).contains(&bytes.len())
        && bytes.iter().all(|c| alphanumeric(*c) || *c == b'-')
        && bytes.first().is_some_and(|c| alphanumeric(*c))
        && bytes.last().is_some_and(|c| alphanumeric(*c))
}

/// Eight base32 characters of SHA-256 over the length-prefixed parts.
fn hash(parts: &[&str]) -> [char; HASH] {
    const ALPHABET: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
    let mut digest = Sha256::new();
    for part in parts {
        digest.update((part.len() as u64).to_be_bytes());
        digest.update(part);
    }
    let bits = digest.finalize()[..5].iter().fold(0_u64, |bits, byte| bits << 8 | u64::from(*byte));
    array::from_fn(|i| char::from(ALPHABET[(bits >> (5 * (HASH - 1 - i)) & 31) as usize]))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE: Shard<'_> = Shard {
        cluster: "example-multigres-cluster",
        database: "users_db",
        table_group: "default",
        shard: "0-inf",
        version: 1,
    };
    const SECOND: Shard<'_> = Shard { cluster: "c", database: "app", version: 2, ..SAMPLE };

    #[test]
    fn names_never_change() {
        for (name, golden) in [
            (etcd("c"), "c-etcd"),
            (etcd_peer("c"), "c-etcd-peer"),
            (etcd_client("c"), "c-etcd-client"),
            (Etcd::of("c", None).settings(), "c-etcd-settings"),
            (Etcd::of("c", Some("us-east-1")).client(), "c-etcd-us-east-1-client"),
            (admin("c"), "c-admin"),
            (multiadmin("c"), "c-multiadmin"),
            (internal_tls("c"), "c-internal-tls"),
            (internal_tls_authority("c"), "c-internal-tls-authority"),
            (internal_server("c", "ns"), "multigres.c.ns.svc"),
            (orch("c"), "c-orch"),
            (multiorch("c", "us-east-1"), "c-multiorch-us-east-1"),
            (cell("c", "us-east-1"), "c-us-east-1"),
            (multigateway("c", "us-east-1"), "c-multigateway-us-east-1"),
            (password("c", "orders"), "c-orders-password"),
            (password("c", "users_db"), "c-users-db-rw3tg4lc-password"),
            (connection("c", "users_db"), "c-users-db-rw3tg4lc-connection"),
            (role_connection("c", "orders", "app"), "c-orders-app-connection"),
            (scheduled_backup("c", "orders", "daily", "202611300200"), "c-orders-daily-202611300200"),
            (
                scheduled_backup("c", "users_db", "daily", "202611300200"),
                "c-users-db-daily-7berwfy3-202611300200",
            ),
            (backup_job("8a3f", "default", "0-inf"), "lpcbtk4a"),
            (SAMPLE.name(), "example-multigres-cluster-users-db-defau-xpli4j72"),
            (SAMPLE.pool("us-east-1-primary"), "example-multigres-cluster-users-db-defau-4iytxity-pg"),
            (
                SAMPLE.pool_headless("us-east-1-primary"),
                "example-multigres-cluster-users-db-defau-4iytxity-pg-headless",
            ),
            (SAMPLE.pg_hba(), "example-multigres-cluster-users-db-defau-xpli4j72-pg-hba"),
            (SAMPLE.backup(), "example-multigres-cluster-users-db-defau-xpli4j72-backup"),
            (backup_claim("c-backup", 0), "c-backup"),
            (backup_claim("c-backup", 12), "c-backup.12"),
            (SAMPLE.pgbackrest(), "example-multigres-cluster-users-db-defau-xpli4j72-pgbackrest"),
            (SAMPLE.monitor(), "example-multigres-cluster-users-db-defau-xpli4j72-monitor"),
            (SAMPLE.restore(), "example-multigres-cluster-users-db-defau-xpli4j72-restore"),
            (SAMPLE.import(), "example-multigres-cluster-users-db-defau-xpli4j72-import"),
            (SAMPLE.drill(), "example-multigres-cluster-users-db-defau-xpli4j72-drill"),
            (SAMPLE.rehearsal(), "example-multigres-cluster-users-db-defau-xpli4j72-rehearsal"),
            (SAMPLE.pooler_service_id("us-east-1-primary"), "ke5e55qe"),
            (SECOND.pool("a"), "c-app-v2-default-0-inf-a-pg"),
            (SECOND.backup(), "c-app-v2-default-0-inf-backup"),
            (SECOND.multiorch("a"), "c-multiorch-app-v2-a"),
            (SECOND.label(), "0-inf.v2"),
            (SECOND.primary(), "c-app-default-0-inf-primary"),
            (SECOND.server_tls(), "c-app-default-0-inf-server-tls"),
            (SECOND.role_connection("web"), "c-app-web-connection"),
        ] {
            assert_eq!(name, golden);
        }
    }

    #[test]
    fn a_backup_claim_is_known_by_its_base_and_its_number() {
        for (name, number, is_backup) in [
            ("c-backup", Some(0), true),
            ("c-backup.2", Some(2), true),
            ("c-backup-backup", None, true),
            ("c-new-backup.1", None, true),
            ("c-backup.0", None, false),
            ("c-backup.02", None, false),
            ("c-backup.old", None, false),
            ("c-backup-pg-1", None, false),
        ] {
            assert_eq!(
                (backup_claim_number("c-backup", name), is_backup_claim(name)),
                (number, is_backup),
                "{name}"
            );
        }
    }

    #[test]
    fn different_parts_give_different_names() {
        assert_ne!(base(&["a_b", "c"]), base(&["a", "b_c"]));
        assert_ne!(base(&["c", "US"]), base(&["c", "us"]));
    }

    proptest::proptest! {
        #[test]
        fn every_base_name_is_a_short_dns_label(parts in proptest::collection::vec("[a-z][-a-zA-Z0-9_]{0,40}", 1..5)) {
            let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
            let name = base(&parts);
            proptest::prop_assert!(is_dns_label(&name) && name.len() <= MAX_BASE, "{}", name);
        }
    }
}
