//! The values that absent fields of a cluster had in earlier releases.
//!
//! An absent field has the safe value in every cluster. A former value is written down only where the safe one would
//! harm a cluster that runs. All other safe values arrive with the rollout of the upgrade.

use serde_json::{Value, json};

use crate::defaults;
use crate::resolve::{
    MAX_CONNECTIONS, backup, configured_backup_location, default_database, gateway, has_backup_server,
    has_default_shard, is_official_postgres, pgctld_image, pooler_image, postgres_image, table_groups,
};
use crate::v1alpha1::{
    Connection, DatabaseImages, DatabaseTemplateSpec, DatabasesSection, GatewayTemplate,
    MultigresClusterSpec, PostgresqlSettings, RoleAccess, Sizing,
};

/// The `max_connections` that leave a hundred connections to direct clients.
const ENOUGH_CONNECTIONS: i32 = 200;

/// A JSON merge patch for the spec of a cluster that an earlier release has stored. It sets only absent fields outside of
/// lists, and is empty for a spec that has the patch.
pub fn former_values(spec: &MultigresClusterSpec) -> Value {
    let mut patch = json!({});
    let mut gateways = spec.cells.templates.iter().filter_map(|cell| cell.spec.multi_gateway.as_ref());
    // Clients outside of Kubernetes would lose their address.
    if spec.cells.implied_load_balancers.is_none() && gateways.any(GatewayTemplate::may_imply_load_balancer) {
        patch["cells"]["impliedLoadBalancers"] = true.into();
    }
    let Some(section) = &spec.databases else { return patch };
    // The other values depend on these two.
    let (sizing, pgctld) = (keeps_its_sizing(section).then_some(Sizing::None), own_pgctld(spec, section));
    let mut former = spec.clone();
    let shared = former.databases.get_or_insert_default();
    if sizing.is_some() {
        shared.postgresql.get_or_insert_default().sizing = sizing;
    }
    if let Some(image) = pgctld {
        shared.images.get_or_insert_default().pgctld = Some(image.to_owned());
    }

    let stays_pooled =
        section.connection.is_none() && databases(section).any(|database| needs_gateways(&former, database));
    // Clients have the address of the gateways until they read their Secrets again.
    if spec.cells.keep_gateways.is_none() && !stays_pooled && loses_gateways(spec, section) {
        patch["cells"]["keepGateways"] = true.into();
    }
    let mut set = |field: &str, value: Value| patch["databases"][field] = value;
    if let Some(sizing) = sizing {
        set("postgresql", json!({"sizing": sizing}));
    }
    if let Some(image) = pgctld {
        set("images", json!({"pgctld": image}));
    }
    if section.default_database.is_none()
        && behind_own_gateways(spec).len() <= 1
        && let Some(name) = default_database(spec)
    {
        set("defaultDatabase", name.into());
    }
    // This field allows deleting volumes. Without it, etcd's were replaced only if all databases asked for that.
    let is_allowed = |database: &DatabaseTemplateSpec| database.replace_lost_instances == Some(true);
    if section.replace_lost_instances.is_none()
        && (section.templates.is_empty() || !databases(section).all(is_allowed))
    {
        set("replaceLostInstances", false.into());
    }
    // The group owns the objects of owners, and their row policies may name it.
    if section.owners_act_as.is_none() && databases(section).any(has_owner) {
        set("ownersActAs", "Group".into());
    }
    if stays_pooled {
        set("connection", "Gateway".into());
    }
    let on_default_volume = || databases(section).filter(|it| configured_backup_location(spec, it).is_none());
    // Not every existing volume can grow.
    let grows = |database| {
        backup(spec, database).filesystem.is_some_and(|it| it.volume_claim_template.grow_up_to.is_some())
    };
    if section.backup_volume_follows_data.is_none() && on_default_volume().any(grows) {
        set("backupVolumeSize", defaults::BACKUP_STORAGE.into());
        set("backupVolumeFollowsData", false.into());
    }
    if section.backup_server.is_none()
        && on_default_volume().any(|it| has_backup_server(spec, it) && mixes_images(&former, it))
    {
        set("backupServer", false.into());
        // Without a server, the volume would no longer inherit the class of the default database.
        if let Some(class) = &section.backup_storage_class_name {
            set("backupStorageClassName", class.as_str().into());
        }
    }
    patch
}

/// The databases that the gateways of the cells serve. There are several only in a cluster that an earlier release
/// stored without `defaultDatabase`. Its children stay as they are until a person sets that field.
pub fn behind_own_gateways(spec: &MultigresClusterSpec) -> Vec<&String> {
    let Some(section) = &spec.databases else { return Vec::new() };
    let may_stay = |name: &String| section.default_database.as_ref().is_none_or(|named| named == name);
    let served = section.templates.iter().filter(|it| may_stay(&it.name) && has_default_shard(&it.spec));
    served.map(|database| &database.name).collect()
}

