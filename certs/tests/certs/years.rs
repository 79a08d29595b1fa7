//! Simulates years in which replicas of the operator replace their authorities, while replicas, Secrets and clocks
//! fail.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use multigres_certs::{
    BACKDATE, Bundle, Keyring, LEAF_LIFETIME, Leaf, ServerName, Sightings, Step, Stored, Timing, View,
    is_trusted, plan,
};
use proptest::prelude::*;
use rustls::RootCertStore;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::ServerCertVerifier;
use rustls_pki_types::{CertificateDer, UnixTime};

const NAME: &str = "operator.multigres.svc";
const DAY: u64 = 24 * 60 * 60;
/// Longest time for which an API server may still use a replaced bundle, in seconds.
const LAG: u64 = 30;
const REPLICAS: usize = 3;

#[derive(Clone, Debug)]
enum Event {
    Pass { seconds: u64 },
    Restart { replica: usize },
    Down { replica: usize },
    Partition { replica: usize },
    Heal,
    Lead { leaders: Vec<usize> },
    DeleteSecret,
    MixUpKeys,
    Garble,
    Wipe { configuration: usize },
    Skew { replica: usize, seconds: i64 },
}

fn event() -> impl Strategy<Value = Event> {
    let replica = 0..REPLICAS;
    prop_oneof![
        4 => (1..100_u64).prop_map(|seconds| Event::Pass { seconds }),
        8 => (1..20 * DAY).prop_map(|seconds| Event::Pass { seconds }),
        2 => replica.clone().prop_map(|replica| Event::Restart { replica }),
        1 => replica.clone().prop_map(|replica| Event::Down { replica }),
        1 => replica.clone().prop_map(|replica| Event::Partition { replica }),
        2 => Just(Event::Heal),
        3 => prop::sample::subsequence(vec![0, 1, 2], 0..=2).prop_map(|leaders| Event::Lead { leaders }),
        1 => Just(Event::DeleteSecret),
        1 => Just(Event::MixUpKeys),
        1 => Just(Event::Garble),
        1 => (0..2_usize).prop_map(|configuration| Event::Wipe { configuration }),
        1 => (replica.clone(), -1800..1800_i64).prop_map(|(replica, seconds)| Event::Skew { replica, seconds }),
        1 => (replica, -1000..1000_i64)
            .prop_map(|(replica, days)| Event::Skew { replica, seconds: days * DAY.cast_signed() }),
    ]
}

type Fields = BTreeMap<String, Vec<u8>>;

/// The objects that an API server stores.
#[derive(Clone, Default)]
struct Server {
    version: u64,
    secret: Option<Fields>,
    /// The parsed content of the Secret.
    stored: Option<Stored<Keyring>>,
    bundles: [Bundle; 2],
}

struct Replica {
    up: bool,
    partitioned: bool,
    skew: i64,
    seen: Server,
    memory: Option<Keyring>,
    leaf: Option<Leaf>,
    sightings: Sightings,
    /// Time at which all bundles trusted the replica again after a wipe. `u64::MAX` until then.
    trusted_since: u64,
}

impl Replica {
    fn new() -> Self {
        Self {
            up: true,
            partitioned: false,
            skew: 0,
            seen: Server::default(),
            memory: None,
            leaf: None,
            sightings: Sightings::default(),
            trusted_since: 0,
        }
    }

    /// The operator compares its clock with that of the API server. While they differ by more than [`BACKDATE`], it
    /// changes nothing and is not ready.
    fn has_right_clock(&self) -> bool {
        self.skew.unsigned_abs() <= BACKDATE.as_secs()
    }

    fn restart(&mut self) {
        *self = Self { skew: self.skew, trusted_since: self.trusted_since, ..Self::new() };
    }
}

struct World {
    /// Seconds since the start of the simulation.
    now: u64,
    timing: Timing,
    server: Server,
    history: Vec<(u64, Bundle)>,
    replicas: Vec<Replica>,
    leaders: Vec<usize>,
    rotations: usize,
}

fn at(seconds: u64) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000 + seconds)
}

impl World {
    fn new() -> Self {
        let replicas = (0..REPLICAS).map(|_| Replica::new()).collect();
        let (server, history) = (Server::default(), Vec::new());
        Self { now: 0, timing: Timing::default(), server, history, replicas, leaders: vec![0], rotations: 0 }
    }

