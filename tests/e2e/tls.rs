//! TLS connections of clients that verify the certificate of a gateway.

use std::sync::Arc;

use anyhow::ensure;
use bytes::BytesMut;
use postgres_protocol::message::frontend;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// Accepts only certificates of one authority that contain one name, as clients with `sslmode=verify-full` do.
#[derive(Clone)]
pub struct Verifier {
    connector: TlsConnector,
    name: ServerName<'static>,
}

impl Verifier {
    /// Trusts an authority whose certificate is in PEM format.
    pub fn new(authority: &str, name: &str) -> anyhow::Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(authority.as_bytes())?)?;
        let config = ClientConfig::builder_with_provider(Arc::new(multigres_certs::crypto_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let name = ServerName::try_from(name.to_owned())?;
        Ok(Self { connector: TlsConnector::from(Arc::new(config)), name })
    }

    /// Connects to a port on the loopback interface that leads to a gateway.
    pub async fn connect(&self, port: u16) -> anyhow::Result<TlsStream<TcpStream>> {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
        let mut request = BytesMut::new();
        frontend::ssl_request(&mut request);
        stream.write_all(&request).await?;
        ensure!(stream.read_u8().await? == b'S', "the gateway does not support TLS");
        Ok(self.connector.connect(self.name.clone(), stream).await?)
    }
}
