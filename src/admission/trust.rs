//! Maintains a serving certificate that the API servers trust, and its authority, for any number of replicas.
//!
//! [`multigres_certs::plan`] decides what to do. This module executes its steps at regular intervals, and whenever
//! the Secret or a webhook configuration changes. A write succeeds only if the object has not changed since it was
//! read.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, anyhow};
use futures::StreamExt;
use futures::stream::BoxStream;
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingWebhookConfiguration,
};
use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use kube::core::ClusterResourceScope;
use multigres_certs::{
    Bundle, Keyring, Leaf, Resolver, ServerName, Sightings, Step, Stored, Timing, View, is_trusted, plan,
    plan_provided,
};
use multigres_webhooks::wire::configuration;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::configurations::{Own, bundle_patch};
use super::objects::{OwnChange, OwnObjects, WebhookKind, changes};
use super::secret::{self, AUTHORITY};
use crate::api_error;
use crate::client::ServerClock;
use crate::leader_election::Fence;
use crate::metrics::{CertificateKind, Metrics};
use crate::server::Gate;

/// Longest time between two plans.
const PLAN_INTERVAL: Duration = Duration::from_secs(30);
/// Time until a failed step is retried.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);
/// Maximum number of consecutive steps. No plan needs as many, so this only prevents an endless loop.
const MAX_STEPS: usize = 20;

/// Source of the serving certificate.
#[derive(Clone, Debug)]
pub enum CertificateSource {
    /// The operator signs the certificate for these names itself.
    Own(Vec<ServerName<'static>>),
    /// Another program writes the certificate into the Secret with this name.
    Provided(String),
}

impl CertificateSource {
    fn secret(&self) -> &str {
        match self {
            Self::Own(_) => AUTHORITY,
            Self::Provided(name) => name,
        }
    }
}

/// Readiness gates that depend on the certificate.
#[derive(Debug)]
pub struct TrustGates {
    /// Open if the webhook configurations point at this operator.
    pub elsewhere: Gate,
    /// Open if the presented certificate is valid, and the clock of this replica is right.
    pub certificate: Gate,
    /// Open if every API server trusts the certificate.
    pub ca_bundle: Gate,
}

/// Everything that is needed to maintain the certificate.
pub struct Trust {
    /// Client for single calls.
    pub client: Client,
    /// Client for watches.
    pub watches: Client,
    /// The clock of the API server.
    pub server_clock: ServerClock,
    /// Identifies this operator in webhook configurations.
    pub own: Own,
    /// Source of the certificate.
    pub source: CertificateSource,
    /// Presents the certificate.
    pub resolver: Arc<Resolver>,
    /// Open while this replica leads.
    pub leads: Fence,
    /// Gates of readiness.
    pub gates: TrustGates,
    /// Receives the expiry times of the certificate and of its authority.
    pub metrics: Arc<Metrics>,
    /// Lifetimes of the certificate and of its authority.
    pub timing: Timing,
    /// Cancelled once the configurations point at no other operator. Only then may this replica lead.
    pub is_ours: CancellationToken,
}

impl Trust {
    /// Maintains the certificate, and does not end by itself. Fails if another operator takes over the
    /// configurations.
    pub async fn run(self) -> anyhow::Result<()> {
        let changes = changes(&self.watches, &self.own.namespace, self.source.secret());
        Keeper::new(self).run(changes).await
    }
}

struct Keeper {
    trust: Trust,
    begun: Instant,
    objects: OwnObjects,
    /// The last keyring that could be read.
    memory: Option<Keyring>,
    /// The last provided certificate that could be read.
    provided: Option<Leaf>,
    leaf: Option<Leaf>,
    sightings: Sightings,
    /// The last problem that was logged.
    logged: Option<String>,
}

impl Keeper {
    fn new(trust: Trust) -> Self {
        Self {
            trust,
            begun: Instant::now(),
            objects: OwnObjects::default(),
            memory: None,
            provided: None,
            leaf: None,
            sightings: Sightings::default(),
            logged: None,
        }
    }

    async fn run(mut self, mut changes: BoxStream<'static, OwnChange>) -> anyhow::Result<()> {
        let interval = PLAN_INTERVAL.min(self.trust.timing.settle / 2).max(Duration::from_millis(100));
        let mut pause = interval;
        loop {
            let (leads, led) = (self.trust.leads.clone(), self.trust.leads.is_open());
            tokio::select! {
                change = changes.next() => self.objects.apply(change.context("the watches ended")?),
                () = leads.opened(), if !led => {}
                () = sleep(pause) => {}
            }
            if !self.objects.configurations_are_known() || !self.is_ours()? {
                continue;
            }
            let trouble = match self.execute_steps().await {
                Ok(()) => self.malformed(),
                Err(error) => Some(api_error::chain(&*error)),
            };
            pause = if trouble.is_some() { RETRY_INTERVAL } else { interval };
            self.log_trouble(trouble);
            self.report();
        }
    }

