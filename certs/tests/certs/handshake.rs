//! Certificates of an authority, and their replacement, from the perspective of TLS clients.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use multigres_certs::{
    AUTHORITY_LIFETIME, Authority, BACKDATE, Credentials, Error, LEAF_LIFETIME, Resolver, ServerName,
    server_config,
};
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::{CertificateError, ClientConfig, ClientConnection, RootCertStore, ServerConnection};
use rustls_pki_types::{CertificateDer, UnixTime};

const HOUR: Duration = Duration::from_hours(1);

fn names() -> [ServerName<'static>; 2] {
    ["operator.multigres.svc", "127.0.0.1"].map(|name| ServerName::try_from(name).unwrap())
}

fn trusting(authorities: &[&Authority]) -> Arc<RootCertStore> {
    let mut roots = RootCertStore::empty();
    for authority in authorities {
        roots.add(certificate(authority.credentials())).unwrap();
    }
    Arc::new(roots)
}

fn certificate(credentials: &Credentials) -> CertificateDer<'static> {
    credentials.certificates()[0].clone()
}

/// The verdict of a client that trusts `authority` and connects to `name` at `now`.
fn verify(
    leaf: &Credentials,
    authority: &Authority,
    name: &str,
    now: SystemTime,
) -> Result<(), rustls::Error> {
    let provider = Arc::new(multigres_certs::crypto_provider());
    let verifier =
        WebPkiServerVerifier::builder_with_provider(trusting(&[authority]), provider).build().unwrap();
    let name = ServerName::try_from(name).unwrap();
    let now = UnixTime::since_unix_epoch(now.duration_since(SystemTime::UNIX_EPOCH).unwrap());
    verifier.verify_server_cert(&certificate(leaf), &[], &name, &[], now).map(drop)
}

fn invalid(result: Result<(), rustls::Error>) -> CertificateError {
    match result {
        Err(rustls::Error::InvalidCertificate(error)) => error,
        other => panic!("expected an invalid certificate, got {other:?}"),
    }
}

/// Runs a handshake in memory. Returns the negotiated protocol and the certificate of the server.
fn connect(
    resolver: &Arc<Resolver>,
    roots: Arc<RootCertStore>,
    alpn: &[&[u8]],
) -> Result<(Vec<u8>, CertificateDer<'static>), rustls::Error> {
    let mut client = ClientConfig::builder_with_provider(Arc::new(multigres_certs::crypto_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    client.alpn_protocols = alpn.iter().map(|protocol| protocol.to_vec()).collect();
    let mut client = ClientConnection::new(Arc::new(client), names()[0].clone())?;
    let mut server = ServerConnection::new(Arc::new(server_config(Arc::clone(resolver)).unwrap()))?;
    while client.is_handshaking() || server.is_handshaking() {
        let mut flight = Vec::new();
        client.write_tls(&mut flight).unwrap();
        server.read_tls(&mut flight.as_slice()).unwrap();
        server.process_new_packets()?;
        let mut flight = Vec::new();
        server.write_tls(&mut flight).unwrap();
        client.read_tls(&mut flight.as_slice()).unwrap();
        client.process_new_packets()?;
    }
    let protocol = client.alpn_protocol().unwrap_or_default().to_vec();
    Ok((protocol, client.peer_certificates().unwrap()[0].clone().into_owned()))
}

#[test]
fn a_certificate_is_valid_for_each_of_its_names() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let leaf = authority.issue(&names(), now, LEAF_LIFETIME).unwrap();
    for name in ["operator.multigres.svc", "127.0.0.1"] {
        verify(&leaf, &authority, name, now).unwrap();
    }
    assert!(matches!(
        invalid(verify(&leaf, &authority, "elsewhere.svc", now)),
        CertificateError::NotValidForNameContext { .. }
    ));
    let stranger = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    verify(&leaf, &stranger, "127.0.0.1", now).unwrap_err();
}

#[test]
fn certificates_are_backdated_and_expire() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let leaf = authority.issue(&names(), now, LEAF_LIFETIME).unwrap();
    for (at, valid) in [
        (now - BACKDATE - HOUR, false),
        (now - BACKDATE + HOUR / 2, true),
        (now + LEAF_LIFETIME - HOUR, true),
        (now + LEAF_LIFETIME + HOUR, false),
    ] {
        assert_eq!(verify(&leaf, &authority, "127.0.0.1", at).is_ok(), valid, "at {at:?}");
    }
}

