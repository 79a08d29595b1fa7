use std::convert::Infallible;

use axum::body::Body as Answer;
use axum::http::{Request, Response};
use k8s_openapi::api::apps::v1::Deployment;
use kube::client::Body;

use super::*;

/// An applier whose API server answers each request with this object.
fn applier(live: &Value) -> Applier {
    let answer = live.to_string();
    let service = tower::service_fn(move |_: Request<Body>| {
        std::future::ready(Ok::<_, Infallible>(Response::new(Answer::from(answer.clone()))))
    });
    Applier::new(Client::new(service, "default"), &Memories::default())
}

#[tokio::test]
async fn an_outdated_cache_is_noticed_also_if_an_immutable_field_differs() {
    let deployment = |app: &str| {
        json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": { "name": "d", "namespace": "n" },
            "spec": { "selector": { "matchLabels": { "app": app } } },
        })
    };
    let manifest = Manifest {
        resource: ApiResource::erase::<Deployment>(&()),
        namespace: "n".into(),
        name: "d".into(),
        ownership: Ownership::Controlled,
        body: deployment("wanted"),
    };
    let owner =
        OwnerReference { api_version: "v1".into(), kind: "K".into(), name: "o".into(), uid: "u".into() };
    for (app, immutable) in [("wanted", &[][..]), ("other", &["spec.selector"])] {
        let [older, live] = [1, 2].map(|generation| {
            let mut object = deployment(app);
            object["metadata"]["generation"] = generation.into();
            object["metadata"]["ownerReferences"] = json!([owner.render(true)]);
            object
        });
        let applier = applier(&live);
        let [older, live] = [older, live].map(|object| Observed::project(&object));
        for seen in [&older, &live] {
            let result = applier.ensure(&manifest, &owner, Cached::Present(seen)).await.unwrap();
            assert_eq!(result.immutable, immutable);
            assert!(applier.is_shown(&manifest.key(), &live), "{app}");
            assert!(!applier.is_shown(&manifest.key(), &older), "{app}");
        }
    }
}
