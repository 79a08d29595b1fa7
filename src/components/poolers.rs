//! Poolers: their registrations, and the status that they report.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use multigres_crds::names;
use multigres_crds::v1alpha1::MultiShardSpec;
use multigres_planner::succession::{Position, lsn};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::proto::multigres::{
    ConsensusStatus, GetAuthCredentialsRequest, GetAuthCredentialsResponse, MultiPooler, PostgresAction,
    PostgresStatus, SetTermPrimaryRequest, SetTermPrimaryResponse, Status, StatusRequest, StatusResponse,
};
use super::registered::Pooler;
use super::{Error, Silence};
use crate::times::{BOUND, CONNECT};

/// Names of the method in v0.1.0 and in later versions.
const STATUS: [&str; 2] =
    ["/multipoolermanager.MultiPoolerManager/Status", "/multipoolermanager.MultipoolerManager/Status"];

/// A method for which a pooler must connect to its PostgreSQL.
const CREDENTIALS: [&str; 2] = [
    "/multipoolerservice.MultiPoolerService/GetAuthCredentials",
    "/multipoolerservice.MultipoolerService/GetAuthCredentials",
];
/// PostgreSQL's messages for some failures. A pooler passes on only the text, without the SQLSTATE.
const MESSAGES: [(&str, LoginFailure); 3] = [
    ("password authentication failed", LoginFailure::WrongPassword),
    ("No space left on device", LoginFailure::FullVolume),
    // These are the pooler's words, so they are the same in each language of the server.
    ("startup failed: ", LoginFailure::Refused),
];

/// Only v0.1.0 has this method.
pub(super) const SET_TERM_PRIMARY: &str = "/consensus.MultiPoolerConsensus/SetTermPrimary";
/// A method that no pooler has.
const UNKNOWN: &str = "/consensus.MultiPoolerConsensus/Unknown";
/// Time in which a pooler refuses a call that needs no work.
const REFUSAL: Duration = Duration::from_secs(1);

/// A known reason for which PostgreSQL opens no session for its pooler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginFailure {
    /// PostgreSQL refuses the password of the pooler.
    WrongPassword,
    /// The data volume is full. After a crash, the first session has to write files.
    FullVolume,
    /// PostgreSQL runs, and refuses the login for another reason, such as a recovery.
    Refused,
}

/// Asks a pooler for its status. Also returns true if it knows the method only by its later name.
pub async fn status(pooler: &Pooler) -> (Result<StatusResponse, Error>, bool) {
    let ask = async |method: &'static str| pooler.peer()?.call(method, StatusRequest {}, BOUND).await;
    let answer = ask(STATUS[0]).await;
    if !answer.as_ref().is_err_and(Error::is_unimplemented) {
        return (answer, false);
    }
    let answer = ask(STATUS[1]).await;
    let is_known = !answer.as_ref().is_err_and(|error| error.is_unimplemented() || error.is_unsent());
    (answer, is_known)
}

/// True if a pooler refuses an unknown method, but does not get as far as refusing an empty request. In between, it
/// only takes its main lock. So a slow PostgreSQL or a lost node does not look like this.
pub async fn is_locked_up(pooler: &Pooler) -> bool {
    refusal(pooler, UNKNOWN, REFUSAL).await.is_err_and(|error| error.is_unimplemented())
        && refusal(pooler, SET_TERM_PRIMARY, REFUSAL).await.is_err_and(|error| error.may_be_at_work())
}

/// None if a pooler answers, or if its pod refuses the connection. Neither costs any time.
pub async fn silence(pooler: &Pooler) -> Option<Silence> {
    if is_unreachable(pooler.address()?).await {
        return Some(Silence::Unreachable);
    }
    timeout(CONNECT, refusal(pooler, UNKNOWN, BOUND)).await.is_err().then_some(Silence::Frozen)
}

/// True if a pod neither accepts nor refuses a connection.
pub async fn is_unreachable(address: SocketAddr) -> bool {
    let answer = timeout(CONNECT, TcpStream::connect(address)).await;
    !answer.is_ok_and(|answer| answer.err().is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused))
}

