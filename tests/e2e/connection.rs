//! Connection to a database, from the operator's connection Secret.

use std::collections::BTreeMap;

use anyhow::Context;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};
use multigres_crds::labels;
use tokio::time::{sleep, timeout};

use crate::cluster::{INTERVAL, Manifest, PATIENCE};

/// Content of the connection Secret.
pub struct Connection {
    /// Name of the Secret.
    pub secret: String,
    pub keys: BTreeMap<String, String>,
    /// Host name of the gateway, and its Service.
    pub host: String,
    pub service: String,
    pub password: Option<String>,
    /// URI for reads from standbys through the gateway.
    pub reads: Option<String>,
    /// URI of the instances themselves.
    pub direct: Option<String>,
}

impl Connection {
    /// Reads the connection Secret of the superuser.
    pub async fn made(client: &Client, manifest: &Manifest) -> anyhow::Result<Self> {
        Self::found(client, manifest, &format!("!{}", labels::ROLE)).await
    }

    /// Reads the connection Secret of a role.
    pub async fn of_role(client: &Client, manifest: &Manifest, role: &str) -> anyhow::Result<Self> {
        Self::found(client, manifest, &format!("{}={role}", labels::ROLE)).await
    }

    async fn found(client: &Client, manifest: &Manifest, whose: &str) -> anyhow::Result<Self> {
        let api: Api<Secret> = Api::namespaced(client.clone(), manifest.namespace);
        let database = ListParams::default().labels(&format!("{},{whose}", manifest.selector()));
        let find = async {
            loop {
                let secrets = api.list(&database).await?;
                let uri = |secret: &&Secret| value(secret, "uri").is_some();
                if let Some(secret) = secrets.iter().find(uri) {
                    return anyhow::Ok(secret.clone());
                }
                sleep(INTERVAL).await;
            }
        };
        let secret = timeout(PATIENCE, find).await.context("the connection Secret is missing")??;
        let names = secret.data.iter().flatten().map(|(key, _)| key);
        let keys: BTreeMap<_, _> =
            names.filter_map(|key| Some((key.clone(), value(&secret, key)?))).collect();
        let suffix = if keys.contains_key("host_gateway") { "_gateway" } else { "" };
        let [host, reads] = ["host", "uri_ro"].map(|key| value(&secret, &format!("{key}{suffix}")));
        let host = host.context("the connection Secret names no host")?;
        let [password, direct] = ["password", "uri_direct"].map(|key| value(&secret, key));
        Ok(Self {
            service: service_of(&host),
            password,
            reads,
            direct,
            host,
            keys,
            secret: secret.name_any(),
        })
    }

    /// The Service to which `host` leads, which is that of the primary in a new cluster.
    pub fn own_service(&self) -> String {
        service_of(&self.keys["host"])
    }
}

fn service_of(host: &str) -> String {
    host.split('.').next().unwrap_or_default().to_owned()
}

fn value(secret: &Secret, key: &str) -> Option<String> {
    String::from_utf8(secret.data.as_ref()?.get(key)?.0.clone()).ok()
}
