//! Certificates of two replicas behind one address. They live for seconds. No review fails while certificates and
//! authorities are renewed, Secrets are deleted or damaged, and replicas restart.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant, SystemTime};

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use multigres_certs::{Authority, Bundle, LEAF_LIFETIME, ServerName};
use serde_json::{Value, json};
use testbed::{Network, Options, Proxy};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::answers::Answer;
use crate::installation::{Installation, NAMESPACE, Namespace, Ports, Replica, eventually, get};
use crate::rules::sound;

const SECRET: &str = "multigres-operator-ca";
/// Options that renew the authority after 40 s and a certificate after 8 s.
const SHORT: [&str; 6] =
    ["--authority-lifetime", "60s", "--certificate-lifetime", "24s", "--trust-settles", "2s"];

async fn is_ready(ports: Ports) -> bool {
    get(ports.ops, "/readyz").await.is_ok_and(|answer| answer.starts_with("HTTP/1.1 200"))
}

async fn until_ready(ports: Ports) {
    eventually("the replica is ready", || async { is_ready(ports).await.then_some(()) }).await.unwrap();
}

/// Passes connections on to ready replicas in turn, as a Service does.
fn balance(listener: TcpListener, replicas: Vec<Ports>) -> JoinHandle<()> {
    tokio::spawn(async move {
        for turn in (0..replicas.len()).cycle() {
            let (mut client, _) = listener.accept().await.unwrap();
            for &ports in replicas.iter().cycle().skip(turn).take(replicas.len()) {
                if is_ready(ports).await {
                    tokio::spawn(async move {
                        let mut server = TcpStream::connect(("127.0.0.1", ports.admission)).await?;
                        tokio::io::copy_bidirectional(&mut client, &mut server).await
                    });
                    break;
                }
            }
        }
    })
}

/// Two replicas behind the address of an installation.
struct Pair<'a> {
    installation: &'a Installation,
    ports: [Ports; 2],
    replicas: [Replica; 2],
    arguments: Vec<&'a str>,
    starts: usize,
}

impl<'a> Pair<'a> {
    async fn start(installation: &'a Installation, arguments: &[&'a str]) -> Self {
        let arguments = [&["--namespace", NAMESPACE, "--drain", "2s"], arguments].concat();
        let ports = [Ports::free().unwrap(), Ports::free().unwrap()];
        let listener = TcpListener::bind(("127.0.0.1", installation.ports.admission)).await.unwrap();
        balance(listener, ports.to_vec());
        let log = |replica: usize| installation.control_plane.dir().join(format!("replica-{replica}.log"));
        let start = |replica: usize| {
            Replica::launch(ports[replica], installation.operator_kubeconfig(), log(replica), &arguments)
                .unwrap()
        };
        let pair = Self { installation, ports, replicas: [start(0), start(1)], arguments, starts: 2 };
        for ports in pair.ports {
            until_ready(ports).await;
        }
        pair
    }

    /// Restarts a replica as the kubelet would.
    async fn restart(&mut self, replica: usize) {
        self.replicas[replica].end().await.unwrap();
        self.starts += 1;
        let log = self.installation.control_plane.dir().join(format!("replica-{}.log", self.starts));
        let kubeconfig = self.installation.operator_kubeconfig();
        self.replicas[replica] =
            Replica::launch(self.ports[replica], kubeconfig, log, &self.arguments).unwrap();
        until_ready(self.ports[replica]).await;
    }
}

/// Sends reviews, one after another, until it is dropped.
struct Stream {
    answered: Arc<AtomicUsize>,
    failed: Arc<std::sync::Mutex<Vec<String>>>,
    task: JoinHandle<()>,
}