/// Waits for long work of a pooler, unless that accepts no connection twice in a row. An open call would notice a lost node
/// only after more than a minute, in which no election could begin.
pub async fn unless_lost<T, E: ToString>(
    pooler: &Pooler,
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, String> {
    let lost = async {
        let mut failures = 0;
        while failures < 2 {
            tokio::time::sleep(REFUSAL).await;
            let is_lost = refusal(pooler, UNKNOWN, BOUND).await.is_err_and(|error| error.is_unsent());
            failures = if is_lost { failures + 1 } else { 0 };
        }
    };
    tokio::select! {
        result = work => result.map_err(|error| error.to_string()),
        () = lost => Err(format!("pod {} accepts no connection", pooler.pod())),
    }
}

/// Sends an empty request, which a pooler refuses.
async fn refusal(
    pooler: &Pooler,
    method: &'static str,
    bound: Duration,
) -> Result<SetTermPrimaryResponse, Error> {
    pooler.peer()?.call(method, SetTermPrimaryRequest::default(), bound).await
}

/// Determines why a pooler cannot log in to its PostgreSQL. None if it can, or if the reason is another one. The
/// status only omits values that could not be read, and does not contain the reason.
pub async fn login_failure(pooler: &Pooler) -> Option<LoginFailure> {
    let error = check_login(pooler).await.err()?;
    MESSAGES.into_iter().find(|(message, _)| error.why().contains(*message)).map(|(_, failure)| failure)
}

/// Makes a pooler connect to its PostgreSQL, as for the login of a client. The role does not exist, so the result is
/// an error even if this works.
pub async fn check_login(pooler: &Pooler) -> Result<(), Error> {
    let database = pooler.database().to_owned();
    let role = GetAuthCredentialsRequest { database, username: "multigres-operator".to_owned() };
    let GetAuthCredentialsResponse {} = pooler.peer()?.call_any(&CREDENTIALS, role, BOUND).await?;
    Ok(())
}

impl MultiPooler {
    /// The name of its pod, which is the first label of its host name.
    pub fn pod(&self) -> &str {
        self.hostname.split('.').next().unwrap_or_default()
    }

    /// The name of its database.
    pub fn database(&self) -> &str {
        self.shard_key.as_ref().map_or("", |shard| &shard.database)
    }

    /// True if it is registered in a cell of readers.
    pub fn is_reader(&self) -> bool {
        self.id.as_ref().is_some_and(|id| id.cell.ends_with(names::READERS))
    }

    /// True if the pooler belongs to this shard.
    pub fn is_of(&self, shard: &MultiShardSpec) -> bool {
        let shard = shard.in_multigres();
        self.shard_key.as_ref().is_some_and(|key| {
            key.database == shard.database && key.table_group == shard.table_group && key.shard == shard.shard
        })
    }
}

impl ConsensusStatus {
    /// The end of the instance's WAL.
    pub fn position(&self) -> Option<Position> {
        let position = self.current_position.as_ref()?;
        let number = position.rule.as_ref()?.rule_number?;
        Some(Position { rule: (number.coordinator_term, number.leader_subterm), lsn: lsn(&position.lsn)? })
    }
}

impl Status {
    /// True if PostgreSQL accepts connections, but the pooler cannot read anything from it.
    pub fn is_kept_out(&self) -> bool {
        self.postgres_ready
            && matches!(self.postgres_status(), PostgresStatus::Unknown | PostgresStatus::Starting)
    }

    /// True if it has data but does not run.
    pub fn is_stopped(&self) -> bool {
        self.has_data_directory && !self.postgres_running && !self.postgres_ready && !self.is_being_filled()
    }

    /// True if its data is being created or restored.
    pub fn is_being_filled(&self) -> bool {
        matches!(
            self.postgres_action(),
            PostgresAction::RestoringFromBackup | PostgresAction::CreatingFirstBackup
        )
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::routing::post;
    use tonic::Code;

    use super::super::testing::{refusal, serve};
    use super::*;

    #[tokio::test]
    async fn only_a_pooler_that_waits_for_its_lock_is_locked_up() {
        let hangs = || post(std::future::pending::<()>);
        let alive = || Router::new().fallback(async || refusal(Code::Unimplemented, ""));
        let refuses = post(async || refusal(Code::InvalidArgument, "leader is required"));
        for (what, pooler, expected) in [
            ("deadlocked", alive().route(SET_TERM_PRIMARY, hangs()), true),
            ("working", alive().route(SET_TERM_PRIMARY, refuses), false),
            ("of a later version", alive(), false),
            ("cut off", Router::new().fallback(hangs()), false),
        ] {
            assert_eq!(is_locked_up(&serve(pooler).await).await, expected, "{what}");
        }
    }

    #[tokio::test]
    async fn only_a_pooler_that_lets_calls_wait_is_silent() {
        let mut ended = serve(Router::new()).await;
        ended.port_map.insert("grpc".to_owned(), 1);
        for (what, pooler, expected) in [
            ("working", serve(Router::new().fallback(async || refusal(Code::Unimplemented, ""))).await, None),
            ("ended", ended, None),
            (
                "frozen",
                serve(Router::new().route(UNKNOWN, post(std::future::pending::<()>))).await,
                Some(Silence::Frozen),
            ),
        ] {
            assert_eq!(silence(&pooler).await, expected, "{what}");
        }
    }

    #[tokio::test]
    async fn a_later_version_is_recognized_by_the_name_of_its_service() {
        for (method, expected) in [(STATUS[0], false), (STATUS[1], true), (UNKNOWN, false)] {
            let pooler = Router::new().route(method, post(async || refusal(Code::Internal, "")));
            let pooler = serve(pooler.fallback(async || refusal(Code::Unimplemented, ""))).await;
            assert_eq!(status(&pooler).await.1, expected, "{method}");
        }
    }

    /// The response of v0.1.0.
    #[tokio::test]
    async fn the_reason_of_a_failed_login_is_recognized_in_the_error() {
        for (code, message, expected) in [
            (
                Code::Unavailable,
                "failed to get admin connection: failed to create admin connection: startup failed: SCRAM \
                 server-final failed: FATAL: password authentication failed for user \"postgres\"",
                Some(LoginFailure::WrongPassword),
            ),
            (
                Code::Unavailable,
                "failed to get admin connection: failed to create admin connection: startup failed: FATAL: could \
                 not write init file: No space left on device",
                Some(LoginFailure::FullVolume),
            ),
            (
                Code::Unavailable,
                "failed to get admin connection: FATAL: sorry, too many clients already",
                None,
            ),
            (
                Code::Unavailable,
                "failed to create admin connection: startup failed: FATAL: the database system is starting up",
                Some(LoginFailure::Refused),
            ),
            (Code::Unavailable, "failed to create admin connection: failed to connect to Unix socket", None),
            (Code::NotFound, "user \"multigres-operator\" not found", None),
            (Code::Unimplemented, "", None),
        ] {
            let answer = post(async move || refusal(code, message));
            let pooler = serve(Router::new().route(CREDENTIALS[0], answer)).await;
            assert_eq!(login_failure(&pooler).await, expected, "{message}");
        }
    }

    #[test]
    fn poolers_that_cannot_log_in_to_postgresql_are_recognized() {
        for (postgres_ready, status, expected) in [
            (true, PostgresStatus::Unknown, true),
            (true, PostgresStatus::Starting, true),
            (true, PostgresStatus::Standby, false),
            (true, PostgresStatus::Primary, false),
            (false, PostgresStatus::Unknown, false),
            (false, PostgresStatus::Starting, false),
        ] {
            let status = Status { postgres_ready, postgres_status: status.into(), ..Status::default() };
            assert_eq!(status.is_kept_out(), expected, "{status:?}");
        }
    }
}