fn databases(section: &DatabasesSection) -> impl Iterator<Item = &DatabaseTemplateSpec> {
    section.templates.iter().map(|template| &template.spec)
}

/// True if a database without `sizing` has parameters, which a person has chosen to suit those of Multigres.
fn keeps_its_sizing(section: &DatabasesSection) -> bool {
    databases(section).any(|database| {
        let settings = || -> [Option<&PostgresqlSettings>; 2] {
            [database.postgresql.as_ref(), section.postgresql.as_ref()]
        };
        settings().iter().flatten().all(|it| it.sizing.is_none())
            && settings().iter().flatten().any(|it| !it.parameters.is_empty())
    })
}

/// A PostgreSQL image that has run its own pgctld, and would now get that of another image. As `images.pgctld`, it keeps
/// its own, and so do the other images of its repository.
fn own_pgctld<'a>(spec: &'a MultigresClusterSpec, section: &'a DatabasesSection) -> Option<&'a str> {
    let names_none = |images: &Option<DatabaseImages>| images.as_ref().is_none_or(|it| it.pgctld.is_none());
    let without =
        databases(section).filter(|database| names_none(&section.images) && names_none(&database.images));
    let mut images = without.flat_map(|database| {
        let pools = table_groups(database).into_iter().flat_map(|group| group.pools);
        let changed = pools.filter(move |pool| pgctld_image(spec, database, pool).is_some());
        changed.map(move |pool| postgres_image(spec, database, &pool))
    });
    // The official image never ran without the pgctld of another one.
    images.find(|image| !is_official_postgres(image))
}

fn has_owner(database: &DatabaseTemplateSpec) -> bool {
    let mut roles = database.roles.iter().chain(database.further_databases.iter().flat_map(|it| &it.roles));
    roles.any(|role| role.access == RoleAccess::Owner)
}