impl Stream {
    fn start(namespace: &Namespace<'_>) -> Self {
        let (answered, failed) = (Arc::new(AtomicUsize::new(0)), Arc::default());
        let clusters = namespace.clusters().dry_run();
        let task = tokio::spawn({
            let (answered, failed): (_, Arc<std::sync::Mutex<Vec<String>>>) =
                (answered.clone(), Arc::clone(&failed));
            async move {
                loop {
                    let answer: Answer = clusters.create(&sound()).await;
                    if !answer.is_allowed() {
                        failed.lock().unwrap().push(answer.message().to_owned());
                    }
                    answered.fetch_add(1, Ordering::Relaxed);
                    sleep(Duration::from_millis(10)).await;
                }
            }
        });
        Self { answered, failed, task }
    }

    /// Messages of the failed reviews.
    fn failed(&self) -> Vec<String> {
        self.failed.lock().unwrap().clone()
    }

    /// Fails the test if a review has failed. Returns the number of reviews.
    fn assert_none_failed(&self, when: &str) -> usize {
        assert_eq!(self.failed(), Vec::<String>::new(), "{when}");
        self.answered.load(Ordering::Relaxed)
    }

    /// Waits until this many more reviews are complete.
    async fn advance(&self, by: usize) {
        let until = self.answered.load(Ordering::Relaxed) + by;
        let ended = || async { (self.answered.load(Ordering::Relaxed) >= until).then_some(()) };
        eventually("reviews end", ended).await.unwrap();
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn secrets(installation: &Installation) -> Api<Secret> {
    Api::namespaced(installation.control_plane.client(), NAMESPACE)
}

async fn field(installation: &Installation, name: &str) -> Option<Vec<u8>> {
    let secret = secrets(installation).get_opt(SECRET).await.unwrap()?;
    secret.data?.remove(name).map(|value| value.0)
}

/// The CA bundles of all webhooks.
async fn bundles(installation: &Installation) -> Vec<Bundle> {
    let mut bundles = Vec::new();
    for kind in ["mutatingwebhookconfiguration", "validatingwebhookconfiguration"] {
        let args = ["get", kind, "multigres-operator", "-o", "json"];
        let text = installation.control_plane.kubectl().must(args).await.unwrap();
        let found: Value = serde_json::from_str(&text).unwrap();
        for webhook in found["webhooks"].as_array().unwrap() {
            let bundle: Option<ByteString> =
                serde_json::from_value(webhook["clientConfig"]["caBundle"].clone()).unwrap();
            bundles.push(Bundle::from_pem(&bundle.unwrap_or_default().0));
        }
    }
    bundles
}

async fn metric(ports: Ports, name: &str) -> Option<f64> {
    let text = get(ports.ops, "/metrics").await.ok()?;
    text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok())
}

const SERVING: &str = "multigres_operator_certificate_expiry_timestamp_seconds{certificate=\"serving\"}";
const AUTHORITY: &str = "multigres_operator_certificate_expiry_timestamp_seconds{certificate=\"authority\"}";

#[tokio::test]
async fn no_review_fails_during_certificate_renewals_and_restarts() {
    let options = Options { controllers: false, ..Options::default() };
    let installation = Installation::prepare(options).await.unwrap();
    let mut pair = Pair::start(&installation, &SHORT).await;
    let namespace = installation.namespace("certificates").await;
    namespace.until_webhooks_answer().await;
    let stream = Stream::start(&namespace);

    // The operator renews the certificates and their authority in time.
    let first = field(&installation, "tls.crt").await.unwrap();
    let serving = metric(pair.ports[0], SERVING).await.unwrap();
    let renewed = || async { metric(pair.ports[0], SERVING).await.filter(|end| *end > serving) };
    eventually("the certificate is replaced", renewed).await.unwrap();
    let renewals = stream.assert_none_failed("certificates were replaced");
    let replaced = || async { field(&installation, "tls.crt").await.filter(|current| *current != first) };
    let second = eventually("the authority is replaced", replaced).await.unwrap();
    for ports in pair.ports {
        let end = Bundle::from_pem(&second).iter().next().unwrap().not_after();
        let end = end.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs_f64();
        let presents = || async { metric(ports, AUTHORITY).await.filter(|presented| *presented >= end) };
        eventually("each replica presents a certificate of the new authority", presents).await.unwrap();
    }
    let rotated = stream.assert_none_failed("the authority was replaced");
    assert!(bundles(&installation).await.iter().all(|bundle| bundle.covers(&Bundle::from_pem(&first))));

    // A deleted Secret is recreated with the same content, and a damaged one is repaired.
    let before = secrets(&installation).get(SECRET).await.unwrap().data;
    secrets(&installation).delete(SECRET, &DeleteParams::default()).await.unwrap();
    let back = || async { secrets(&installation).get_opt(SECRET).await.unwrap() };
    assert_eq!(eventually("the Secret comes back", back).await.unwrap().data, before);
    let damage = json!({ "stringData": { "tls.key": "junk" } });
    secrets(&installation).patch(SECRET, &PatchParams::default(), &Patch::Merge(damage)).await.unwrap();
    let kept = || async { field(&installation, "rejected.tls.key").await };
    assert_eq!(eventually("the Secret is repaired", kept).await.unwrap(), b"junk");
    assert_ne!(field(&installation, "tls.key").await.unwrap(), b"junk");
    let repaired = stream.assert_none_failed("the Secret was deleted and damaged");

    // Replicas restart, one after the other.
    for replica in [0, 1] {
        pair.restart(replica).await;
    }
    let restarted = stream.assert_none_failed("the replicas restarted");

    // Without a bundle, the API server trusts no certificate. Reviews fail only until it is restored.
    let kubectl = installation.control_plane.kubectl();
    let wipe = json!([{ "op": "remove", "path": "/webhooks/0/clientConfig/caBundle" }]).to_string();
    let patch = ["patch", "mutatingwebhookconfiguration", "multigres-operator", "--type=json", "-p", &wipe];
    kubectl.must(patch).await.unwrap();
    let begun = Instant::now();
    let whole =
        || async { bundles(&installation).await.iter().all(|bundle| !bundle.is_empty()).then_some(()) };
    eventually("the bundle is back", whole).await.unwrap();
    let wiped = begun.elapsed();
    namespace.until_webhooks_answer().await;
    // Skip the review that was running in the meantime.
    stream.advance(1).await;
    let failed = stream.failed();
    stream.advance(100).await;
    assert_eq!(stream.failed()[failed.len()..], Vec::<String>::new(), "the bundle is back");
    println!(
        "reviews without a failure: {renewals} until certificates were replaced, {rotated} until the authority was, \
         {repaired} until the Secret was repaired, {restarted} until both replicas had restarted; a wiped bundle was back \
         after {wiped:?}, and these reviews had failed: {failed:#?}"
    );
}

fn provided(authority: &Authority) -> BTreeMap<String, ByteString> {
    let names = [ServerName::try_from("127.0.0.1").unwrap()];
    let leaf = authority.issue(&names, SystemTime::now(), multigres_certs::LEAF_LIFETIME).unwrap();
    let certificate = authority.credentials().certificate_pem();
    [("tls.crt", leaf.certificate_pem()), ("tls.key", leaf.key_pem()), ("ca.crt", certificate)]
        .map(|(name, value)| (name.to_owned(), ByteString(value.as_bytes().to_vec())))
        .into()
}

/// The test creates and renews the Secret as cert-manager does.
#[tokio::test]
async fn no_review_fails_while_a_provided_certificate_is_renewed() {
    const NAME: &str = "webhook-certificate";
    let options = Options { controllers: false, ..Options::default() };
    let installation = Installation::prepare(options).await.unwrap();
    let kubectl = installation.control_plane.kubectl();
    let role = ["-n", NAMESPACE, "create", "role", "certificate", "--verb=list,watch", "--resource=secrets"];
    kubectl.must(role.into_iter().chain(["--resource-name", NAME])).await.unwrap();
    let account = format!("{NAMESPACE}:multigres-operator");
    let binding =
        ["-n", NAMESPACE, "create", "rolebinding", "certificate", "--role=certificate", "--serviceaccount"];
    kubectl.must(binding.into_iter().chain([account.as_str()])).await.unwrap();

    // The operator waits for the Secret, and logs that it is missing.
    let arguments =
        ["--namespace", NAMESPACE, "--drain", "0s", "--certificate-secret", NAME, "--trust-settles", "2s"];
    let log = installation.control_plane.dir().join("provided.log");
    let ports = Ports { admission: installation.ports.admission, ..Ports::free().unwrap() };
    let _replica =
        Replica::launch(ports, installation.operator_kubeconfig(), log.clone(), &arguments).unwrap();
    let is_logged = |text: &'static str| {
        let log = log.clone();
        move || {
            let is_logged = std::fs::read_to_string(&log).unwrap_or_default().contains(text);
            async move { is_logged.then_some(()) }
        }
    };
    eventually(
        "it says what is missing",
        is_logged("\"webhook-certificate\" in namespace \"multigres-system\" does not exist"),
    )
    .await
    .unwrap();
    assert!(get(ports.ops, "/readyz").await.unwrap().contains("certificate"));

