//! What a manifest gets without any option, as `render` prints it.

use serde_json::{Value, json};

use super::command::{BINARY, Directory, PROPOSAL};

fn render(manifest: &str) -> Vec<Value> {
    let result = Directory::with(&[("a.yaml", manifest)]).run(BINARY, &["render", "-f", "a.yaml"], "");
    assert_eq!(result.code, Some(0), "{result:?}");
    serde_saphyr::from_multiple(&result.out).unwrap()
}

/// A cluster with these cells, and a database in the short form with further fields.
fn short(cells: &Value, mut database: Value) -> String {
    database["storage"] = json!("10Gi");
    let spec = json!({"cells": cells, "databases": {"templates": [{"name": "app", "spec": database}]}});
    json!({"apiVersion": "multigres.com/v1alpha1", "kind": "MultigresCluster", "metadata": {"name": "c"}, "spec": spec})
        .to_string()
}

/// The pods of the admin server, those of gateways, and the Services that are not of the type `ClusterIP`.
fn extras(objects: &[Value]) -> [usize; 3] {
    let of_kind = |kind: &'static str| objects.iter().filter(move |object| object["kind"] == kind);
    let pods = |component: &str| {
        let own = of_kind("Deployment")
            .filter(|it| it["metadata"]["labels"]["multigres.com/component"] == component);
        own.map(|it| usize::try_from(it["spec"]["replicas"].as_u64().unwrap()).unwrap()).sum()
    };
    let public =
        of_kind("Service").filter(|it| it["spec"]["type"].as_str().is_some_and(|it| it != "ClusterIP"));
    [pods("multiadmin"), pods("multigateway"), public.count()]
}

#[test]
fn nothing_is_public_and_nothing_runs_that_nobody_wrote() {
    let cell = |spec: Value| json!({"templates": [{"name": "a", "spec": spec}]});
    let certificate = json!({"multiGateway": {"tls": {"secretRef": {"name": "t"}}}});
    let ranges = json!({"multiGateway": {"service": {"loadBalancerSourceRanges": ["10.0.0.0/8"]}}});
    for (manifest, expected) in [
        (PROPOSAL.to_owned(), [1, 4, 0]),
        (short(&cell(json!({})), json!({})), [0, 0, 0]),
        (short(&cell(json!({})), json!({"connection": "Gateway"})), [0, 2, 0]),
        (short(&cell(certificate), json!({})), [0, 2, 0]),
        (short(&cell(ranges), json!({})), [0, 2, 1]),
    ] {
        assert_eq!(extras(&render(&manifest)), expected, "{manifest}");
    }
}

#[test]
fn postgresql_gets_a_certificate_without_a_cell_or_a_gateway() {
    let objects = render(&short(&json!({}), json!({"tls": {"secretRef": {"name": "own"}}})));
    assert_eq!(extras(&objects), [0; 3]);
    let instances = objects.iter().find(|it| {
        it["kind"] == "StatefulSet" && it["metadata"]["labels"]["multigres.com/database"] == "app"
    });
    let volumes = instances.unwrap()["spec"]["template"]["spec"]["volumes"].as_array().unwrap();
    let certificate = volumes.iter().find(|volume| volume["name"] == "tls").unwrap();
    assert_eq!(certificate["secret"]["secretName"], "own");
}
