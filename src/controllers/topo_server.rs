//! Managed etcds: observes the members, changes them, and replaces their pods.

mod nodes;
mod observation;
mod status;

use std::ops::Range;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::{Api, ApiResource};
use multigres_crds::kind::StoredObject;
use multigres_crds::names;
use multigres_crds::v1alpha1::{TopoServer, TopoServerSpec, TopoServerStatus};
use multigres_planner::etcd::{Bootstrap, MemberAction, MemberChange, quorum};

pub use self::nodes::Memory;
use self::observation::{EtcdObservation, MOST_MEMBERS, access, observe};
use super::child::termination::terminates;
use super::child::{Child, Context, ContextWith, Pass, Report, StatusParts, own_fields, spread, topology};
use crate::build::{self, Build, data_claim_name};
use crate::client::evict;
use crate::events::EventReason;
use crate::observe::ObjectKey;
use crate::status::{Survey, Trouble};

/// Facts for the status of an etcd.
#[derive(Default)]
pub struct Findings {
    /// True if all members have started at least once.
    formed: bool,
    /// Number of pods up to the last member with a vote, if it is known.
    members: Option<i32>,
    /// Number of ready members, also of those that are no longer wanted.
    ready: i32,
    /// True if it still answers reads, but refuses the writes of the components.
    out_of_space: bool,
    ready_for_tls: bool,
}

impl Child for TopoServer {
    own_fields!(TopoServerStatus, Findings, Memory);

    async fn pass(&self, cx: &ContextWith<Memory>, pass: &mut Pass<'_>) -> (Findings, Report) {
        if self.spec.paused {
            let TopoServerStatus { formed, members, .. } = self.status.clone().unwrap_or_default();
            let report = Report {
                conditions: Vec::from_iter(spread::unchanged(self, cx).condition),
                ..Report::default()
            };
            return (Findings { formed, members, ..Findings::default() }, report);
        }
        let seen = observe(self, cx).await;
        if seen.size != self.spec.replicas {
            // A member keeps its pod until it is removed.
            let spec = TopoServerSpec { replicas: seen.size, ..self.spec.clone() };
            pass.wanted.manifests = Self { spec, ..self.clone() }.build(&cx.environment);
        }
        if seen.size > 1 && seen.formed {
            // The settings keep members without data out until they may join.
            let peers = build::peers(self, &cx.environment, seen.size);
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
            pass.result
                .troubles
                .extend(delete_removed_volumes(self, cx, &seen, seen.size..MOST_MEMBERS).await.err());
            pass.result.troubles.extend(execute_step(self, cx, &seen).await.err());
        }
        let out_of_space = seen.state.as_ref().is_some_and(|state| state.out_of_space);
        let mut report = status::report(self, &seen);
        nodes::keep_up(self, cx, &seen, !pass.has_failed(), &mut report).await;
        (
            Findings {
                formed: seen.formed,
                members: seen.members,
                ready: seen.ready,
                out_of_space,
                ready_for_tls: seen.is_ready_for_tls,
            },
            report,
        )
    }

    fn lasting_findings(&self) -> Findings {
        let TopoServerStatus { formed, members, ready_for_tls, .. } = self.status.clone().unwrap_or_default();
        Findings { formed, members, ready_for_tls, ..Findings::default() }
    }

    fn status_from(&self, survey: &Survey, findings: Findings, parts: StatusParts) -> Self::Status {
        let members = usize::try_from(findings.members.unwrap_or(self.spec.replicas)).unwrap_or_default();
        let has_quorum =
            usize::try_from(survey.ready().max(findings.ready)).is_ok_and(|ready| ready >= quorum(members));
        TopoServerStatus {
            observed_generation: parts.observed_generation,
            conditions: parts.conditions,
            available: (has_quorum && !findings.out_of_space).into(),
            formed: findings.formed,
            ready_for_tls: findings.ready_for_tls,
            members: findings.members,
            ready_replicas: survey.ready(),
            internal_certificate: parts.internal_certificate,
            rollout: survey.rollout(None),
        }
    }
}