    let [old, new] =
        [1, 2].map(|times| Authority::generate(SystemTime::now(), LEAF_LIFETIME * times).unwrap());
    let mut secret = Secret { data: Some(provided(&old)), ..Secret::default() };
    secret.metadata.name = Some(NAME.to_owned());
    secret.type_ = Some("kubernetes.io/tls".to_owned());
    secrets(&installation).create(&PostParams::default(), &secret).await.unwrap();
    until_ready(ports).await;
    let namespace = installation.namespace("provided").await;
    namespace.until_webhooks_answer().await;
    let stream = Stream::start(&namespace);

    for authority in [&old, &new] {
        let patch = Patch::Merge(json!({ "data": provided(authority) }));
        secrets(&installation).patch(NAME, &PatchParams::default(), &patch).await.unwrap();
        let end =
            authority.anchor().not_after().duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs_f64();
        let presents = || async { metric(ports, AUTHORITY).await.filter(|presented| *presented >= end) };
        eventually("it presents the certificate", presents).await.unwrap();
    }
    let trusted: Bundle = [old.anchor().clone(), new.anchor().clone()].into_iter().collect();
    let both =
        || async { bundles(&installation).await.iter().all(|bundle| *bundle == trusted).then_some(()) };
    eventually("both authorities are trusted", both).await.unwrap();
    let damage = Patch::Merge(json!({ "data": { "ca.crt": null } }));
    secrets(&installation).patch(NAME, &PatchParams::default(), &damage).await.unwrap();
    eventually("it says what is wrong", is_logged("key \"ca.crt\" is missing")).await.unwrap();
    assert!(is_ready(ports).await, "a damaged Secret takes nothing away");
    println!("{} reviews without a failure", stream.assert_none_failed("certificates were replaced"));
}

