//! The files of a pod. Those on the data volume are stored data: each that a release has written keeps its meaning.

use std::path::PathBuf;
use std::sync::LazyLock;

/// The port of PostgreSQL.
pub const PORT: u16 = 5432;

/// Tests lay out a container in the directory that this variable names.
const ROOT: &str = "MULTIGRES_AGENT_ROOT";

/// A path of the container.
pub fn at(path: &str) -> PathBuf {
    let mut whole = std::env::var_os(ROOT).unwrap_or_default();
    whole.push(path);
    whole.into()
}

/// The address of the container. A name may have two, and a refused connection to the second would hide a wrong password.
/// A container that is a directory has no network of its own, and so only the socket.
pub fn localhost() -> String {
    std::env::var_os(ROOT).map_or_else(|| "127.0.0.1".to_owned(), |_| SOCKETS.display().to_string())
}

macro_rules! paths {
    ($($(#[$comment:meta])* $name:ident = $path:expr;)*) => {
        $($(#[$comment])* pub static $name: LazyLock<PathBuf> = LazyLock::new(|| at($path));)*
    };
}

// The data volume, and the files of pgctld and the pooler.
paths! {
    VOLUME = "/data";
    SOCKETS = "/data/pg_sockets";
    BACKUP_SETTINGS = "/data/pgbackrest/pgbackrest.conf";
    PASSWORDS = "/data/pgbackrest/pgbackrest.pgpass";
    /// The instance is a member of the cohort: it has promised to ignore older terms.
    PROMISE = "/data/consensus_term.json";
    /// The data is only for the first backup. The pooler removes it.
    BOOTSTRAPPING = "/data/.multigres-bootstrap-in-progress";
    /// The pod is ready only while this socket has its name.
    PGCTLD_SOCKET = "/data/pgctld.sock";
}

// The data, and so the backups.
paths! {
    DATA = "/data/pg_data";
    WAL = "/data/pg_data/pg_wal";
    ARCHIVE_STATUS = "/data/pg_data/pg_wal/archive_status";
    SLOTS = "/data/pg_data/pg_replslot";
    CONTROL = "/data/pg_data/global/pg_control";
    POSTMASTER = "/data/pg_data/postmaster.pid";
    STANDBY_SIGNAL = "/data/pg_data/standby.signal";
    RECOVERY_SIGNAL = "/data/pg_data/recovery.signal";
    BACKUP_LABEL = "/data/pg_data/backup_label";
    DATA_SETTINGS = "/data/pg_data/postgresql.conf";
    STORED_SETTINGS = "/data/pg_data/postgresql.auto.conf";
    /// The data is complete.
    INITIALIZED = "/data/pg_data/multigres/MULTIGRES_INITIALIZED";
    /// The data has served as a single instance. The file has the id of its pooler, and is empty during its promotion.
    SINGLE = "/data/pg_data/multigres/single";
    /// The role of the poolers exists.
    HAS_POOLER_ROLE = "/data/pg_data/has_pooler_role";
    /// The digest of the `restoreFrom` that has made the data.
    MADE_BY = "/data/pg_data/restore_request";
    TABLESPACES = "/data/pg_data/pg_tblspc";
}

// The agent's markers beside the data.
paths! {
    /// The bucket has passed its trial. After a move, the file has the new place.
    BUCKET_CHECKED = "/data/bucket-checked";
    /// A copy of a backup is unfinished.
    COPYING = "/data/copy-data";
    /// The instance may try the first backup of its shard again.
    OF_NEW_SHARD = "/data/of-a-new-shard";
    /// An attempt to start has waited for a backup.
    AWAITED_BACKUP = "/data/awaited-a-backup";
    /// An attempt to start has waited for another instance.
    AWAITED_PEERS = "/data/awaited-peers";
    /// The instance votes only with WAL from after the time of this file.
    COPIED = "/data/copied";
    /// Clients stay out, because another cluster takes the bucket over. The file names the segment with their last commit.
    TAKEN_OVER = "/data/taken-over";
    /// Clients stay out, because the image sorts text in another order than the indexes.
    OTHER_ORDER = "/data/other-order";
    /// The version of the C library in the last pod.
    LAST_LIBC = "/data/libc";
    /// The primary rebuilds its indexes. The file has the error of the last attempt. The operator reads it too.
    REBUILDING = "/data/rebuilding";
    /// The data is partly rewound, and must not start.
    PARTLY_REWOUND = "/data/pg_data.rewind";
    /// No rewind has worked, so a backup may replace the data.
    UNREWINDABLE = "/data/unrewindable";
    /// The output of the last rewind.
    REWIND_LOG = "/data/rewind.log";
    /// The WAL that rewinds have discarded, and a notice for the operator.
    DISCARDED_WAL = "/data/rewound";
    /// The last synchronous standbys.
    SYNCHRONOUS = "/data/synchronous.conf";
    /// The rules for logins that the server reads.
    RULES = "/data/pg_hba.conf";
    /// The rules that follow once a standby has caught up.
    OPEN_RULES = "/data/pg_hba.conf.open";
    /// It is locked while the server of a single instance runs.
    SINGLE_LOCK = "/data/single.lock";
    /// The data may have copies of logical slots.
    SLOT_COPIES = "/data/slot-copies";
    /// Its time is that of the repository's last failure.
    ARCHIVE_TIMEOUT = "/data/archive-timeout";
    /// The seconds that a slow repository gets.
    ARCHIVE_PATIENCE = "/data/archive-patience";
    /// The requests of this server for WAL that it has itself.
    OWN_SEGMENTS = "/data/own-segments";
    /// The next segments of one server.
    PREFETCHED = "/data/prefetched";
    /// The log of PostgreSQL.
    LOG = "/data/postgresql.log";
}

// The memory of the pod.
paths! {
    OWN_SETTINGS = "/run/settings";
    /// The pod's copy of the parameters, which only a reload changes.
    PARAMETERS = "/run/settings/postgresql.conf";
    /// Its copy of the user's rules.
    OWN_RULES = "/run/settings/pg_hba_own.conf";
    /// These copies may be newer than the ConfigMap.
    RELOADED = "/run/settings/reloaded";
    /// The file with which the server starts.
    MAIN_SETTINGS = "/run/settings/main.conf";
    /// The arguments of the last start. Its lock keeps the starts of the watchdog apart from others, and from rewinds.
    LAST_START = "/run/settings/last-start";
    /// pgctld has stopped the server since its last start.
    STOPPED = "/run/settings/stopped";
    /// The size of the log and the kills for memory when the last server started.
    AT_START = "/run/settings/at-start";
    /// The last end of a server that nobody has stopped. The operator reads it too.
    LAST_END = "/run/settings/last-end";
    /// The uptime at which the server last accepted a connection of the watchdog.
    ACCEPTED = "/run/settings/accepted";
    /// The server writes its log into this pipe.
    LOG_PIPE = "/run/settings/log-pipe";
}

// Mounts.
paths! {
    AGENT = multigres_agent::DIRECTORY;
    /// The ConfigMap of the shard.
    CONFIGURATION = "/etc/pgctld";
    HBA_TEMPLATE = "/etc/pgctld/pg_hba_template.conf";
    /// The programs of another image.
    BORROWED = "/multigres";
    BACKUPS = "/backups";
    PASSWORD = "/var/run/secrets/multigres/password";
    USERS_CERTIFICATE = "/etc/multigres/tls";
    ISSUED_CERTIFICATE = "/etc/multigres/issued-tls";
    BACKUP_CERTIFICATE = "/var/run/secrets/pgbackrest";
}