    fn clock(&self, replica: usize) -> SystemTime {
        let skew = Duration::from_secs(self.replicas[replica].skew.unsigned_abs());
        if self.replicas[replica].skew < 0 { at(self.now) - skew } else { at(self.now) + skew }
    }

    /// Writes the Secret, unless an object was changed after this replica read them. Returns true if it was
    /// written.
    fn store(&mut self, replica: usize, keyring: &Keyring) -> bool {
        if self.replicas[replica].seen.version != self.server.version {
            return false;
        }
        let fields = keyring.to_fields().into_iter();
        let fields =
            fields.filter_map(|(name, value)| Some((name.to_owned(), value?.into_bytes()))).collect();
        self.edit_secret(|secret| *secret = Some(fields));
        self.written(replica);
        true
    }

    fn written(&mut self, replica: usize) {
        self.server.version += 1;
        self.replicas[replica].seen = self.server.clone();
        let live = self.server.bundles.iter().map(|bundle| (self.now, bundle.clone()));
        self.history.extend(live);
    }

    fn inject(&mut self, replica: usize, anchors: &Bundle, now: SystemTime) -> bool {
        if self.replicas[replica].seen.version != self.server.version {
            return false;
        }
        for bundle in &mut self.server.bundles {
            let amended = bundle.amended(anchors, now);
            *bundle = amended.unwrap_or_else(|| bundle.clone());
        }
        self.written(replica);
        true
    }

    fn step(&mut self, replica: usize) -> bool {
        let (now, timing, stored) =
            (self.clock(replica), self.timing, self.replicas[replica].seen.stored.clone());
        let stored = stored.unwrap_or(Stored::Missing);
        if let Stored::Kept(keyring) = &stored {
            self.replicas[replica].memory = Some(keyring.clone());
        }
        if !self.replicas[replica].has_right_clock() {
            return false;
        }
        let memory = self.replicas[replica].memory.clone();
        let generate = || Keyring::generate(now, &timing).unwrap();
        match plan(&self.view(replica), &stored, memory.as_ref()) {
            Step::Restore => self.store(replica, &memory.unwrap()),
            Step::Create => self.store(replica, &generate()),
            Step::Recover => self.store(replica, &memory.unwrap_or_else(generate)),
            Step::Stage => self.store(replica, &memory.unwrap().stage(now, &timing).unwrap()),
            Step::Promote => {
                self.rotations += 1;
                self.store(replica, &memory.unwrap().promote(now, &timing).unwrap())
            }
            Step::Inject(anchors) => self.inject(replica, &anchors, now),
            Step::Present => {
                let authority = memory.as_ref().unwrap().current();
                let names = [ServerName::try_from(NAME).unwrap()];
                let credentials = authority.issue(&names, now, LEAF_LIFETIME).unwrap();
                let anchors = [authority.anchor().clone()].into_iter().collect();
                self.replicas[replica].leaf = Some(Leaf { credentials, anchors });
                true
            }
            Step::Wait => false,
        }
    }