#[tokio::test]
async fn the_operator_waits_for_an_unreachable_api_server_at_startup() {
    let options = Options { controllers: false, ..Options::default() };
    let installation = Installation::prepare(options).await.unwrap();
    let proxy = Proxy::start(installation.operator_kubeconfig()).await.unwrap();
    proxy.set(Network::Refuse);
    let log = installation.control_plane.dir().join("early.log");
    let arguments = ["--namespace", NAMESPACE, "--drain", "0s"];
    let mut replica = Replica::launch(installation.ports, proxy.kubeconfig(), log, &arguments).unwrap();
    let alive = || async {
        get(installation.ports.ops, "/livez").await.ok().filter(|answer| answer.contains("200 OK"))
    };
    eventually("it is alive", alive).await.unwrap();
    let not_ready = get(installation.ports.ops, "/readyz").await.unwrap();
    for gate in ["ca-bundle", "caches", "certificate", "crds", "identity", "installed-elsewhere", "lease"] {
        assert!(not_ready.contains(gate), "{gate}: {not_ready}");
    }
    // During this time, the operator neither ends nor becomes ready.
    tokio::select! {
        ended = replica.exit() => panic!("{ended:#}"),
        () = sleep(Duration::from_secs(5)) => {}
    }
    proxy.set(Network::Pass);
    until_ready(installation.ports).await;
}
