//! Finds the claims whose local volumes are gone with their node, and says what becomes of them.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use multigres_crds::kind::StoredObject;
use multigres_crds::labels;
use multigres_crds::v1alpha1::StringMap;
use multigres_planner::{Moment, Reason};

use super::{Child, Context, nodes, pods};
use crate::nodes::lost_node;
use crate::status::Trouble;
use crate::status::obstacle::claims_of;

/// Time for which a pod must be without a node. Nothing is read for the many pods that get one sooner.
pub const UNSCHEDULED: SignedDuration = SignedDuration::from_secs(30);
/// Time for which a deleted Node may join again with its disks, as after `kubeadm reset`.
const AWAITS_DELETED: Duration = Duration::from_mins(15);
/// Time for which a Node that is out of service may return. A stopped or fenced machine gets that taint too.
const AWAITS_STOPPED: Duration = Duration::from_hours(1);
/// Time in which the pod of a labeled claim is created anew. The label outlasts the return of its node, so it says nothing
/// about a later pod, which may only wait for the end of a drain.
const DECLARED_FOR: SignedDuration = SignedDuration::from_mins(15);
/// Time for which an answer is kept.
const INTERVAL: Duration = Duration::from_secs(5);

/// The last results of [`find`] for a child, by its arguments.
pub type Memory = BTreeMap<(StringMap, bool), (Moment, Vec<LostVolume>)>;

/// A claim whose volume is gone, and the pod that waits for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostVolume {
    pub claim: String,
    pub claim_uid: String,
    pub pod: String,
    pub pod_uid: String,
    pub verdict: Verdict,
    /// Its node. None if only a person knows it.
    node: Option<String>,
    /// The time for which its node is awaited, and the moment at which this process began that wait.
    wait: (Duration, Moment),
}

/// Tells if a lost volume may be replaced. Its owner must still check that no data depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    NeedsConsent,
    AwaitsReturn,
    Replace,
}

/// The lost volumes of a child's pods with these labels. `is_allowed` is the consent of the spec. Call this only while one of
/// the pods is not ready.
pub async fn find<K: Child>(
    child: &K,
    cx: &Context,
    selector: StringMap,
    is_allowed: bool,
) -> Vec<LostVolume> {
    let (memory, uid, now) = (&cx.memory.lost_volumes, child.uid_str(), cx.clock.moment());
    let (key, namespace) = ((selector, is_allowed), child.namespace_str());
    let mut before = match memory.update(uid, |known| known.get(&key).cloned()) {
        Some((at, lost)) if now.since(at) < INTERVAL => return lost,
        known => known.map_or_default(|(_, lost)| lost),
    };
    let Some(pods) = pods::list(cx, namespace, key.0.clone()).await else { return Vec::new() };
    let mut lost = Vec::new();
    for pod in &pods {
        // A pod that has run meanwhile has another uid when it waits again.
        let before = before.extract_if(.., |lost| Some(&lost.pod_uid) == pod.metadata.uid.as_ref()).next();
        lost.extend(of_pod(cx, namespace, pod, before, is_allowed).await);
    }
    memory.update(uid, |known| known.insert(key, (now, lost.clone())));
    lost
}

async fn of_pod(
    cx: &Context,
    namespace: &str,
    pod: &Pod,
    before: Option<LostVolume>,
    is_allowed: bool,
) -> Option<LostVolume> {
    pod.spec.as_ref().filter(|spec| spec.node_name.is_none())?;
    let created = pod.creation_timestamp()?.0;
    let waited = cx.clock.now().0.duration_since(created);
    if waited < UNSCHEDULED || pod.metadata.deletion_timestamp.is_some() {
        return None;
    }
    let claim = nodes::claim(cx, namespace, claims_of(pod).next()?).await?;
    let (nodes, volume) = (nodes::list(cx).await.unwrap_or_default(), nodes::volume(cx, &claim).await);
    let node = volume.as_ref().and_then(|volume| lost_node(&claim, volume, &nodes));
    // The operator's own reading outranks the label.
    let is_blind = nodes.is_empty() || volume.is_none();
    let declared =
        claim.labels().get(labels::LOST).and_then(|time| Timestamp::from_second(time.parse().ok()?).ok());
    let is_labeled = declared.is_some_and(|declared| created.duration_since(declared) <= DECLARED_FOR);
    let now = cx.clock.moment();
    let patience =
        if nodes.iter().any(|it| Some(&it.name) == node.as_ref()) { AWAITS_STOPPED } else { AWAITS_DELETED };
    // A stopped machine may be deleted in order to join again.
    let wait = before.as_ref().map(|it| it.wait).filter(|wait| wait.0 == patience).unwrap_or((patience, now));
    let verdict = match node {
        _ if is_labeled && (is_blind || node.is_some()) => Verdict::Replace,
        // A failed reading does not begin the wait anew, and ends none.
        None => return before.filter(|before| is_blind && before.verdict != Verdict::Replace),
        Some(_) if !is_allowed => Verdict::NeedsConsent,
        Some(_) if now.since(wait.1) < patience => Verdict::AwaitsReturn,
        Some(_) => Verdict::Replace,
    };
    let (claim_uid, pod_uid) = (claim.uid()?, pod.uid()?);
    Some(LostVolume { claim: claim.name_any(), claim_uid, pod: pod.name_any(), pod_uid, verdict, node, wait })
}

impl LostVolume {
    /// The beginning of a message.
    pub fn loss(&self) -> String {
        let node = self.node.as_ref().map_or_else(|| "its node".to_owned(), |node| format!("node {node}"));
        format!("The volume of PVC {} is lost with {node}", self.claim)
    }

    /// The problem for the status. `once` is the condition under which its owner replaces a volume.
    pub fn trouble<K: Child>(&self, child: &K, once: &str) -> Trouble {
        let (cluster, namespace) = (child.cluster(), child.namespace_str());
        let command = format!("kubectl multigres replace-lost {cluster} --namespace {namespace}");
        let next = match self.verdict {
            Verdict::NeedsConsent => format!("Unless the node returns, run {command}"),
            Verdict::AwaitsReturn => {
                let minutes = self.wait.0.as_secs() / 60;
                format!(
                    "It is replaced if the node stays away for {minutes} minutes. To replace it now, run {command}"
                )
            }
            Verdict::Replace => format!("It is replaced once {once}"),
        };
        let lasting = self.verdict == Verdict::NeedsConsent;
        Trouble { reason: Reason::VolumeLost, message: format!("{}. {next}.", self.loss()), lasting }
    }
}

/// One problem that names all lost volumes of a child, because its status shows only the first.
pub fn together(troubles: impl IntoIterator<Item = Trouble>) -> Option<Trouble> {
    troubles.into_iter().reduce(|first, next| Trouble {
        message: format!("{} {}", first.message, next.message),
        lasting: first.lasting || next.lasting,
        ..first
    })
}
