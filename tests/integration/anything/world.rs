//! A random sequence of steps in a namespace: edits of a user, drift and faults.

use std::collections::{BTreeMap, BTreeSet};

use multigres_crds::resolve;
use multigres_crds::v1alpha1::MultiShard;
use multigres_operator::build::secrets;
use rand::rngs::ChaCha12Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};
use strum::VariantArray;

use super::compare::names;
use super::drift::{Drift, edit_secret};
use super::edits::{self, Edit};
use super::faults::{Fault, Operator};
use super::objects::{CLUSTERS, Key, Requests, STATEFUL_SETS, path, text};
use super::shards::{self, CHANGE_SHARDS};
use crate::installation::{Namespace, eventually};

/// Name of the cluster of every sequence.
pub const CLUSTER: &str = "any";

/// Name of the step that edits or deletes a connection Secret.
pub const EDIT_SECRET: &str = "EditSecret";

/// Number of steps of each kind that succeeded, were refused, or got no response.
#[derive(Default)]
pub struct Counts(pub BTreeMap<(&'static str, &'static str), [usize; 3]>);

impl Counts {
    pub fn count(&mut self, sort: &'static str, step: &'static str, code: u16) {
        let column = match code {
            0..300 => 0,
            500.. => 2,
            _ => 1,
        };
        self.0.entry((sort, step)).or_default()[column] += 1;
    }

    pub fn add(&mut self, sort: &'static str, step: &'static str, times: usize) {
        self.0.entry((sort, step)).or_default()[0] += times;
    }
}

/// A sequence of random steps.
pub struct World {
    pub seed: u64,
    pub namespace: String,
    rng: ChaCha12Rng,
    /// Objects of all specs that were ever stored.
    pub explained: BTreeSet<Key>,
    /// True if a stored spec has allowed the deletion of data.
    pub allows_deletion_of_data: bool,
    /// True once the cluster was deleted.
    pub was_deleted: bool,
    /// Databases for which a stored spec has named a password Secret of the user.
    own_passwords: BTreeSet<String>,
    /// True once a Secret was edited or deleted.
    edited_a_secret: bool,
    /// The steps so far, for the analysis of a failure.
    pub log: Vec<String>,
}

impl World {
    pub fn new(seed: u64, namespace: String) -> Self {
        Self {
            seed,
            namespace,
            rng: ChaCha12Rng::seed_from_u64(seed),
            explained: BTreeSet::new(),
            allows_deletion_of_data: false,
            was_deleted: false,
            own_passwords: BTreeSet::new(),
            edited_a_secret: false,
            log: Vec::new(),
        }
    }

    /// A copy of the generator. A step that uses it does not change the other steps of recorded seeds.
    fn aside(&self) -> ChaCha12Rng {
        ChaCha12Rng::deserialize_state(&self.rng.serialize_state())
    }

    pub fn path(&self) -> String {
        path(CLUSTERS, &self.namespace, CLUSTER)
    }

    /// Makes a random step.
    pub async fn step(&mut self, operator: &Operator, requests: &Requests, counts: &mut Counts) {
        match self.rng.random_range(0..100) {
            0..20 => {
                let fault = *Fault::VARIANTS.choose(&mut self.rng).unwrap();
                let draw = self.rng.random_range(0..10);
                self.log.push(format!("{fault:?} {draw}"));
                operator.fail(fault, draw, self.edit(requests, counts)).await;
            }
            20..45 => {
                let drift = *Drift::VARIANTS.choose(&mut self.rng).unwrap();
                let within = Namespace::named(&operator.installation, &self.namespace);
                let code = drift.apply(requests, &within, &mut self.rng).await;
                self.log.push(format!("{drift:?}: {code:?}"));
                counts.count("drift", drift.into(), code.unwrap_or(404));
                let mut aside = self.aside();
                if aside.random_ratio(1, 3) {
                    let code = edit_secret(requests, &self.namespace, &mut aside).await;
                    self.log.push(format!("{EDIT_SECRET}: {code}"));
                    counts.count("drift", EDIT_SECRET, code);
                    self.edited_a_secret |= code < 300;
                }
            }
            45..50 => {
                let (code, _) = requests.delete(&self.path(), "Background").await;
                self.log.push(format!("delete: {code}"));
                counts.count("cluster", "Delete", code);
                self.was_deleted |= code < 300;
            }
            _ => self.edit(requests, counts).await,
        }
    }

