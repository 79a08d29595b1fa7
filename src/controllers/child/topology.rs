//! Connects a child to its topology: reads the credentials, and translates errors into conditions.

pub(super) mod credentials;

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Secret;
use kube::{Resource, ResourceExt};
use multigres_crds::kind::StoredObject;
use multigres_crds::names;
use multigres_crds::v1alpha1::{LocalObjectReference, MultiShard, TopologyReference, TopologyTls, Truth};
use multigres_planner::Reason;

use super::tenant::{self, InCluster};
use super::{Context, secrets};
use crate::components::{Access, ClientCredentials, ComponentTls, Error, Silence};
use crate::observe::ObjectKey;
use crate::status::Trouble;

/// Access to a topology that an object uses.
pub async fn access(
    cx: &Context,
    object: &impl InCluster,
    topology: &TopologyReference,
) -> Result<Access, Trouble> {
    let tenant = tenant::of(cx, object).await?;
    let tls = topology.tls.as_ref();
    // Without a client certificate, the components use plain text, even if a CA is configured. So the operator does
    // too.
    let Some(client) = topology.client_certificate() else {
        return Ok(cx.components.access(tenant, topology, None));
    };
    let authority = tls.and_then(|tls| tls.ca_secret_ref.as_ref());
    let credentials = credentials(cx, object, authority, client).await?;
    Ok(cx.components.access(tenant, topology, Some(credentials)))
}

/// Access to the topology of a shard, and to its poolers and orchestrators.
pub async fn of_shard(shard: &MultiShard, cx: &Context) -> Result<Access, Trouble> {
    let spec = &shard.spec;
    let access =
        Access { silent: silent_poolers(shard, cx), ..access(cx, shard, &spec.global_topology).await? };
    let Some(secret) = &spec.pods.internal_tls_secret_ref else { return Ok(access) };
    // A managed etcd has the same certificate.
    let is_same = spec.global_topology.tls.as_ref() == Some(&TopologyTls::of(secret));
    let credentials = match access.credentials.clone().filter(|_| is_same) {
        Some(credentials) => credentials,
        None => credentials(cx, shard, Some(secret), secret).await?,
    };
    let server_name = names::internal_server(&spec.cluster, shard.namespace_str());
    Ok(Access { components: Some(ComponentTls { credentials, server_name }), ..access })
}

/// The pods of a shard whose poolers let calls wait.
pub fn silent_poolers(shard: &MultiShard, cx: &Context) -> BTreeMap<String, Silence> {
    cx.memory.silent_poolers.get(shard.uid_str()).unwrap_or_default()
}

/// Notes if the pooler of a pod lets calls wait. True if that is news.
pub fn note_silence(shard: &MultiShard, cx: &Context, pod: &str, silence: Option<Silence>) -> bool {
    let (all, uid) = (&cx.memory.silent_poolers, shard.uid_str());
    let before = match silence {
        Some(silence) => all.update(uid, |silent| silent.insert(pod.to_owned(), silence)),
        None => all.lock().get_mut(uid).and_then(|silent| silent.remove(pod)),
    };
    before != silence
}

/// Reads the certificate of a client, and the authority of its servers.
async fn credentials(
    cx: &Context,
    object: &impl Resource,
    authority: Option<&LocalObjectReference>,
    client: &LocalObjectReference,
) -> Result<ClientCredentials, Trouble> {
    let certificate = secret(cx, object, &client.name).await?;
    let authority = match authority {
        Some(authority) if authority == client => Some(certificate.clone()),
        Some(authority) => Some(secret(cx, object, &authority.name).await?),
        None => None,
    };
    ClientCredentials::new(authority.as_ref(), &certificate).map_err(|error| trouble(&error))
}

/// Observes an etcd that the operator does not manage. It is available if it answers and accepts writes. If its
/// credentials are missing or wrong, it is not.
pub async fn observe_external<K: InCluster>(
    cx: &Context,
    object: &K,
    topology: &TopologyReference,
) -> (Truth, Option<Trouble>) {
    let Ok(access) = access(cx, object, topology).await else {
        return (Truth::False, None);
    };
    let (reachable, state) =
        tokio::join!(cx.components.servers.reachable(&access), cx.components.servers.etcd(&access));
    if reachable == Truth::False {
        forget_credentials(cx, object);
    }
    // Ignore errors, because not every user of an etcd may read its state.
    if state.is_ok_and(|state| state.out_of_space) {
        (Truth::False, Some(out_of_space(&topology.address)))
    } else {
        (reachable, None)
    }
}

fn out_of_space(address: &str) -> Trouble {
    let message = format!(
        "The etcd at {address} has reached the quota of its database and refuses every write. Raise the quota, or delete \
         keys that do not belong there; then run `etcdctl defrag --cluster` and `etcdctl alarm disarm` there."
    );
    Trouble::lasting(Reason::TopologyOutOfSpace, message)
}

/// The content of a Secret that an object uses. It is read only if the watch shows a change, or regularly if it is
/// a user's Secret, which is not watched.
async fn secret(cx: &Context, object: &impl Resource, name: &str) -> Result<Secret, Trouble> {
    let Some(seen) = cx.objects.get(&ObjectKey::new("Secret", object.namespace_str(), name)) else {
        let cluster = cluster_uid(object);
        if let Some(recent) = cx.memory.user_secrets.get(cluster, name, cx.clock.moment()) {
            return recent;
        }
        let result = read(cx, object, name).await;
        cx.memory.user_secrets.record(cluster, name, &result, cx.clock.moment());
        return result;
    };
    if let Some(known) = cx.memory.credential_secrets.get(&seen) {
        return Ok(known);
    }
    let secret = read(cx, object, name).await?;
    cx.memory.credential_secrets.record(&secret);
    Ok(secret)
}

async fn read(cx: &Context, object: &impl Resource, name: &str) -> Result<Secret, Trouble> {
    secrets::read(object, cx, name).await?.ok_or_else(|| {
        Trouble::passing(Reason::SecretUnavailable, format!("Secret {name} does not exist; create it"))
    })
}

/// Lets the Secrets of users be read again, because a server that does not answer may have new certificates.
pub fn forget_credentials(cx: &Context, object: &impl Resource) {
    cx.memory.user_secrets.forget(cluster_uid(object));
}

/// The uid of the cluster that controls an object, or that of the object itself.
fn cluster_uid(object: &impl Resource) -> &str {
    let owner = object.owner_references().iter().find(|owner| owner.controller == Some(true));
    owner.map_or_else(|| object.uid_str(), |owner| owner.uid.as_str())
}

/// Runs SQL on the primary of a shard. Returns the first value, if there is one.
pub async fn execute(
    shard: &MultiShard,
    cx: &Context,
    statements: String,
) -> Result<Option<String>, Trouble> {
    let access = of_shard(shard, cx).await?;
    match cx.components.sql.execute(&access, &shard.spec, statements).await {
        Err(Error::Refused { why, .. }) => {
            Err(Trouble::passing(Reason::RolesRefused, format!("PostgreSQL refuses: {why}")))
        }
        result => written(result),
    }
}

/// Converts the result of a write. Without a topology client, nothing is written, and this is not a problem.
pub fn written<T: Default>(result: Result<T, Error>) -> Result<T, Trouble> {
    match result {
        Err(Error::Absent) => Ok(T::default()),
        result => result.map_err(|error| trouble(&error)),
    }
}

/// Converts a failed call to a problem for the status.
pub fn trouble(error: &Error) -> Trouble {
    Trouble { reason: error.reason(), message: error.to_string(), lasting: error.is_lasting() }
}