    fn view(&self, replica: usize) -> View<'_> {
        let Replica { seen, sightings, leaf, .. } = &self.replicas[replica];
        View {
            now: self.clock(replica),
            leads: self.leaders.contains(&replica),
            live: &seen.bundles,
            sightings,
            leaf: leaf.as_ref(),
            timing: &self.timing,
        }
    }

    fn tick(&mut self, replica: usize) {
        if !self.replicas[replica].up {
            return;
        }
        let mut steps = 0;
        loop {
            let reads = !self.replicas[replica].partitioned;
            let state = &mut self.replicas[replica];
            if reads {
                state.seen = self.server.clone();
            }
            state.sightings.update(Duration::from_secs(self.now), &state.seen.bundles);
            if !self.step(replica) {
                break;
            }
            steps += 1;
            assert!(steps < 12, "replica {replica} never rests");
        }
        let state = &mut self.replicas[replica];
        let covered = |leaf: &Leaf| self.server.bundles.iter().all(|bundle| bundle.covers(&leaf.anchors));
        if state.trusted_since == u64::MAX && !state.partitioned && state.leaf.as_ref().is_some_and(covered) {
            state.trusted_since = self.now;
        }
    }

    /// Checks that every API server accepts the certificates of all ready replicas.
    fn check(&self) {
        for replica in 0..REPLICAS {
            let state = &self.replicas[replica];
            let is_ready = state.up && state.has_right_clock() && is_trusted(&self.view(replica));
            if !is_ready || state.trusted_since > self.now {
                continue;
            }
            let leaf = state.leaf.as_ref().unwrap();
            let since = state.trusted_since.max(self.now.saturating_sub(LAG));
            for (index, (_, bundle)) in self.history.iter().enumerate() {
                // Before the installation and after a wipe, API servers trust no certificate.
                if bundle.is_empty() {
                    continue;
                }
                // The history alternates between both configurations, so the next bundle of the same one is two
                // entries later.
                let until = self.history.get(index + 2).map_or(u64::MAX, |(at, _)| *at);
                if until < since || (until == self.now && until <= state.trusted_since) {
                    continue;
                }
                let accepted = verify(leaf, bundle, self.now);
                assert!(accepted.is_ok(), "replica {replica} at day {}: {accepted:?}", self.now / DAY);
            }
        }
    }

    fn pass(&mut self, mut seconds: u64) {
        while seconds > 0 {
            let next = seconds.min(if seconds > 600 { DAY / 4 } else { 10 });
            self.now += next;
            seconds -= next;
            self.round();
        }
    }

    fn round(&mut self) {
        for turn in 0..REPLICAS {
            self.tick((turn + usize::try_from(self.now).unwrap()) % REPLICAS);
            self.check();
        }
        let old = self.now.saturating_sub(LAG * 10);
        while self.history.len() > 4 && self.history[2].0 < old && self.history[3].0 < old {
            self.history.drain(..2);
        }
    }

    fn suffer(&mut self, event: &Event) {
        match event {
            Event::Pass { seconds } => self.pass(*seconds),
            Event::Restart { replica } => self.replicas[*replica].restart(),
            Event::Down { replica } => self.replicas[*replica].up = false,
            Event::Partition { replica } => self.replicas[*replica].partitioned = true,
            Event::Heal => {
                for replica in &mut self.replicas {
                    replica.partitioned = false;
                    if !replica.has_right_clock() {
                        replica.skew = 0;
                    }
                    if !replica.up {
                        replica.restart();
                    }
                }
            }
            Event::Lead { leaders } => self.leaders.clone_from(leaders),
            Event::DeleteSecret => self.edit_secret(|secret| *secret = None),
            Event::MixUpKeys => self.edit_secret(|secret| {
                if let Some(fields) = secret {
                    let other = Keyring::generate(at(0), &Timing::default()).unwrap();
                    let key = other.to_fields().remove("tls.key").unwrap().unwrap();
                    fields.insert("tls.key".to_owned(), key.into_bytes());
                }
            }),
            Event::Garble => self.edit_secret(|secret| {
                if let Some(fields) = secret {
                    fields.insert("tls.crt".to_owned(), b"\xff-----BEGIN".to_vec());
                }
            }),
            Event::Wipe { configuration } => self.wipe(*configuration),
            Event::Skew { replica, seconds } => self.replicas[*replica].skew = *seconds,
        }
        self.pass(120);
    }

    fn wipe(&mut self, configuration: usize) {
        self.server.bundles[configuration] = Bundle::default();
        self.server.version += 1;
        self.history.clear();
        for replica in &mut self.replicas {
            replica.trusted_since = u64::MAX;
        }
    }

    fn edit_secret(&mut self, edit: impl FnOnce(&mut Option<Fields>)) {
        edit(&mut self.server.secret);
        self.server.stored = self.server.secret.as_ref().map(|fields| match Keyring::from_fields(fields) {
            Ok(keyring) => Stored::Kept(keyring),
            Err(error) => Stored::Malformed(error.to_string()),
        });
        self.server.version += 1;
    }

    /// Repairs everything, as an administrator does at least every month. All replicas must then be trusted.
    fn recover(&mut self) {
        self.suffer(&Event::Heal);
        self.suffer(&Event::Lead { leaders: vec![usize::try_from(self.now).unwrap() % REPLICAS] });
        for replica in 0..REPLICAS {
            assert!(
                is_trusted(&self.view(replica)),
                "replica {replica} is not trusted at day {}",
                self.now / DAY
            );
        }
    }
}

