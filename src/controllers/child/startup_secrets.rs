//! Detects changes to Secrets that pods read only when they start. The digest of a changed Secret becomes part of
//! the pod template, so that the pods are replaced as after any other change.

pub mod memory;

use std::time::{Duration, SystemTime};

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::Resource;
use multigres_certs::Credentials;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{CERTIFICATE_EXPIRING, CHANGES_WAITING, MultiCell, MultiShard, ReadSecret};
use multigres_planner::Reason;
use multigres_planner::logins::secret_digest;

use self::memory::{ReadSecrets, Reading};
use super::{Child, Context, Report, secrets, window};
use crate::controllers::runtime::intervals::FAST_POLL_INTERVAL;
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::{ConditionState, awaiting_window};

/// Interval at which a Secret is read.
const SECRET_INTERVAL: Duration = Duration::from_mins(10);
/// Interval at which a cell with a certificate is reconciled, so that its Secret is read soon after it is due.
pub const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Time before the expiry of a certificate at which the status begins to warn. Short-lived certificates are renewed
/// later, so the status warns only in the last third of their lifetime.
const WARNING: Duration = Duration::from_hours(14 * 24);

/// Salt of the digests of the components' certificate. It is the same for all children, because the certificate is
/// too.
const INTERNAL: &str = "internal";

/// The Secret with the certificate of a cell's gateway. Reports if it expires soon, or if its renewal waits.
pub async fn certificate(cell: &MultiCell, cx: &Context, report: &mut Report) -> Option<ReadSecret> {
    let before = cell.status.as_ref().and_then(|status| status.certificate.as_ref());
    let Some(tls) = cell.spec.multi_gateway.tls.as_ref().filter(|_| !cell.spec.paused) else {
        return before.cloned();
    };
    let window = window::of_renewal(before, window::closed_until(cell, cx));
    let event = window.is_none().then_some((
        EventReason::CertificateRenewed,
        "gateways are replaced, so that clients see the new certificate",
    ));
    let reading =
        check(cell, cx, &cx.memory.read_secrets, &tls.secret_ref.name, before, event, of_certificate).await;
    report.conditions.extend(reading.as_ref().and_then(|it| expiring(it, cx.clock.now().0.into())));
    in_use(reading, before, window, report)
}

/// The condition of a shard whose instances present a certificate of the user that expires soon. They load a renewed one
/// by themselves.
pub async fn expiring_certificate(shard: &MultiShard, cx: &Context) -> Option<ConditionState> {
    let name = &shard.spec.certificate().filter(|_| !shard.spec.paused)?.name;
    let reading = check(shard, cx, &cx.memory.server_secrets, name, None, None, of_certificate).await?;
    expiring(&reading, cx.clock.now().0.into())
}

/// The certificate that pods are to be started with: the one that was read, unless its renewal waits for a window.
fn in_use(
    reading: Option<Reading>,
    before: Option<&ReadSecret>,
    window: Option<Timestamp>,
    report: &mut Report,
) -> Option<ReadSecret> {
    let Some(Reading { secret, .. }) = reading else { return before.cloned() };
    let is_renewed = before.is_some_and(|before| before.renewed != secret.renewed);
    let Some(start) = window.filter(|_| is_renewed) else { return Some(secret) };
    if !report.conditions.iter().any(|condition| condition.type_ == CHANGES_WAITING) {
        let what = format!("pods restart with the renewed certificate of Secret {}", secret.name);
        report.conditions.push(awaiting_window(&what, start));
    }
    report.next_poll = report.next_poll.or(Some(CHECK_INTERVAL));
    before.cloned()
}

/// The Secret with the credentials of the bucket with a shard's backups.
pub async fn bucket_credentials(shard: &MultiShard, cx: &Context) -> Option<ReadSecret> {
    let before = shard.status.as_ref().and_then(|status| status.bucket_credentials.as_ref());
    let s3 = shard.spec.backup.s3.as_ref().filter(|_| !shard.spec.paused);
    let Some(secret) = s3.and_then(|s3| s3.credentials_secret_ref.as_ref()) else { return before.cloned() };
    let event =
        Some((EventReason::CredentialsChanged, "instances use the new credentials without a restart"));
    let keys = s3?.key_names();
    let read = |uid: &str, secret: &Secret| of_bucket(keys, uid, secret);
    let reading = check(shard, cx, &cx.memory.read_secrets, &secret.name, before, event, read).await;
    reading.map(|reading| reading.secret).or_else(|| before.cloned())
}

