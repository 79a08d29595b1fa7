//! Connections to PostgreSQL.

use std::io::{Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Error, Result};
use bytes::BytesMut;
use multigres_agent::POOLER;
use postgres_protocol::message::backend::Message;
use postgres_protocol::message::frontend::startup_message;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use tokio::runtime::{Builder, Runtime};
use tokio_postgres::error::{DbError, SqlState};
use tokio_postgres::fallible_iterator::FallibleIterator;
use tokio_postgres::{Client, Config, SimpleQueryMessage};
use tokio_postgres_rustls::MakeRustlsConnect;

use crate::paths::{PORT, SOCKETS};

/// An error of the server.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.message())]
pub struct Refusal(pub DbError);

/// The server's error, if it is the cause.
pub fn refusal(error: &Error) -> Option<&DbError> {
    error.downcast_ref::<Refusal>().map(|refusal| &refusal.0)
}

pub fn is_wrong_password(error: &Error) -> bool {
    refusal(error).is_some_and(|error| *error.code() == SqlState::INVALID_PASSWORD)
}

/// A login at a host, or at the socket in a directory.
pub fn login(host: &str, user: &str, database: &str) -> Config {
    Config::new()
        .host(host)
        .port(PORT)
        .user(user)
        .dbname(database)
        .application_name("multigres-agent")
        .clone()
}

/// A login at the server of this pod.
pub fn local(user: &str, database: &str) -> Config {
    login(&SOCKETS.to_string_lossy(), user, database)
}

pub struct Session {
    client: Client,
    runtime: Runtime,
    /// The time that each statement gets.
    limit: Option<Duration>,
}

#[expect(deprecated, reason = "ring needs no C library, so the program is static")]
fn provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// TLS that accepts [any certificate](AnyCertificate).
pub fn tls() -> Result<ClientConfig> {
    let builder =
        ClientConfig::builder_with_provider(Arc::new(provider())).with_safe_default_protocol_versions()?;
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyCertificate)).with_no_client_auth())
}

impl Session {
    /// A session with the role of the pooler, which needs no password and is never kept out.
    pub fn of_pooler(limit: Option<Duration>) -> Result<Self> {
        Self::open(&local(POOLER, "postgres"), limit)
    }

    pub fn open(login: &Config, limit: Option<Duration>) -> Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (client, connection) = finish(&runtime, limit, login.connect(MakeRustlsConnect::new(tls()?)))?;
        runtime.spawn(connection);
        Ok(Self { client, runtime, limit })
    }

    /// Runs statements in one transaction. Returns the rows of all, in which a null is an empty text.
    pub fn rows(&self, statements: &str) -> Result<Vec<Vec<String>>> {
        let messages = finish(&self.runtime, self.limit, self.client.simple_query(statements))?;
        let values = |message: SimpleQueryMessage| {
            let SimpleQueryMessage::Row(row) = message else { return None };
            Some((0..row.len()).map(|at| row.get(at).unwrap_or_default().to_owned()).collect())
        };
        Ok(messages.into_iter().filter_map(values).collect())
    }

    /// The first column of these rows.
    pub fn column(&self, statements: &str) -> Result<Vec<String>> {
        Ok(self.rows(statements)?.into_iter().filter_map(|row| row.into_iter().next()).collect())
    }

    /// The first value of the last row.
    pub fn value(&self, statements: &str) -> Result<String> {
        self.column(statements)?.pop().context("the server has returned no row")
    }

    pub fn run(&self, statements: &str) -> Result<()> {
        self.rows(statements).map(drop)
    }
}

fn finish<T>(
    runtime: &Runtime,
    limit: Option<Duration>,
    work: impl Future<Output = Result<T, tokio_postgres::Error>>,
) -> Result<T> {
    let result = runtime.block_on(async { tokio::time::timeout(limit.unwrap_or(Duration::MAX), work).await });
    let result = result.ok().context("PostgreSQL has not answered in time")?;
    result.map_err(|error| error.as_db_error().cloned().map_or_else(|| error.into(), |it| Refusal(it).into()))
}

/// Like libpq by default, a session uses TLS if the server offers it, and does not verify the certificate. A user's one need
/// not have the names of the instances. The password itself never reaches a server that asks for SCRAM.
#[derive(Debug)]
struct AnyCertificate;

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}

/// The answer of a server to a new connection. The numbers are the exit codes of `pg_isready`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    Accepts = 0,
    /// It starts, recovers or shuts down.
    Rejects = 1,
    Silent = 2,
}

/// Opens a connection to a host, or to the socket in a directory. No rule trusts the user, so the server only asks for a
/// password, and begins no session.
pub fn ping(host: &Path, port: u16, limit: Duration) -> Answer {
    let (answers, answer) = std::sync::mpsc::channel();
    let host = host.to_owned();
    // A server that hangs lets its queue of connections fill up, and then a socket has no time limit.
    std::thread::spawn(move || answers.send(connect(&host, port, limit)));
    answer.recv_timeout(limit).ok().and_then(Result::ok).unwrap_or(Answer::Silent)
}

fn connect(host: &Path, port: u16, limit: Duration) -> Result<Answer> {
    if host.is_absolute() {
        let stream = UnixStream::connect(host.join(format!(".s.PGSQL.{port}")))?;
        stream.set_read_timeout(Some(limit))?;
        return greet(stream);
    }
    let mut addresses = (&*host.to_string_lossy(), port).to_socket_addrs()?;
    let stream = addresses
        .find_map(|address| TcpStream::connect_timeout(&address, limit).ok())
        .context("no server")?;
    stream.set_read_timeout(Some(limit))?;
    greet(stream)
}

fn greet(mut stream: impl Read + Write) -> Result<Answer> {
    let (mut buffer, mut piece) = (BytesMut::new(), [0; 8192]);
    startup_message([("user", "pg_isready"), ("database", "postgres")], &mut buffer)?;
    stream.write_all(&buffer.split())?;
    let length = stream.read(&mut piece)?;
    buffer.extend(&piece[..length]);
    Ok(match Message::parse(&mut buffer)? {
        Some(Message::ErrorResponse(error)) => {
            match error
                .fields()
                .find(|field| Ok(field.type_() == b'C'))?
                .as_ref()
                .map(postgres_protocol::message::backend::ErrorField::value_bytes)
            {
                Some(b"57P03") => Answer::Rejects,
                Some(_) => Answer::Accepts,
                None => Answer::Silent,
            }
        }
        Some(_) => Answer::Accepts,
        None => Answer::Silent,
    })
}