type Verdict = Result<(), String>;

fn verify(leaf: &Leaf, bundle: &Bundle, seconds: u64) -> Verdict {
    thread_local! {
        /// Certificates whose chain was verified before.
        static KNOWN: RefCell<HashSet<Vec<u8>>> = RefCell::default();
    }
    let now = at(seconds);
    if leaf.credentials.not_after() <= now {
        return Err("expired".to_owned());
    }
    let certificate = leaf.credentials.certificates()[0].clone();
    // The chain of a certificate is verified only once, but its validity each time.
    if !leaf.anchors.iter().all(|anchor| anchor.is_valid(now)) {
        return Err("the authority is not valid".to_owned());
    }
    if bundle.covers(&leaf.anchors) && KNOWN.with_borrow(|known| known.contains(certificate.as_ref())) {
        return Ok(());
    }
    let verdict = verify_chain(&certificate, bundle, now);
    if verdict.is_ok() {
        KNOWN.with_borrow_mut(|known| known.insert(certificate.to_vec()));
    }
    verdict
}

fn verify_chain(certificate: &CertificateDer<'_>, bundle: &Bundle, now: SystemTime) -> Verdict {
    let mut roots = RootCertStore::empty();
    for anchor in bundle.iter() {
        roots.add(CertificateDer::from(anchor.der().to_vec())).unwrap();
    }
    let provider = Arc::new(multigres_certs::crypto_provider());
    let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build();
    let verifier = verifier.map_err(|error| error.to_string())?;
    let now = UnixTime::since_unix_epoch(now.duration_since(SystemTime::UNIX_EPOCH).unwrap());
    let name = ServerName::try_from(NAME).unwrap();
    let verdict = verifier.verify_server_cert(certificate, &[], &name, &[], now);
    verdict.map(drop).map_err(|error| error.to_string())
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, ..ProptestConfig::default() })]

    /// No API server ever refuses the certificate of a ready replica, and all replicas become ready after each
    /// month of failures.
    #[test]
    fn no_certificate_is_ever_refused(months in prop::collection::vec(prop::collection::vec(event(), 0..6), 30..50)) {
        let mut world = World::new();
        world.recover();
        for events in &months {
            for event in events {
                world.suffer(event);
            }
            world.recover();
            world.pass(10 * DAY);
        }
    }
}

#[test]
fn old_authorities_are_removed_from_bundles() {
    let mut world = World::new();
    let mut most = 0;
    for _ in 0..3 * 365 {
        world.pass(DAY);
        most = most.max(world.server.bundles[0].iter().count());
    }
    assert_eq!(world.rotations, 4);
    assert_eq!(most, 2);
}

/// If the replicas waited until the bundle has settled, nobody would answer reviews for a minute.
#[test]
fn replicas_are_ready_as_soon_as_a_deleted_bundle_is_restored() {
    let mut world = World::new();
    world.pass(300 * DAY);
    assert_eq!(world.server.bundles[0].iter().count(), 2, "the authority was replaced");
    for configuration in [0, 1] {
        world.wipe(configuration);
        world.pass(10);
        for replica in 0..REPLICAS {
            assert!(is_trusted(&world.view(replica)), "replica {replica}");
        }
    }
}

/// `kubectl replace --force` deletes the webhook configurations and creates them without bundles.
#[test]
fn replicas_do_not_wait_for_the_bundles_of_recreated_configurations() {
    let timing = Timing::default();
    let authority = multigres_certs::Authority::generate(at(0), timing.authority).unwrap();
    let full = [(); 2].map(|()| [authority.anchor().clone()].into_iter().collect::<Bundle>());
    let empty = [(); 2].map(|()| Bundle::default());
    let mut sightings = Sightings::default();
    for (seconds, live, is_settled) in
        [(0, &full[..], false), (60, &full, true), (61, &[], true), (62, &empty, true), (63, &full, true)]
    {
        sightings.update(Duration::from_secs(seconds), live);
        assert_eq!(sightings.settled(authority.anchor(), timing.settle), is_settled, "{seconds}");
    }
}