    /// True if the configurations belong to this operator. Returns an error if another one has taken them over,
    /// because this operator must then stop.
    fn is_ours(&mut self) -> anyhow::Result<bool> {
        let Some(objection) = self.objects.objection(&self.trust.own) else {
            self.trust.gates.elsewhere.open();
            self.trust.is_ours.cancel();
            return Ok(true);
        };
        // An upgrade can change the ServiceAccount. API servers need the old replicas until the new ones are ready.
        if self.trust.is_ours.is_cancelled() && self.objects.use_service_of(&self.trust.own) {
            return Ok(true);
        }
        self.trust.gates.elsewhere.close();
        if self.trust.is_ours.is_cancelled() {
            return Err(anyhow!("{objection}; remove one of the two installations"));
        }
        self.log_trouble(Some(format!(
            "{objection}; this operator does nothing until you remove one of the two installations"
        )));
        Ok(false)
    }

    /// Executes steps until none is left. Does nothing while the clock of this replica is wrong: it would remove
    /// valid certificates as expired, and issue others that API servers refuse.
    async fn execute_steps(&mut self) -> anyhow::Result<()> {
        for _ in 0..MAX_STEPS {
            if !self.objects.are_known() {
                return Ok(());
            }
            let live = self.objects.bundles();
            self.sightings.update(self.begun.elapsed(), &live);
            let step = self.next(&live);
            self.trust.server_clock.check()?;
            match step {
                Step::Wait => return Ok(()),
                Step::Inject(anchors) => self.inject(&anchors).await?,
                Step::Present => self.present()?,
                step => self.store(&step).await?,
            }
        }
        Ok(())
    }

    fn next(&mut self, live: &[Bundle]) -> Step {
        let secret = self.objects.secret();
        if let CertificateSource::Provided(_) = self.trust.source {
            if let Stored::Kept(leaf) = secret::provided(secret) {
                self.provided = Some(leaf);
            }
            return plan_provided(&self.view(live), self.provided.as_ref());
        }
        let stored = secret::own(secret);
        if let Stored::Kept(keyring) = &stored {
            self.memory = Some(keyring.clone());
        }
        plan(&self.view(live), &stored, self.memory.as_ref())
    }

    fn view<'a>(&'a self, live: &'a [Bundle]) -> View<'a> {
        View {
            now: SystemTime::now(),
            leads: self.trust.leads.is_open(),
            live,
            sightings: &self.sightings,
            leaf: self.leaf.as_ref(),
            timing: &self.trust.timing,
        }
    }

    async fn store(&mut self, step: &Step) -> anyhow::Result<()> {
        let (now, timing) = (SystemTime::now(), &self.trust.timing);
        let keyring = match (step, &self.memory) {
            (Step::Stage, Some(keyring)) => keyring.stage(now, timing)?,
            (Step::Promote, Some(keyring)) => keyring.promote(now, timing)?,
            (Step::Restore | Step::Recover, Some(keyring)) => keyring.clone(),
            _ => Keyring::generate(now, timing)?,
        };
        if *step == Step::Recover {
            let malformed = self.malformed().unwrap_or_default();
            tracing::error!("{malformed}; its values are kept under keys that begin with \"rejected.\"");
        }
        let api: Api<Secret> = Api::namespaced(self.trust.client.clone(), &self.trust.own.namespace);
        let written = secret::store(&api, self.objects.secret(), &keyring).await;
        let written = written.with_context(|| format!("Secret \"{AUTHORITY}\""))?;
        tracing::info!(%step, "updated the Secret of the certificate authorities");
        self.objects.apply(OwnChange::Secret(Some(Box::new(written))));
        Ok(())
    }

    fn present(&mut self) -> anyhow::Result<()> {
        let leaf = match (&self.trust.source, &self.memory, &self.provided) {
            (CertificateSource::Own(names), Some(keyring), _) => {
                let authority = keyring.current();
                let issued = authority.issue(names, SystemTime::now(), self.trust.timing.leaf);
                let anchors = [authority.anchor().clone()].into_iter().collect();
                Leaf { credentials: issued.context("serving certificate")?, anchors }
            }
            (CertificateSource::Provided(_), _, Some(leaf)) => leaf.clone(),
            _ => return Ok(()),
        };
        self.trust.resolver.present(&leaf.credentials);
        tracing::info!("switched to another certificate");
        self.leaf = Some(leaf);
        Ok(())
    }