/// Deletes the claims of removed members, whatever the retention policy says. etcd never accepts their data again, so
/// a later member with the same name could not start.
async fn delete_removed_volumes(
    server: &TopoServer,
    cx: &Context,
    seen: &EtcdObservation,
    ordinals: Range<i32>,
) -> Result<(), Trouble> {
    if !seen.manages_members {
        return Ok(());
    }
    let resource = ApiResource::erase::<PersistentVolumeClaim>(&());
    for (key, claim) in
        cx.objects.labeled(server.namespace_str(), &resource.kind, &server.spec.labels().selector())
    {
        let is_of =
            |ordinal| key.name == data_claim_name(&names::instance(server.spec.names().name(), ordinal));
        if !claim.deleting && ordinals.clone().any(is_of) {
            cx.applier.delete_identified(&resource, &key, &claim.uid).await?;
        }
    }
    Ok(())
}

/// Executes the next step of the plan.
async fn execute_step(server: &TopoServer, cx: &Context, seen: &EtcdObservation) -> Result<(), Trouble> {
    let Some(step) = &seen.plan.step else { return Ok(()) };
    let namespace = server.namespace_str();
    let pod = &step.pod;
    let uid = seen.pods.iter().find(|seen| seen.peer.name == *pod).and_then(|seen| seen.uid.as_deref());
    let delete = async |uid| {
        let key = ObjectKey::new("Pod", namespace, pod);
        cx.applier.delete_identified(&ApiResource::erase::<Pod>(&()), &key, uid).await
    };
    let (reason, note) = match (&step.action, uid) {
        (MemberAction::Change(change), _) => {
            let etcd = access(cx, server, namespace).await?;
            topology::written(etcd.change_members(change).await)?;
            match change {
                MemberChange::Remove(id) => {
                    let surplus = seen.surplus_ordinal(server, pod);
                    // At once, because the member may be wanted again by the next pass.
                    if let Some((ordinal, uid)) = surplus.zip(uid) {
                        delete_removed_volumes(server, cx, seen, ordinal..ordinal + 1).await?;
                        delete(uid).await?;
                    }
                    let why =
                        if surplus.is_some() { "the spec has fewer members" } else { "its volume is empty" };
                    (
                        EventReason::EtcdMemberRemoved,
                        format!("Member {id:x} of {pod} was removed from etcd: {why}"),
                    )
                }
                MemberChange::AddLearner(_) => (
                    EventReason::EtcdMemberAdded,
                    format!("{pod} was added to etcd as a new member, without a vote yet"),
                ),
                MemberChange::Promote(_) => (EventReason::EtcdMemberPromoted, format!("{pod} votes in etcd")),
                MemberChange::Readdress(_, urls) => {
                    tracing::info!(pod, urls = urls.join(","), "changed the address of a member of etcd");
                    return Ok(());
                }
            }
        }
        (_, None) => return Ok(()),
        (MemberAction::Restart, Some(uid)) => {
            delete(uid).await?;
            (EventReason::PodDeleted, format!("Pod {pod} was deleted: its etcd may join now"))
        }
        (MemberAction::Renew, Some(uid)) => {
            delete(uid).await?;
            (EventReason::PodDeleted, format!("Pod {pod} was deleted: it is outdated and not ready"))
        }
        (MemberAction::Evict, Some(uid)) => {
            if !terminates(pod, evict(&Api::namespaced(cx.client.clone(), namespace), pod, uid, None).await)?
            {
                return Ok(());
            }
            (EventReason::PodEvicted, format!("Pod {pod} was evicted: it is outdated"))
        }
    };
    tracing::info!(server = server.name_any(), note, "etcd");
    cx.events.of_pod(server, pod, reason, note).await;
    Ok(())
}