/// The Secret with the certificate that the components of the cluster present to each other. When it has
/// changed, reports that the pods are about to be replaced.
pub async fn internal_certificate<K: Child>(
    child: &K,
    cx: &Context,
    report: &mut Report,
) -> Option<ReadSecret> {
    let before = child.internal_certificate();
    let secret = child.pods().internal_tls_secret_ref.as_ref().filter(|_| !child.paused());
    let window = secret.and_then(|_| window::of_renewal(before, window::closed_until(child, cx)));
    let reading = match secret {
        Some(secret) => {
            let event = window.is_none().then_some((
                EventReason::CertificateRenewed,
                "pods are replaced, so that they present the new certificate",
            ));
            check(child, cx, &cx.memory.internal_secrets, &secret.name, before, event, of_components).await
        }
        None => None,
    };
    let certificate = in_use(reading, before, window, report);
    let renewed = |secret: Option<&ReadSecret>| secret.and_then(|secret| secret.renewed.clone());
    if renewed(certificate.as_ref()) != renewed(before) {
        // Writing the status triggers no reconciliation, but the next one replaces pods according to it.
        report.next_poll = Some(FAST_POLL_INTERVAL);
        let message = "pods will be replaced, because their certificate was renewed".to_owned();
        report.awaits = report.awaits.take().or(Some((Reason::RollingOut, message)));
    }
    certificate
}

/// Digest of the data that components read from the Secret with their certificate.
pub fn internal_digest(trusted: &[u8], certificate: &[u8]) -> String {
    secret_digest(INTERNAL, &[trusted, certificate])
}

/// Reads a Secret regularly, or when the watch shows a change, and publishes `event` if it has another content. If the
/// Secret cannot be read or used, returns its last known content, so that no pod is replaced.
async fn check<K: Resource<DynamicType = ()>>(
    object: &K,
    cx: &Context,
    memory: &ReadSecrets,
    name: &str,
    before: Option<&ReadSecret>,
    event: Option<(EventReason, &str)>,
    read: impl FnOnce(&str, &Secret) -> Option<Reading>,
) -> Option<Reading> {
    let uid = object.uid_str();
    let known = memory.0.get(uid).filter(|(_, known)| known.secret.name == name);
    let version =
        cx.objects.get(&ObjectKey::new("Secret", object.namespace_str(), name)).map(|seen| seen.content);
    if let Some((at, known)) = &known
        && known.version == version
        && cx.clock.moment().since(*at) < SECRET_INTERVAL
    {
        return Some(known.following(before));
    }
    let found = secrets::read(object, cx, name).await;
    let found = found.inspect_err(|trouble| tracing::debug!(name, trouble.message, "not read"));
    let Some(reading) = found.ok().flatten().and_then(|secret| read(uid, &secret)) else {
        // The pods still use the previous certificate, whose expiry still matters.
        return known.map(|(_, known)| known.following(before));
    };
    memory.0.insert(uid, (cx.clock.moment(), Reading { version, ..reading.clone() }));
    let reading = reading.following(before);
    let is_renewed = reading.secret.renewed.as_ref() != before.and_then(|before| before.renewed.as_ref());
    if let Some((reason, effect)) = event.filter(|_| is_renewed) {
        let note = format!("Secret {name} was changed: {effect}");
        cx.events.normal(object, reason, note).await;
    }
    Some(reading)
}

/// Reads a certificate. Gateways would not start with an unusable one, so it is ignored.
fn of_certificate(uid: &str, secret: &Secret) -> Option<Reading> {
    let [certificate, key] = ["tls.crt", "tls.key"].map(|key| value(secret, key));
    let credentials = credentials(secret)?;
    let mut reading = Reading::new(uid, secret, &[certificate?, key?]);
    reading.secret.expires = expiry(&credentials);
    reading.warns_from = credentials.not_after().checked_sub(WARNING.min(credentials.lifetime() / 3));
    Some(reading)
}

/// Reads the certificate of components, and the authorities that they trust.
fn of_components(_: &str, secret: &Secret) -> Option<Reading> {
    let [trusted, certificate] = ["ca.crt", "tls.crt"].map(|key| value(secret, key));
    let mut reading = Reading::new(INTERNAL, secret, &[trusted?, certificate?]);
    reading.secret.expires = credentials(secret).as_ref().and_then(expiry);
    Some(reading)
}

fn credentials(secret: &Secret) -> Option<Credentials> {
    let text = |key| String::from_utf8(value(secret, key)?.to_vec()).ok();
    Credentials::from_pem(text("tls.crt")?, text("tls.key")?).ok()
}

fn expiry(credentials: &Credentials) -> Option<Time> {
    Timestamp::try_from(credentials.not_after()).ok().map(Time)
}