    async fn inject(&mut self, anchors: &Bundle) -> anyhow::Result<()> {
        let now = SystemTime::now();
        let patches: Vec<(WebhookKind, Value)> = self
            .objects
            .configurations()
            .filter_map(|(phase, found)| {
                Some((phase, bundle_patch(found, |live| live.amended(anchors, now))?))
            })
            .collect();
        for (phase, patch) in patches {
            let written = match phase {
                WebhookKind::Mutating => self.patch::<MutatingWebhookConfiguration>(patch).await?,
                WebhookKind::Validating => self.patch::<ValidatingWebhookConfiguration>(patch).await?,
            };
            self.objects.apply(OwnChange::Configuration(phase, Some(written)));
        }
        tracing::info!("updated caBundle of the webhook configurations");
        Ok(())
    }

    async fn patch<K>(&self, patch: Value) -> anyhow::Result<Value>
    where
        K: kube::Resource<DynamicType = (), Scope = ClusterResourceScope>,
        K: Clone + std::fmt::Debug + Serialize + DeserializeOwned,
    {
        let api: Api<K> = Api::all(self.trust.client.clone());
        let patch = Patch::Json::<()>(serde_json::from_value(patch)?);
        let patched = api.patch(configuration::NAME, &PatchParams::default(), &patch).await;
        Ok(json!(patched.with_context(|| format!("{} \"{}\"", K::kind(&()), configuration::NAME))?))
    }

    /// Explains what is wrong with the Secret and how to correct it. None if it is valid.
    fn malformed(&self) -> Option<String> {
        let name = self.trust.source.secret();
        let namespace = &self.trust.own.namespace;
        let unreadable =
            |why: &str| format!("Secret \"{name}\" in namespace \"{namespace}\" cannot be read: {why}");
        match &self.trust.source {
            CertificateSource::Own(_) => match secret::own(self.objects.secret()) {
                Stored::Malformed(why) => Some(unreadable(&why)),
                _ => None,
            },
            CertificateSource::Provided(_) => match secret::provided(self.objects.secret()) {
                Stored::Malformed(why) => {
                    let unreadable = unreadable(&why);
                    Some(format!(
                        "{unreadable}; use tls.crt, tls.key and ca.crt, as cert-manager does for a CA issuer"
                    ))
                }
                Stored::Missing => {
                    Some(format!("Secret \"{name}\" in namespace \"{namespace}\" does not exist; create it"))
                }
                Stored::Kept(_) => None,
            },
        }
    }

    /// Logs a problem when it starts or changes.
    fn log_trouble(&mut self, trouble: Option<String>) {
        if trouble != self.logged
            && let Some(trouble) = &trouble
        {
            tracing::warn!("{trouble}");
        }
        self.logged = trouble;
    }