    /// Makes a random edit of the cluster.
    async fn edit(&mut self, requests: &Requests, counts: &mut Counts) {
        let (code, mut cluster) = requests.get(&self.path()).await;
        if code == 404 {
            return self.create(requests, counts).await;
        }
        let mut edit = *Edit::VARIANTS.choose(&mut self.rng).unwrap();
        shards::hidden_from(&mut cluster["spec"], |spec| {
            while !edit.apply(spec, CLUSTER, &self.namespace, &mut self.rng) {
                edit = *Edit::VARIANTS.choose(&mut self.rng).unwrap();
            }
        });
        let is_stored = self.store(edit.into(), &cluster["spec"], requests, counts).await;
        let mut aside = self.aside();
        if is_stored && aside.random_ratio(1, 6) {
            shards::change(&mut cluster["spec"], &mut aside);
            self.store(CHANGE_SHARDS, &cluster["spec"], requests, counts).await;
        }
    }

    /// Replaces the spec. Returns true if this was accepted.
    async fn store(
        &mut self,
        edit: &'static str,
        spec: &Value,
        requests: &Requests,
        counts: &mut Counts,
    ) -> bool {
        // Do not compare the resource version, because the operator changes it with each status.
        let patch = json!([{ "op": "replace", "path": "/spec", "value": spec }]);
        let (code, answer) = requests.patch(&self.path(), patch).await;
        self.note(edit, code, &answer);
        counts.count("edit", edit, code);
        code < 300
    }

    pub async fn create(&mut self, requests: &Requests, counts: &mut Counts) {
        let mut cluster = edits::cluster(CLUSTER);
        for _ in 0..self.rng.random_range(0..3) {
            let edit = *Edit::VARIANTS.choose(&mut self.rng).unwrap();
            edit.apply(&mut cluster["spec"], CLUSTER, &self.namespace, &mut self.rng);
        }
        let at = self.path();
        let (code, answer) = requests.create(at.rsplit_once('/').unwrap().0, &cluster).await;
        self.note("create", code, &answer);
        counts.count("cluster", "Create", code);
    }

    fn note(&mut self, what: &str, code: u16, answer: &Value) {
        let message = answer["message"].as_str().unwrap_or_default();
        self.log.push(format!("{what}: {code} {message}"));
        if code < 300 {
            self.explained.extend(names(answer));
            let with_own = shards(answer).into_iter().filter(|shard| !shard.spec.password.generated);
            self.own_passwords.extend(with_own.map(|shard| shard.spec.database));
            let policy = &answer["spec"]["persistentVolumeClaimRetentionPolicy"];
            self.allows_deletion_of_data |= policy.to_string().contains("\"Delete\"");
        }
    }

    /// Lets the operator finish its work, and returns the stored spec.
    pub async fn finish(&mut self, requests: &Requests) -> Option<Value> {
        let at = self.path();
        let attempt = || async {
            let (code, cluster) = requests.get(&at).await;
            if code == 404 {
                return Some(None);
            }
            if !cluster["metadata"]["deletionTimestamp"].is_null() {
                return None;
            }
            // Both fields make the operator keep databases that the spec no longer contains.
            let holds_back = ["paused", "deletionProtection"].map(|field| cluster["spec"][field] == true);
            if !holds_back.contains(&true) {
                return Some(Some(cluster));
            }
            requests.merge(&at, json!({ "spec": { "paused": false, "deletionProtection": false } })).await;
            None
        };
        let stored =
            eventually("the cluster is stored with nothing that holds the operator back, or gone", attempt)
                .await
                .unwrap();
        self.explained.extend(stored.iter().flat_map(names));
        self.log.push(format!("stored: {}", stored.as_ref().unwrap_or_default()["spec"]));
        if let Some(cluster) = &stored {
            self.supply_passwords(cluster, requests).await;
        }
        if self.edited_a_secret {
            trigger_reconciliation(requests, &self.namespace).await;
        }
        stored.map(|cluster| cluster["spec"].clone())
    }

    /// Creates the password Secret of each database that no longer names the user's own, as `PasswordMissing` asks. The
    /// operator generates no password for existing data.
    async fn supply_passwords(&self, cluster: &Value, requests: &Requests) {
        for shard in shards(cluster) {
            if shard.spec.password.generated && self.own_passwords.contains(&shard.spec.database) {
                let secret = secrets::password(&shard, "theUsersOwnPassword").body;
                let at = format!("/api/v1/namespaces/{}/secrets", self.namespace);
                let (code, answer) = requests.create(&at, &secret).await;
                assert!(code == 201 || code == 409, "{answer}");
            }
        }
    }
}

/// The shards of a stored cluster.
fn shards(cluster: &Value) -> Vec<MultiShard> {
    resolve::children(&serde_json::from_value(cluster.clone()).unwrap()).shards
}

/// Makes the operator look at the shards now, instead of at their next poll. A Secret that was both created and edited
/// while its watch was dropped appears as a new one, which triggers no reconciliation.
async fn trigger_reconciliation(requests: &Requests, namespace: &str) {
    for set in requests.list(STATEFUL_SETS, Some(namespace)).await {
        let at = path(STATEFUL_SETS, namespace, &text(&set["metadata"]["name"]));
        requests.merge(&at, json!({ "spec": { "minReadySeconds": 3 } })).await;
    }
}
