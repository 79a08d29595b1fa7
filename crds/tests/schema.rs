//! Properties of the generated definitions that API servers and GitOps tools rely on.

#![allow(clippy::unwrap_used, reason = "a test may")]

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSONSchemaProps,
};
use kube::CustomResourceExt;
use multigres_crds::kind::Kind;
use multigres_crds::schema::{self, MAX_CRD_BYTES};
use multigres_crds::v1alpha1::MultigresCluster;

fn root(crd: &CustomResourceDefinition) -> JSONSchemaProps {
    crd.spec.versions[0].schema.clone().unwrap().open_api_v3_schema.unwrap()
}

#[test]
fn every_kind_has_its_definition() {
    let defined: Vec<String> = schema::crds().into_iter().map(|crd| crd.spec.names.kind).collect();
    assert_eq!(defined, Kind::ALL.map(Kind::as_str));
}

#[test]
fn every_crd_is_small_enough_for_client_side_apply() {
    for crd in schema::crds() {
        let size = serde_json::to_string(&crd).unwrap().len();
        assert!(size < MAX_CRD_BYTES, "{}: {size} bytes", crd.spec.names.kind);
    }
}

#[test]
fn every_field_is_described() {
    for crd in schema::crds() {
        let mut missing = Vec::new();
        let mut schema = root(&crd);
        schema::visit(&mut schema, &mut |schema| {
            for (name, property) in schema.properties.iter().flatten() {
                let standard = ["apiVersion", "kind", "metadata"].contains(&name.as_str());
                if property.description.as_deref().unwrap_or_default().is_empty() && !standard {
                    missing.push(name.clone());
                }
            }
        });
        assert!(missing.is_empty(), "{}: {missing:?}", crd.spec.names.kind);
    }
}

#[test]
fn no_field_has_the_spelling_of_rust() {
    for crd in schema::crds() {
        schema::visit(&mut root(&crd), &mut |schema| {
            for (name, _) in schema.properties.iter().flatten() {
                assert!(!name.contains('_'), "{}: {name}", crd.spec.names.kind);
            }
        });
    }
}

/// The last sentence of a field often names its default.
#[test]
fn only_descriptions_of_kubernetes_types_are_shortened() {
    let [whole, written] = [MultigresCluster::crd(), schema::crd(Kind::Cluster).unwrap()]
        .map(|crd| serde_json::to_value(root(&crd)).unwrap());
    for (field, is_shortened) in
        [("enabled", false), ("clients", false), ("clients/items/properties/podSelector", true)]
    {
        let path = format!("/properties/spec/properties/networkPolicy/properties/{field}/description");
        let [whole, written] = [&whole, &written].map(|schema| schema.pointer(&path).unwrap());
        assert_eq!(whole != written, is_shortened, "{field}: {written}");
    }
}

#[test]
fn only_the_status_has_a_default() {
    for crd in schema::crds() {
        let mut root = root(&crd);
        let status = root.properties.as_mut().unwrap().get_mut("status").unwrap();
        assert_eq!(status.default.take().unwrap().0, serde_json::json!({"observedGeneration": -1}));
        schema::visit(&mut root, &mut |schema| assert!(schema.default.is_none(), "{:?}", schema.description));
    }
}

#[test]
fn integers_have_formats_that_the_api_server_knows() {
    for crd in schema::crds() {
        schema::visit(&mut root(&crd), &mut |schema| {
            if schema.type_.as_deref() == Some("integer") {
                assert!(matches!(schema.format.as_deref(), Some("int32" | "int64")), "{schema:?}");
            }
        });
    }
}

#[test]
fn lists_of_named_items_merge_by_key() {
    let crd = &schema::crds()[0];
    let root = serde_json::to_value(root(crd)).unwrap();
    for (path, key) in [
        ("/properties/status/properties/conditions", "type"),
        ("/properties/spec/properties/cells/properties/templates", "name"),
        ("/properties/spec/properties/databases/properties/templates", "name"),
        (
            "/properties/spec/properties/databases/properties/templates/items/properties/spec/properties/roles",
            "name",
        ),
        (
            "/properties/spec/properties/databases/properties/templates/items/properties/spec/properties/tableGroups",
            "name",
        ),
    ] {
        let list = root.pointer(path).unwrap();
        assert_eq!(list["x-kubernetes-list-type"], "map", "{path}");
        assert_eq!(list["x-kubernetes-list-map-keys"], serde_json::json!([key]), "{path}");
    }
}