fn of_bucket(keys: [&str; 3], uid: &str, secret: &Secret) -> Option<Reading> {
    let [id, key, token] = keys.map(|key| value(secret, key));
    Some(Reading::new(uid, secret, &[id?, key?, token.unwrap_or_default()]))
}

fn value<'a>(secret: &'a Secret, key: &str) -> Option<&'a [u8]> {
    secret.data.as_ref()?.get(key).map(|value| value.0.as_slice())
}

fn expiring(reading: &Reading, now: SystemTime) -> Option<ConditionState> {
    let secret = reading.warns_from.filter(|from| *from <= now).map(|_| &reading.secret)?;
    let Time(end) = secret.expires.as_ref()?;
    let message = format!(
        "The certificate in Secret {} expires on {}. Renew it in that Secret.",
        secret.name,
        end.strftime("%Y-%m-%d at %H:%M UTC")
    );
    Some(ConditionState::new(CERTIFICATE_EXPIRING, true, Reason::CertificateExpiring, message))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;
    use multigres_certs::{Authority, ServerName};

    use super::*;

    const BUCKET: [&str; 3] = ["id", "key", "token"];

    fn secret(name: &str, values: &[(&str, &str)]) -> Secret {
        let data =
            values.iter().map(|(key, value)| ((*key).to_owned(), ByteString(value.as_bytes().to_vec())));
        let mut secret = Secret { data: Some(data.collect()), ..Secret::default() };
        secret.metadata.name = Some(name.to_owned());
        secret
    }

    fn bucket(name: &str, key: &str) -> Reading {
        of_bucket(BUCKET, "uid", &secret(name, &[(BUCKET[0], "id"), (BUCKET[1], key)])).unwrap()
    }

    #[test]
    fn changed_content_of_a_secret_replaces_the_pods() {
        let (first, second) = (bucket("a", "first"), bucket("a", "second"));
        let seen = first.following(None).secret;
        assert_eq!(seen.renewed, None, "pods that run were started with it");
        assert_eq!(first.following(Some(&seen)).secret, seen);
        let renewed = second.following(Some(&seen)).secret;
        assert_eq!(renewed.renewed.as_ref(), Some(&renewed.digest));
        assert_eq!(second.following(Some(&renewed)).secret, renewed);
        // The spec names another Secret.
        let other = bucket("b", "third").following(Some(&renewed)).secret;
        assert_eq!((other.name.as_str(), &other.renewed), ("b", &renewed.renewed));
    }

    #[test]
    fn the_expiry_warning_depends_on_the_lifetime_of_the_certificate() {
        let hours = Duration::from_hours;
        let now = SystemTime::UNIX_EPOCH + hours(500_000);
        let authority = Authority::generate(now, hours(10_000)).unwrap();
        let names = [ServerName::try_from("gateway").unwrap()];
        for (lifetime, earliest, latest) in
            [(hours(90 * 24), WARNING, WARNING), (hours(3), hours(1), hours(2))]
        {
            let issued = authority.issue(&names, now, lifetime).unwrap();
            let values = [("tls.crt", issued.certificate_pem()), ("tls.key", issued.key_pem())];
            let reading = of_certificate("uid", &secret("a", &values)).unwrap();
            let left = issued.not_after().duration_since(reading.warns_from.unwrap()).unwrap();
            assert!((earliest..=latest).contains(&left), "{lifetime:?}: {left:?}");
            assert!(expiring(&reading, now).is_none());
            let message = expiring(&reading, issued.not_after()).unwrap().message;
            assert!(message.starts_with("The certificate in Secret a expires on 2027-"), "{message}");
        }
    }

    #[test]
    fn a_renewal_is_kept_from_the_pods_until_its_window() {
        let before = bucket("a", "first").following(None).secret;
        for (key, window, waits) in [
            ("second", Some(Timestamp::MAX), true),
            ("second", None, false),
            ("first", Some(Timestamp::MAX), false),
        ] {
            let (reading, mut report) = (bucket("a", key).following(Some(&before)), Report::default());
            let expected = if waits { before.clone() } else { reading.secret.clone() };
            assert_eq!(in_use(Some(reading), Some(&before), window, &mut report), Some(expected));
            assert_eq!((report.conditions.len(), report.next_poll.is_some()), (usize::from(waits), waits));
        }
    }

    #[test]
    fn invalid_secrets_do_not_replace_pods() {
        assert_eq!(of_bucket(BUCKET, "uid", &secret("a", &[(BUCKET[0], "id")])), None);
        assert_eq!(of_certificate("uid", &secret("a", &[("tls.crt", "x"), ("tls.key", "x")])), None);
        assert_eq!(of_certificate("uid", &secret("a", &[])), None);
    }
}