/// True if a database would inherit `connection: Direct`, and its clients would suffer from that.
fn needs_gateways(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> bool {
    let is_closed = database.direct_access.is_some_and(|access| access.enabled == Some(false));
    if database.connection.is_some() || is_closed {
        return false;
    }
    // The certificate of the gateways lacks the names of the instances.
    spec.cells.templates.iter().any(|cell| cell.spec.multi_gateway.as_ref().is_some_and(|it| it.tls.is_some()))
        || MAX_CONNECTIONS.of(spec, database) < ENOUGH_CONNECTIONS
        // Other rules apply to direct clients than to those of gateways.
        || !database.pg_hba.is_empty()
        // An ignored Service would appear, maybe as a load balancer.
        || database.primary_service.is_some()
}

/// True if the Secrets of a database that inherits `connection: Direct` have led to gateways that would now stop.
fn loses_gateways(spec: &MultigresClusterSpec, section: &DatabasesSection) -> bool {
    let mut former = spec.clone();
    former.databases.get_or_insert_default().connection.get_or_insert(Connection::Gateway);
    let served = databases(section).map(Some).chain([None]);
    served.flat_map(|unit_of| spec.cells.templates.iter().map(move |cell| (cell, unit_of))).any(
        |(cell, unit_of)| {
            gateway(spec, Some(cell), unit_of).replicas < gateway(&former, Some(cell), unit_of).replicas
        },
    )
}

/// True if the pools of a shard may differ in their pgBackRest, which talks only to a server of its own version.
fn mixes_images(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> bool {
    table_groups(database).iter().any(|group| {
        let mut images = group.pools.iter().map(|pool| {
            let programs = pgctld_image(spec, database, pool).unwrap_or(postgres_image(spec, database, pool));
            (programs, pooler_image(spec, database, pool))
        });
        images.next().is_some_and(|first| images.any(|other| other != first))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn merge(into: &mut Value, patch: &Value) {
        match patch {
            Value::Object(fields) => fields.iter().for_each(|(name, field)| merge(&mut into[name], field)),
            _ => into.clone_from(patch),
        }
    }

    /// The patch for a spec, after checking that a second one is empty.
    fn patch_for(spec: &Value) -> Value {
        let of = |spec: &Value| former_values(&serde_json::from_value(spec.clone()).unwrap());
        let (patch, mut migrated) = (of(spec), spec.clone());
        merge(&mut migrated, &patch);
        assert_eq!(of(&migrated), json!({}), "{migrated}");
        patch
    }

    #[test]
    fn a_cluster_of_each_release_gets_its_former_values() {
        let cases: Vec<Value> = serde_saphyr::from_str(include_str!("stored.yaml")).unwrap();
        assert_eq!(cases.len(), 6);
        for case in cases {
            assert_eq!(patch_for(&case["spec"]), case["patch"], "{}", case["release"]);
        }
    }

    /// Each line has fields of the section, fields of its only database, and the former values.
    #[test]
    fn a_former_value_is_written_only_where_the_safe_one_would_harm() {
        let table: Vec<[Value; 3]> = serde_saphyr::from_str(
            r"
            - [{}, {}, {}]
            - [{defaultDatabase: null}, {}, {defaultDatabase: app}]
            - [{replaceLostInstances: null}, {}, {replaceLostInstances: false}]
            - [{replaceLostInstances: null}, {replaceLostInstances: true}, {}]
            - [{}, {roles: [{name: a, access: readWrite}]}, {}]
            - [{}, {roles: [{name: a, access: owner}]}, {ownersActAs: Group}]
            - [{}, {furtherDatabases: [{name: b, roles: [{name: a, access: owner}]}]}, {ownersActAs: Group}]
            - [{}, {postgresql: {parameters: {jit: 'off'}}}, {postgresql: {sizing: None}, connection: Gateway}]
            - [{postgresql: {parameters: {max_connections: '200'}}}, {}, {postgresql: {sizing: None}}]
            - [{postgresql: {parameters: {jit: 'off'}}}, {postgresql: {sizing: Auto}}, {}]
            - [{postgresql: {sizing: None}}, {}, {connection: Gateway}]
            - [{postgresql: {sizing: None}}, {connection: Direct}, {}]
            - [{postgresql: {sizing: None}}, {directAccess: {enabled: false}}, {}]
            - [{}, {pgHba: [{type: host, method: reject}]}, {connection: Gateway}]
            - [{}, {primaryService: {type: LoadBalancer}}, {connection: Gateway}]
            - [{images: {postgres: 'a/db:1'}}, {}, {images: {pgctld: 'a/db:1'}}]
            - [{}, {images: {postgres: 'a/postgres:1'}}, {images: {pgctld: 'a/postgres:1'}}]
            - [{images: {postgres: 'a/multigres-db:1'}}, {}, {}]
            - [{images: {postgres: 'postgres:17'}}, {}, {}]
            - [{images: {postgres: 'a/db:1'}}, {images: {pgctld: 'a/pgctld:1'}}, {}]
            - [{}, {storage: 10Gi}, {backupVolumeSize: 10Gi, backupVolumeFollowsData: false}]
            - [{backupVolumeSize: 11Gi}, {storage: 10Gi}, {}]
            - [{}, {storage: 10Gi, backup: {s3: {bucket: b, region: r}}}, {}]
            - - {}
              - {storage: null, pools: [{primary: {}, replica: {multiPooler: {image: 'a/multigres:2'}}}]}
              - {backupServer: false}
            ",
        )
        .unwrap();
        for [shared, own, expected] in table {
            let database = json!({"name": "app", "spec": {"storage": "1Gi"}});
            let mut section =
                json!({"defaultDatabase": "app", "replaceLostInstances": true, "templates": [database]});
            merge(&mut section, &shared);
            merge(&mut section["templates"][0]["spec"], &own);
            let patch = patch_for(&json!({"databases": section}));
            assert_eq!(patch.get("databases").unwrap_or(&json!({})), &expected, "{shared} {own}");
        }
        assert_eq!(patch_for(&json!({})), json!({}));
    }

    /// Each line has fields of the section `databases`, the gateway of the only cell, and the former values of `cells`.
    #[test]
    fn clients_keep_the_gateways_of_their_secrets_and_a_load_balancer_that_was_meant() {
        let table: Vec<[Value; 3]> = serde_saphyr::from_str(
            r"
            - [{}, null, {keepGateways: true}]
            - [{}, {replicas: 1}, null]
            - [{onlyNeededComponents: true}, {}, {keepGateways: true}]
            - [{connection: Direct}, null, null]
            - [{connection: Gateway}, null, null]
            - [{postgresql: {sizing: None}}, null, null]
            - [{connection: Direct}, &tls {tls: {secretRef: {name: t}}}, {impliedLoadBalancers: true}]
            - [{}, {service: {annotations: {metallb.io/address-pool: a}}}, {impliedLoadBalancers: true}]
            - [{}, {service: {loadBalancerSourceRanges: [10.0.0.0/8]}}, null]
            - [{}, {tls: {secretRef: {name: t}}, service: {type: ClusterIP}}, null]
            - [{connection: Direct, onlyNeededComponents: true}, *tls, null]
            ",
        )
        .unwrap();
        for [mut section, gateway, expected] in table {
            section["templates"] = json!([{"name": "app", "spec": {"storage": "1Gi"}}]);
            let cells = json!({"templates": [{"name": "a", "spec": {"multiGateway": gateway}}]});
            let spec = json!({"cells": cells, "databases": section});
            assert_eq!(patch_for(&spec)["cells"], expected, "{spec}");
        }
    }

    #[test]
    fn nothing_chooses_among_databases_that_share_the_gateways() {
        let templates = ["a", "b"].map(|name| json!({"name": name, "spec": {"storage": "1Gi"}}));
        let spec = json!({"databases": {"replaceLostInstances": true, "templates": templates}});
        assert_eq!(patch_for(&spec).get("databases"), None);
        assert_eq!(behind_own_gateways(&serde_json::from_value(spec).unwrap()), ["a", "b"]);
    }
}
