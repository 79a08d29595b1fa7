//! Observes the server of a backup volume, and gives it the template that the planner allows.

use std::time::Duration;

use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use kube::runtime::reflector::ObjectRef;
use kube::{Api, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::labels::{self, Labels};
use multigres_crds::v1alpha1::MultiShard;
use multigres_planner::Reason;
use multigres_planner::backup::survey::Fault;
use multigres_planner::shard::ShardState;
use multigres_planner::upkeep::repository::Repository;
use multigres_planner::upkeep::server::{
    self, Awaited, Client, Health, Images, Server, Step, Template, is_other_version,
};
use serde_json::json;

use crate::api_error;
use crate::apply::{Drift, MANAGER};
use crate::build::{Manifest, backup_server};
use crate::controllers::child::{Pass, pods, upgrade};
use crate::controllers::shard::Context;
use crate::observe::{FailedCheck, ObjectKey, Observed};
use crate::status::obstacle::without_image;

/// Time after which a pod that cannot pull an image counts as lacking it. It also limits how often two are tried in turn.
const PULLS_WITHIN: Duration = Duration::from_secs(30);

/// The plan for the server of a shard. The default is that for a shard without one.
#[derive(Default)]
pub struct ServerPlan {
    step: Option<(ObjectKey, Step)>,
    /// True if no backup may begin, because the server does not serve the primary, or is about to be replaced.
    pub is_away: bool,
}

/// Plans the step of the server. `instances` are the pods of the shard.
pub async fn plan(
    shard: &MultiShard,
    cx: &Context,
    built: &[Manifest],
    state: &ShardState,
    instances: &[(ObjectKey, Observed)],
) -> ServerPlan {
    // Without data, there is no archive to protect, and the first backup needs the images of the spec.
    let key = key(shard).filter(|_| shard.is_initialized());
    let Some((key, manifest)) = key.zip(built.iter().find(|it| it.resource.kind == "Deployment")) else {
        return ServerPlan::default();
    };
    let mut server = Server::default();
    if let Some(seen) = cx.observed(&key) {
        server.template = template(shard, cx, manifest, &seen).await;
        if server.template.is_none() {
            return ServerPlan { step: Some((key, Step::Keep(Awaited::Primary))), is_away: !serves(&seen) };
        }
        server.health = health(shard, cx, &seen).await;
    }
    server.wanted = images(manifest);
    if let Some(template) = server.template.as_mut().filter(|_| upgrade::is_held(shard)) {
        // It keeps its template until the upgrade begins, so no backup must wait for that.
        (template.is_outdated, server.wanted) = (false, template.images.clone());
    }
    let is_unneeded = is_unneeded(shard, cx, state);
    let pools =
        shard.spec.pools.iter().filter(|pool| backup_server::images(pool) == server.wanted.each_ref());
    server.pools = pools.map(|pool| pool.name.clone()).collect();
    let clients = instances.iter().filter(|(_, pod)| pod.has_label(labels::REPOSITORY, &key.name));
    server.clients = clients.filter_map(|(key, pod)| Some((key.name.to_string(), client(pod)?))).collect();
    cx.memory.backups.known(shard, |known| {
        server.is_spec_applied = known.server.applied == shard.metadata.generation;
        server.refuses_primary = refuses_primary(&known.repository, state);
        let step = server::decide(state, &server, &mut known.server.loan);
        let is_lent = known.server.loan.borrower().is_some();
        if is_lent {
            known.archive.excuse(state.now);
        }
        let is_gone = (server.health != Health::Ready && !is_unneeded) || (is_lent && server.refuses_primary);
        // A replacement that fails each time must not prevent all backups.
        let is_away = is_gone || (matches!(step, Step::Replace(_)) && !known.server.has_failed);
        if is_away {
            known.server.away = Some(state.now);
        }
        ServerPlan { step: Some((key, step)), is_away }
    })
}

impl ServerPlan {
    /// True if the Deployment stays as it is.
    pub fn is_kept(&self) -> bool {
        matches!(self.step, Some((_, Step::Keep(_))))
    }

    /// The images that it gets, which may not be those of the spec.
    pub fn images(&self) -> Option<Images> {
        if let Some((_, Step::Replace(images))) = &self.step { Some(images.clone()) } else { None }
    }

    /// Notes which objects have the spec now.
    pub fn note_applied(&self, shard: &MultiShard, cx: &Context, pass: &Pass<'_>) {
        let Some((key, step)) = &self.step else { return };
        let has_sets = pass.wanted.manifests.iter().any(|it| it.resource.kind == "StatefulSet");
        let applied = shard.metadata.generation.filter(|_| has_sets && !pass.has_failed());
        let before = cx.memory.backups.known(shard, |known| {
            if matches!(step, Step::Replace(_)) {
                known.server.has_failed = pass.result.failed.contains(key);
            }
            std::mem::replace(&mut known.server.applied, applied)
        });
        // No watch reports it if only the server differs from the spec.
        if applied.is_some() && before != applied && matches!(step, Step::Keep(_)) {
            cx.stores.shards.waker.wake(ObjectRef::from_obj(shard));
        }
    }

    /// Reason and message if the server waits for its new template.
    pub fn awaits(&self) -> Option<(Reason, String)> {
        let Some((_, Step::Keep(awaited))) = &self.step else { return None };
        Some((awaited.reason(), awaited.to_string()))
    }
}

/// The problem if the server does not serve the primary. A survey or the archive would show a stopped one only minutes later.
pub fn problem(shard: &MultiShard, cx: &Context, state: &ShardState) -> Option<(Reason, String)> {
    let key = key(shard)?;
    let message = if cx.objects.get(&key)?.workload.ready == 0 && !is_unneeded(shard, cx, state) {
        format!(
            "The server of the backup volume does not run, so no WAL is archived and nothing can be restored. See the pod of \
             Deployment {}.",
            key.name
        )
    } else {
        let pod = cx.memory.backups.known(shard, |known| {
            known
                .server
                .loan
                .borrower()
                .filter(|_| refuses_primary(&known.repository, state))
                .map(str::to_owned)
        })?;
        format!(
            "The server of the backup volume runs the new pgBackRest until pod {pod} follows the primary. The primary keeps its \
             WAL, and archives it afterwards."
        )
    };
    Some((Reason::RepositoryUnusable, message))
}

/// True while a single instance that is to get standbys still mounts the volume itself.
fn is_unneeded(shard: &MultiShard, cx: &Context, state: &ShardState) -> bool {
    let primary = state.roles.primary.as_ref().filter(|_| shard.spec.pods.single_instance_pool.is_some());
    let pod = primary.and_then(|pod| cx.objects.get(&ObjectKey::new("Pod", shard.namespace_str(), pod)));
    pod.is_some_and(|pod| pod.labels.get(labels::REPOSITORY).is_none())
}

/// True if the shard has a server that does not serve now.
pub fn is_down(shard: &MultiShard, cx: &Context) -> bool {
    key(shard).is_some_and(|key| !cx.objects.get(&key).is_some_and(|seen| serves(&seen)))
}

/// The pods of the server, which the caches lack. None if the API server does not answer.
pub async fn pods(shard: &MultiShard, cx: &Context) -> Option<Vec<Pod>> {
    let labels = Labels::of_repository(&shard.spec.names(), &shard.spec.backup_server()?);
    pods::list(cx, shard.namespace_str(), labels.selector()).await
}

fn key(shard: &MultiShard) -> Option<ObjectKey> {
    Some(ObjectKey::new("Deployment", shard.namespace_str(), &shard.spec.backup_server()?))
}

fn serves(seen: &Observed) -> bool {
    seen.workload.ready > 0 && !seen.workload.is_outdated()
}

fn images(deployment: &Manifest) -> Images {
    let image =
        |name| deployment.containers().find(|(own, _)| *own == name).map(|(_, image)| image.to_owned());
    backup_server::SERVERS.map(|(name, _)| image(name).unwrap_or_default())
}

/// Compares the template with the spec's. It is read only after one of them has changed. None if that fails.
async fn template(shard: &MultiShard, cx: &Context, wanted: &Manifest, seen: &Observed) -> Option<Template> {
    let occasion = (seen.content, shard.metadata.generation);
    let known = cx.memory.backups.known(shard, |known| known.server.compared.clone());
    if let Some((_, template)) = known.filter(|(compared, _)| *compared == occasion) {
        return Some(template);
    }
    let live = Api::<Deployment>::namespaced(cx.client.clone(), &wanted.namespace).get(&wanted.name).await;
    let live =
        live.inspect_err(|error| tracing::warn!(error = api_error::message(error), "not read")).ok()?;
    let Drift { changed, added, dropped } = Drift::between(&wanted.body, &json!(live), MANAGER);
    let pod = live.spec.iter().filter_map(|spec| spec.template.spec.as_ref());
    let mut claims =
        pod.flat_map(|pod| pod.volumes.iter().flatten()).flat_map(|it| &it.persistent_volume_claim);
    let template = Template {
        images: images(&Manifest::new(&live)),
        is_outdated: [changed, added, dropped].concat().iter().any(|it| it.starts_with("/spec/template")),
        has_other_claim: !claims.any(|claim| claim.claim_name == shard.spec.backup_claim()),
    };
    cx.memory.backups.known(shard, |known| known.server.compared = Some((occasion, template.clone())));
    Some(template)
}

async fn health(shard: &MultiShard, cx: &Context, seen: &Observed) -> Health {
    if serves(seen) {
        return Health::Ready;
    }
    let lacks_image = |pod: &Pod| {
        let is_late =
            pod.creation_timestamp().is_some_and(|created| created.0 + PULLS_WITHIN <= cx.clock.now().0);
        is_late
            && pod.metadata.deletion_timestamp.is_none()
            && without_image(pod)
                .any(|it| pod.spec.iter().flat_map(|spec| &spec.containers).any(|own| own.name == it))
    };
    // The pod of a former template says nothing about the images of this one.
    if !seen.workload.is_outdated() && pods(shard, cx).await.iter().flatten().any(lacks_image) {
        Health::LacksImage
    } else {
        Health::Away
    }
}

fn client(pod: &Observed) -> Option<Client> {
    let instance = pod.instance.as_ref()?;
    let image = |name: &str| instance.images.get(name).cloned();
    Some(Client {
        images: [image("install-pgctld").or_else(|| image("pgctld"))?, image("multipooler")?],
        is_copying: instance.is_copying,
        is_refused: matches!(&instance.failed_check, Some(FailedCheck::Copy { why }) if is_other_version(why)),
    })
}

/// True if the last survey of the present primary has met another version of pgBackRest.
fn refuses_primary(repository: &Repository, state: &ShardState) -> bool {
    let found = repository.found.as_ref().filter(|_| !repository.is_in_doubt(None, state.now));
    found.is_some_and(
        |found| matches!(&found.survey.fault, Some(Fault::Unusable(why)) if is_other_version(why)),
    )
}
