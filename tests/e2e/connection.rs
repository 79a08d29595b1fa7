//! Connection to a database, from the operator's connection Secret.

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
    pub host: String,
    pub service: String,
    pub password: Option<String>,
    /// URI for reads from standbys.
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
        let host = value(&secret, "host").context("the connection Secret names no host")?;
        let service = host.split('.').next().unwrap_or_default().to_owned();
        let [password, reads, direct] = ["password", "uri_ro", "uri_direct"].map(|key| value(&secret, key));
        Ok(Self { service, password, reads, direct, host, secret: secret.name_any() })
    }
}

fn value(secret: &Secret, key: &str) -> Option<String> {
    String::from_utf8(secret.data.as_ref()?.get(key)?.0.clone()).ok()
}