    /// Updates the gates and the metrics.
    fn report(&self) {
        let now = SystemTime::now();
        let live = self.objects.bundles();
        let TrustGates { certificate, ca_bundle, .. } = &self.trust.gates;
        let is_valid = self.leaf.as_ref().is_some_and(|leaf| leaf.credentials.is_valid(now));
        certificate.set(is_valid && self.trust.server_clock.check().is_ok());
        ca_bundle.set(is_trusted(&self.view(&live)));
        let metrics = &self.trust.metrics;
        if let Some(leaf) = &self.leaf {
            metrics.expires(CertificateKind::Serving, leaf.credentials.not_after());
            // The chain expires with its first link.
            let authority = leaf.anchors.iter().map(multigres_certs::Anchor::not_after).min();
            if let Some(end) = authority {
                metrics.expires(CertificateKind::Authority, end);
            }
        }
        metrics.secret_is_readable(self.malformed().is_none());
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use axum::body::Body as Answer;
    use axum::http::header::DATE;
    use axum::http::{HeaderMap, HeaderValue, Request, Response, StatusCode};
    use k8s_openapi::ByteString;
    use kube::client::Body;
    use multigres_certs::Authority;

    use super::*;
    use crate::install;
    use crate::server::Readiness;

    /// A server that refuses everything.
    fn client() -> Client {
        let service = tower::service_fn(|_: Request<Body>| async {
            let mut answer = Response::new(Answer::from("refused"));
            *answer.status_mut() = StatusCode::FORBIDDEN;
            Ok::<_, Infallible>(answer)
        });
        Client::new(service, "default")
    }

    fn keeper(readiness: &Readiness, leads: Fence) -> Keeper {
        let authority = Authority::generate(SystemTime::now(), Timing::default().authority).unwrap();
        let names = vec![ServerName::try_from("operator.ops.svc").unwrap()];
        let credentials = authority.issue(&names, SystemTime::now(), multigres_certs::LEAF_LIFETIME).unwrap();
        let own = Own { user: "operator".to_owned(), namespace: "ops".to_owned(), hosts: Vec::new() };
        let mut keeper = Keeper::new(Trust {
            client: client(),
            watches: client(),
            server_clock: ServerClock::default(),
            own,
            source: CertificateSource::Own(names),
            resolver: Arc::default(),
            leads,
            gates: TrustGates {
                elsewhere: readiness.gate("installed-elsewhere"),
                certificate: readiness.gate("certificate"),
                ca_bundle: readiness.gate("ca-bundle"),
            },
            metrics: Arc::new(Metrics::new()),
            timing: Timing::default(),
            is_ours: CancellationToken::new(),
        });
        keeper.leaf = Some(Leaf { credentials, anchors: [authority.anchor().clone()].into_iter().collect() });
        for absent in [
            OwnChange::Secret(None),
            OwnChange::Configuration(WebhookKind::Mutating, None),
            OwnChange::Configuration(WebhookKind::Validating, None),
        ] {
            keeper.objects.apply(absent);
        }
        keeper
    }

    #[tokio::test]
    async fn a_leader_with_a_wrong_clock_creates_no_certificate_and_is_not_ready() {
        let (readiness, (leads, lease)) = (Readiness::default(), Fence::for_tests());
        lease.open();
        let mut keeper = keeper(&readiness, leads);
        // While its clock is right, it tries to create the Secret of its authority.
        for (expected, is_ready) in
            [("Secret \"multigres-operator-ca\"", true), ("ahead of the API server's; correct", false)]
        {
            let error = api_error::chain(&*keeper.execute_steps().await.unwrap_err());
            assert!(error.contains(expected), "{error}");
            keeper.report();
            assert_eq!(!readiness.closed().contains(&"certificate"), is_ready);
            let date = HeaderValue::from_static("Thu, 01 Jan 1970 00:00:00 GMT");
            keeper.trust.server_clock.observe(&HeaderMap::from_iter([(DATE, date)]));
        }
    }

    #[tokio::test]
    async fn a_replica_stays_ready_if_one_of_the_configurations_is_deleted() {
        let readiness = Readiness::default();
        let mut keeper = keeper(&readiness, Fence::for_tests().0);
        let anchors = keeper.leaf.as_ref().unwrap().anchors.to_pem().into_bytes();
        let webhook = json!({ "clientConfig": { "caBundle": ByteString(anchors) } });
        let configuration = || Some(json!({ "webhooks": [webhook] }));
        for (mutating, validating, is_ready) in [
            (configuration(), configuration(), true),
            (None, configuration(), true),
            (configuration(), None, true),
            (None, None, false),
        ] {
            keeper.objects.apply(OwnChange::Configuration(WebhookKind::Mutating, mutating));
            keeper.objects.apply(OwnChange::Configuration(WebhookKind::Validating, validating));
            keeper.report();
            assert_eq!(!readiness.closed().contains(&"ca-bundle"), is_ready);
        }
    }

    #[tokio::test]
    async fn a_running_replica_continues_while_an_upgrade_changes_the_service_account() {
        let readiness = Readiness::default();
        let mut keeper = keeper(&readiness, Fence::for_tests().0);
        let exempts_another_user = |namespace: &str| {
            let (namespace, name) = (namespace.to_owned(), install::NAME.to_owned());
            let client = configuration::Client::Service { namespace, name, port: 443 };
            let operator_user = "another".to_owned();
            let settings = configuration::Settings { client, operator_user, ca_bundle: None };
            Some(json!(configuration::mutating(&settings)))
        };
        for (found, is_ours) in [
            (exempts_another_user("ops"), Some(false)),
            (None, Some(true)),
            (exempts_another_user("ops"), Some(true)),
            (exempts_another_user("other"), None),
        ] {
            keeper.objects.apply(OwnChange::Configuration(WebhookKind::Mutating, found));
            assert_eq!(keeper.is_ours().ok(), is_ours);
        }
    }
}
