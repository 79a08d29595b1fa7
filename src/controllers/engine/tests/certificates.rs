//! Tests of the certificate of the components.

use std::time::SystemTime;

use axum::http::header::DATE;
use axum::http::{HeaderMap, HeaderValue};
use multigres_certs::PeerSecrets;
use multigres_crds::names;
use serde_json::json;

use super::server::Server;
use super::{PATIENCE, cluster, dependencies, eventually, run_engine};
use crate::build::internal_tls;
use crate::components::Mode;
use crate::controllers::engine::*;

const DAY: Duration = Duration::from_hours(24);

/// Creates the certificate of a cluster, which is due for renewal.
pub fn create_certificate(server: &Server) {
    create_certificate_of(server, "shop", "shop");
}

/// The same for any cluster, unless it has one.
pub fn create_certificate_of(server: &Server, cluster: &str, namespace: &str) {
    if server.get("secrets", namespace, &names::internal_tls(cluster)).is_some() {
        return;
    }
    let peers = internal_tls::peers(cluster, namespace, &Environment::default());
    let issued = SystemTime::now() - 4 * 365 * DAY;
    let secrets = peers.renew_apart(&PeerSecrets::default(), true, issued).unwrap();
    for secret in
        internal_tls::secrets(cluster, namespace, &multigres_crds::v1alpha1::StringMap::new(), secrets)
    {
        server.create("secrets", secret.into_body());
    }
}

#[tokio::test]
async fn a_wrong_clock_affects_only_clusters_without_a_certificate() {
    for (exists, is_right) in [(true, true), (true, false), (false, true), (false, false)] {
        let server = Server::default();
        let cluster = cluster("shop");
        server.create("multigresclusters", cluster);
        if exists {
            create_certificate(&server);
        }
        let dependencies = dependencies(server.client(), Components::new(Mode::Absent));
        if !is_right {
            let date = HeaderValue::from_static("Thu, 01 Jan 1970 00:00:00 GMT");
            dependencies.server_clock.observe(&HeaderMap::from_iter([(DATE, date)]));
        }
        let engine = Engine::new(&Scope::All, dependencies);
        let objects = engine.caches().objects;
        eventually("the Secrets are listed", || objects.is_complete("Secret")).await;
        let secret = || Some(server.get("secrets", "shop", &names::internal_tls("shop"))?["data"].clone());
        let status = || server.get("multigresclusters", "shop", "shop").unwrap()["status"].to_string();
        let before = secret();
        run_engine(engine, eventually("the cluster is reconciled", || status() != "null")).await;
        assert_eq!(secret() != before, is_right);
        assert_eq!(status().contains("ahead of the API server's"), !is_right);
        assert_eq!(server.count("toposervers", "shop") > 0, exists || is_right);
    }
}

/// Admission announces the restart, so it must not wait for the next regular reading of the Secret.
#[tokio::test]
async fn a_certificate_with_other_names_reaches_all_children_at_once() {
    let server = Server::default();
    let cluster = cluster("shop");
    server.create("multigresclusters", cluster);
    let children =
        [("toposervers", "shop-etcd"), ("multiadmins", "shop-admin"), ("multiorches", "shop-orch")];
    let all_have = |field: &str| {
        children.iter().all(|(resource, name)| {
            let child = server.get(resource, "shop", name).unwrap_or_default();
            child["status"]["internalCertificate"][field].is_string()
        })
    };
    let engine = Engine::new(&Scope::All, dependencies(server.client(), Components::new(Mode::Absent)));
    run_engine(engine, async {
        eventually("the children have the certificate", || all_have("digest")).await;
        assert!(!all_have("renewed"));
        let mut changed = server.get("multigresclusters", "shop", "shop").unwrap();
        changed["spec"]["cells"]["templates"][0]["spec"]["topoServer"] = json!({"managedSpec": {}});
        changed["metadata"]["generation"] = 2.into();
        server.create("multigresclusters", changed);
        timeout(PATIENCE / 2, eventually("they have the new one", || all_have("renewed"))).await.unwrap();
    })
    .await;
}