#[test]
fn a_certificate_expires_no_later_than_its_authority() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let leaf = authority.issue(&names(), now + AUTHORITY_LIFETIME - HOUR, LEAF_LIFETIME).unwrap();
    assert_eq!(leaf.not_after(), authority.credentials().not_after());
    assert!(authority.issue(&names(), now, LEAF_LIFETIME).unwrap().not_after() < leaf.not_after());
}

#[test]
fn an_authority_is_rejected_as_a_server_certificate() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let error = invalid(verify(authority.credentials(), &authority, "127.0.0.1", now));
    assert!(format!("{error:?}").contains("CaUsedAsEndEntity"), "{error:?}");
}

#[test]
fn a_server_certificate_is_rejected_as_an_authority() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let leaf = authority.issue(&names(), now, LEAF_LIFETIME).unwrap();
    assert!(matches!(Authority::from_credentials(leaf), Err(Error::NotAnAuthority)));
}

#[test]
fn a_restored_authority_issues_valid_certificates() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let (certificate, key) = (authority.credentials().certificate_pem(), authority.credentials().key_pem());
    let restored = Authority::from_credentials(Credentials::from_pem(certificate, key).unwrap()).unwrap();
    let leaf = restored.issue(&names(), now, LEAF_LIFETIME).unwrap();
    verify(&leaf, &authority, "127.0.0.1", now).unwrap();
}

#[test]
fn a_certificate_needs_a_name() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    assert!(matches!(authority.issue(&[], now, LEAF_LIFETIME), Err(Error::NoNames)));
}

#[test]
fn a_key_that_does_not_match_the_certificate_is_refused() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let [one, other] = [(); 2].map(|()| authority.issue(&names(), now, LEAF_LIFETIME).unwrap());
    let mixed = Credentials::from_pem(one.certificate_pem(), other.key_pem());
    assert!(matches!(mixed, Err(Error::Tls(rustls::Error::InconsistentKeys(_)))));
    assert!(matches!(Credentials::from_pem("", one.key_pem()), Err(Error::NoCertificate)));
    assert!(matches!(Credentials::from_pem(one.certificate_pem(), "no key"), Err(Error::Pem(_))));
}

#[test]
fn a_key_is_never_printed() {
    let authority = Authority::generate(SystemTime::now(), AUTHORITY_LIFETIME).unwrap();
    assert!(!format!("{authority:?}").contains("PRIVATE"));
}

#[test]
fn the_server_negotiates_http_2_and_http_1() {
    let now = SystemTime::now();
    let authority = Authority::generate(now, AUTHORITY_LIFETIME).unwrap();
    let resolver = Arc::new(Resolver::default());
    resolver.present(&authority.issue(&names(), now, LEAF_LIFETIME).unwrap());
    let agreed = |alpn: &[&[u8]]| connect(&resolver, trusting(&[&authority]), alpn).unwrap().0;
    assert_eq!(agreed(&[b"http/1.1"]), b"http/1.1");
    assert_eq!(agreed(&[b"http/1.1", b"h2"]), b"h2");
}

#[test]
fn a_server_without_a_certificate_refuses_connections() {
    let authority = Authority::generate(SystemTime::now(), AUTHORITY_LIFETIME).unwrap();
    connect(&Arc::new(Resolver::default()), trusting(&[&authority]), &[]).unwrap_err();
}

/// While an authority is replaced, every connection succeeds: clients first trust both authorities, and then the
/// server changes its certificate.
#[test]
fn new_connections_use_the_renewed_certificate() {
    let now = SystemTime::now();
    let [old, new] = [(); 2].map(|()| Authority::generate(now, AUTHORITY_LIFETIME).unwrap());
    let [old_leaf, new_leaf] =
        [&old, &new].map(|authority| authority.issue(&names(), now, LEAF_LIFETIME).unwrap());
    let resolver = Arc::new(Resolver::default());
    let both = trusting(&[&old, &new]);

    resolver.present(&old_leaf);
    assert_eq!(connect(&resolver, Arc::clone(&both), &[]).unwrap().1, certificate(&old_leaf));
    resolver.present(&new_leaf);
    assert_eq!(connect(&resolver, both, &[]).unwrap().1, certificate(&new_leaf));
    connect(&resolver, trusting(&[&old]), &[]).unwrap_err();
}
