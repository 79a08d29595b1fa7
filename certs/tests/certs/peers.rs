//! Peers still accept each other after years of certificate renewals, although they notice renewals at different
//! times. The tests use virtual time.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use multigres_certs::{PeerSecrets, Peers, SecretData, ServerName, Timing};
use proptest::prelude::*;
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls::server::WebPkiClientVerifier;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, UnixTime};

const HOUR: Duration = Duration::from_hours(1);
const DAY: Duration = Duration::from_hours(24);
/// Longest time for which a peer may still use replaced files.
const LAG: Duration = Duration::from_mins(30);
const BEGINNING: u64 = 1_800_000_000;

fn peers() -> Peers {
    Peers {
        name: "pgbackrest",
        file: "pgbackrest",
        dns_names: vec!["*.databases.svc.cluster.local".to_owned()],
        timing: Timing::default(),
    }
}

fn certificates(files: &SecretData, key: &str) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(&files[key]).map(Result::unwrap).collect()
}

/// Fails if a peer with these files rejects the certificate of another peer, as a client or as a server.
fn accepts(files: &SecretData, other: &SecretData, now: SystemTime) -> Result<(), rustls::Error> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates(files, "ca.crt"));
    let (roots, provider) = (Arc::new(roots), Arc::new(multigres_certs::crypto_provider()));
    let leaf = &certificates(other, "pgbackrest.crt")[0];
    let now = UnixTime::since_unix_epoch(now.duration_since(SystemTime::UNIX_EPOCH).unwrap());
    let server =
        WebPkiServerVerifier::builder_with_provider(roots.clone(), provider.clone()).build().unwrap();
    let name = ServerName::try_from("a-0.databases.svc.cluster.local").unwrap();
    server.verify_server_cert(leaf, &[], &name, &[], now)?;
    let client = WebPkiClientVerifier::builder_with_provider(roots, provider).build().unwrap();
    client.verify_client_cert(leaf, &[], now).map(drop)
}

#[test]
fn certificates_are_renewed_only_when_due() {
    let (peers, now) = (peers(), SystemTime::UNIX_EPOCH + Duration::from_secs(BEGINNING));
    let first = peers.renew(&SecretData::new(), now).unwrap().unwrap();
    accepts(&first, &first, now).unwrap();
    assert_eq!(peers.renew(&first, now + 29 * DAY).unwrap(), None);
    // A certificate is renewed long before it ends, by the same authority.
    let second = peers.renew(&first, now + 31 * DAY).unwrap().unwrap();
    assert_eq!(first["ca.crt"], second["ca.crt"]);
    assert_ne!(first["pgbackrest.crt"], second["pgbackrest.crt"]);
    // If the names change, a new certificate is issued at once.
    let elsewhere = Peers { dns_names: vec!["*.databases.svc.elsewhere".to_owned()], ..peers.clone() };
    assert!(elsewhere.renew(&first, now).unwrap().is_some());
    for key in peers.files().into_iter().chain(["tls.key".to_owned()]) {
        let mut edited = first.clone();
        edited.insert(key.clone(), b"junk".to_vec());
        let mended = peers.renew(&edited, now).unwrap().unwrap();
        accepts(&mended, &mended, now).unwrap();
        assert_eq!(peers.renew(&mended, now).unwrap(), None, "{key}");
    }
    // A certificate with its key, but from an authority that is not trusted.
    let mut foreign = peers.renew(&SecretData::new(), now).unwrap().unwrap();
    for key in ["ca.crt", "tls.crt", "tls.key"] {
        foreign.insert(key.to_owned(), first[key].clone());
    }
    let mended = peers.renew(&foreign, now).unwrap().unwrap();
    accepts(&mended, &mended, now).unwrap();
}

