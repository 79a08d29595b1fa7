//! Managed etcds: observes the members, and replaces those that lost their volumes.

mod observation;
mod status;

use k8s_openapi::api::core::v1::Pod;
use kube::api::ApiResource;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::{TopoServer, TopoServerStatus};
use multigres_planner::etcd::{Bootstrap, MemberAction, MemberChange, quorum};

use self::observation::{EtcdObservation, SeenPod, access, observe};
use super::child::{Child, Pass, Report, StatusParts, own_fields, topology};
use super::context::Context;
use crate::build;
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::{Survey, Trouble};

/// Facts for the status of an etcd.
#[derive(Default)]
pub struct Findings {
    /// True if all members have started at least once.
    formed: bool,
    /// True if it still answers reads, but refuses the writes of the components.
    out_of_space: bool,
}

impl Child for TopoServer {
    own_fields!(TopoServerStatus);
    type Findings = Findings;

    async fn pass(&self, cx: &Context, pass: &mut Pass<'_>) -> (Findings, Report) {
        if self.spec.paused {
            let formed = self.status.as_ref().is_some_and(|status| status.formed);
            return (Findings { formed, out_of_space: false }, Report::default());
        }
        let peers = build::peers(self, &cx.environment);
        let seen = observe(self, cx, &peers).await;
        if self.spec.replaces_members() && self.spec.replicas > 1 && seen.formed {
            // The settings keep members without data out until they may join.
            let members = seen.state.as_ref().map(|state| state.members.as_slice());
            let settings = build::etcd_settings(self, &cx.environment, &Bootstrap::formed(&peers, members));
            for manifest in
                pass.wanted.manifests.iter_mut().filter(|manifest| manifest.key() == settings.key())
            {
                *manifest = settings.clone();
            }
        }
        pass.apply(self, cx).await;
        if !pass.has_failed() {
            pass.result.troubles.extend(execute_step(self, cx, &seen).await.err());
        }
        let out_of_space = seen.state.as_ref().is_some_and(|state| state.out_of_space);
        (Findings { formed: seen.formed, out_of_space }, status::report(self, cx, &seen))
    }

    fn status_from(&self, survey: &Survey, findings: Findings, parts: StatusParts) -> Self::Status {
        let members = usize::try_from(self.spec.replicas).unwrap_or_default();
        let has_quorum = usize::try_from(survey.ready()).is_ok_and(|ready| ready >= quorum(members));
        TopoServerStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            available: (has_quorum && !findings.out_of_space).into(),
            formed: findings.formed,
            ready_replicas: survey.ready(),
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(None),
        }
    }
}

/// Executes the next step of a replacement.
async fn execute_step(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> Result<(), Trouble> {
    let Some(step) = &seen.plan.step else { return Ok(()) };
    let namespace = server.namespace_str();
    let etcd = access(cx, server, namespace).await?;
    let pod = &step.pod;
    let (reason, note) = match &step.action {
        MemberAction::Change(change) => {
            topology::written(cx.topology.change_members(&etcd, change).await)?;
            match change {
                MemberChange::Remove(id) => {
                    let note = format!("Member {id:x} of {pod} was removed from etcd: its volume is empty");
                    (EventReason::EtcdMemberRemoved, note)
                }
                MemberChange::AddLearner(_) => (
                    EventReason::EtcdMemberAdded,
                    format!("{pod} was added to etcd as a new member, without a vote yet"),
                ),
                MemberChange::Promote(_) => {
                    (EventReason::EtcdMemberPromoted, format!("{pod} votes in etcd again"))
                }
            }
        }
        MemberAction::Restart => {
            restart(cx, namespace, seen.pods.iter().find(|seen| seen.peer.name == *pod)).await?;
            (EventReason::PodDeleted, format!("Pod {pod} was deleted: its etcd may join now"))
        }
    };
    tracing::info!(server = server.name_any(), note, "etcd");
    cx.events.normal(&server.object_ref(&()), reason, note).await;
    Ok(())
}

/// Deletes a pod that serves nothing, so that etcd starts again without the kubelet's back-off.
async fn restart(cx: &Context, namespace: &str, pod: Option<&SeenPod>) -> Result<(), Trouble> {
    let Some((pod, uid)) = pod.and_then(|pod| Some((pod, pod.uid.as_ref()?))) else { return Ok(()) };
    let key = ObjectKey::new("Pod", namespace, &pod.peer.name);
    let resource = ApiResource::erase::<Pod>(&());
    cx.applier.delete_identified(&resource, &key, uid).await.map_err(Trouble::from)
}