/// Either the clock of the operator is behind, or it was ahead when the certificates were issued.
#[test]
fn certificates_not_valid_yet_are_reissued_by_a_trusted_authority() {
    let (peers, now) = (peers(), SystemTime::UNIX_EPOCH + Duration::from_secs(BEGINNING));
    let first = peers.renew(&SecretData::new(), now).unwrap().unwrap();
    for behind in [2 * HOUR, 10 * DAY, 4000 * DAY] {
        assert_eq!(peers.renew(&first, now - behind).unwrap(), None, "{behind:?}");
    }
    // The authority of the certificate is valid already, so peers accept a new certificate at once.
    let ahead = peers.renew(&first, now + 31 * DAY).unwrap().unwrap();
    accepts(&first, &ahead, now + DAY).unwrap_err();
    let mended = peers.renew(&ahead, now + DAY).unwrap().unwrap();
    accepts(&first, &mended, now + DAY).unwrap();
    // After the loss of an authority, the certificate is kept, because no peer trusts the new authority yet.
    let stored = peers.renew_apart(&PeerSecrets::default(), true, now).unwrap();
    let lost = PeerSecrets { authority: SecretData::new(), ..stored.clone() };
    let renewed = peers.renew_apart(&lost, true, now - 10 * DAY).unwrap();
    assert_ne!(renewed.shared["ca.crt"], stored.shared["ca.crt"]);
    assert_eq!(renewed.shared["pgbackrest.crt"], stored.shared["pgbackrest.crt"]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    /// The operator, which renews the certificates, may be down for up to fifty days.
    #[test]
    fn peers_accept_each_other_during_years_of_renewals(pauses in prop::collection::vec(prop_oneof![
        3 => (0..24_u32).prop_map(|hours| HOUR * hours),
        2 => (1..50_u32).prop_map(|days| DAY * days),
    ], 60..150)) {
        let peers = peers();
        let mut now = SystemTime::UNIX_EPOCH + Duration::from_secs(BEGINNING);
        let mut seen = VecDeque::from([(now, peers.renew(&SecretData::new(), now).unwrap().unwrap())]);
        for pause in pauses {
            now += pause;
            // Forget files that no peer uses any more.
            while seen.get(1).is_some_and(|(replaced, _)| *replaced + LAG < now) {
                seen.pop_front();
            }
            let current = &seen.back().unwrap().1;
            for (_, files) in &seen {
                prop_assert!(accepts(files, files, now).is_ok());
            }
            if let Some(next) = peers.renew(current, now).unwrap() {
                seen.push_back((now, next));
            }
            for (_, files) in &seen {
                for (_, other) in &seen {
                    let accepted = accepts(files, other, now);
                    prop_assert!(accepted.is_ok(), "{accepted:?}");
                }
            }
        }
        prop_assert!(seen.len() < 5);
    }

    /// The peers read their files only when they start, and restart one after the other. The Secret with their
    /// authority is lost once.
    #[test]
    fn peers_accept_each_other_during_rolling_restarts(
        pauses in prop::collection::vec(5..15_u32, 180),
        lost in 0..180_usize,
    ) {
        let timing = Timing { authority: 3 * 365 * DAY, leaf: 365 * DAY, ..Timing::default() };
        let peers = Peers { timing, ..peers() };
        let mut now = SystemTime::UNIX_EPOCH + Duration::from_secs(BEGINNING);
        let mut stored = peers.renew_apart(&PeerSecrets::default(), true, now).unwrap();
        let first = stored.shared["ca.crt"].clone();
        let mut started = [stored.shared.clone(), stored.shared.clone()];
        for (step, pause) in pauses.into_iter().enumerate() {
            now += DAY * pause;
            if step == lost {
                stored.authority.clear();
            }
            let all_started = started.iter().all(|files| *files == stored.shared);
            stored = peers.renew_apart(&stored, all_started, now).unwrap();
            prop_assert!(!stored.shared.values().any(|value| stored.authority["tls.key"] == *value));
            started[step % 2].clone_from(&stored.shared);
            for files in &started {
                for other in &started {
                    let accepted = accepts(files, other, now);
                    prop_assert!(accepted.is_ok(), "{step}: {accepted:?}");
                }
            }
        }
        prop_assert_ne!(&first, &stored.shared["ca.crt"]);
    }
}
