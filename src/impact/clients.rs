//! Announces changes after which some clients can no longer connect, or can do less.

use std::collections::{BTreeMap, HashMap};

use multigres_crds::defaults::GATEWAY_SERVICE_PORT;
use multigres_crds::resolve::{Children, MAX_CONNECTIONS, pooled_connections, reads_port};
use multigres_crds::v1alpha1::{
    Connection, DatabaseRole, Gateway, GatewayService, IpFamilyPolicy, MultiCellSpec, MultiShard,
    MultiShardSpec, NetworkPolicySettings, RoleAccess, ServiceType,
};
use multigres_webhooks::report::shorten;

use super::{Consequence, Disruption};
use crate::build::ranges;
use crate::build::secrets::SUPERUSER;

/// Lists the changes that restrict clients.
pub fn restricted(before: &Children, after: &Children) -> Vec<Consequence> {
    let new_cells: HashMap<_, _> = after.cells.iter().map(|cell| (&cell.metadata.name, &cell.spec)).collect();
    let cells: Vec<(&MultiCellSpec, &MultiCellSpec)> = before
        .cells
        .iter()
        .filter_map(|old| Some((&old.spec, *new_cells.get(&old.metadata.name)?)))
        .collect();
    // All gateways have the same policy.
    let mut lines = cells.first().map_or_default(|(old, new)| policy(old, new));
    for (old, new) in cells {
        let changes = gateway(&old.multi_gateway, &new.multi_gateway);
        lines.extend(changes.into_iter().map(|change| format!("multigateway {old}: {change}")));
    }
    let mut revoked = Vec::new();
    // All shards of a database have the same roles.
    let leads = |shard: &&MultiShard| shard.spec.leads_database();
    let after: Vec<&MultiShard> = after.shards.iter().filter(leads).collect();
    for old in before.shards.iter().filter(leads) {
        let Some(new) = after.iter().find(|new| new.spec.database == old.spec.database) else { continue };
        let (old, new) = (&old.spec, &new.spec);
        revoked.extend(roles(old, new).into_iter().map(|line| (Disruption::Revoked, line)));
        let rules = (old.pg_hba != new.pg_hba)
            .then(|| "pgHba: other rules decide who can log in; open sessions stay".to_owned());
        let changes =
            secrets(old, new).into_iter().chain(services(old, new)).chain(certificate(old, new)).chain(rules);
        lines.extend(changes.map(|change| format!("database {:?}: {change}", new.database)));
    }
    lines.into_iter().map(|line| (Disruption::ClientsRestricted, line)).chain(revoked).collect()
}

/// Changes of the Service and the encryption of a gateway.
fn gateway(old: &Gateway, new: &Gateway) -> Vec<String> {
    let (old_service, new_service) = (&old.service, &new.service);
    let port = |service: &GatewayService| Some(service.port.unwrap_or(GATEWAY_SERVICE_PORT));
    let mut changes = Vec::new();
    for (what, old, new) in [
        ("port", port(old_service), port(new_service)),
        ("port for reads", reads_port(old_service), reads_port(new_service)),
    ] {
        match (old, new) {
            (Some(old), Some(new)) if old != new => {
                changes.push(format!("{what} {old} → {new}: clients must connect to the new one"));
            }
            (Some(old), None) => changes.push(format!("{what} {old} is closed")),
            _ => {}
        }
    }
    changes.extend(exposure(old_service, new_service));
    let is_dual_stack =
        |service: &GatewayService| service.ip_family_policy == Some(IpFamilyPolicy::PreferDualStack);
    if is_dual_stack(old_service) && !is_dual_stack(new_service) {
        changes.push("PreferDualStack → SingleStack: its second address is removed".to_owned());
    }
    match (&old.tls, &new.tls) {
        (None, Some(_)) => changes.push("clients without TLS are refused".to_owned()),
        (Some(_), None) => changes.push("clients that require TLS cannot connect".to_owned()),
        _ => {}
    }
    changes
}

/// The change for clients outside of Kubernetes.
fn exposure(old: &GatewayService, new: &GatewayService) -> Option<String> {
    let (old_type, new_type) = (old.resolved_type(), new.resolved_type());
    let lost = match (old_type, new_type) {
        (ServiceType::LoadBalancer, ServiceType::LoadBalancer) => {
            let [old, new] = [old, new].map(|service| ranges::service(service).load_balancer_source_ranges);
            let is_narrower = narrows(&old, &new);
            let line = "clients outside of the new loadBalancerSourceRanges cannot connect";
            return is_narrower.then(|| line.to_owned());
        }
        (ServiceType::LoadBalancer, _) => "external address",
        (ServiceType::NodePort, ServiceType::ClusterIP) => "port on the nodes",
        _ => return None,
    };
    Some(format!("{} → {}: its {lost} is removed", old_type.as_str(), new_type.as_str()))
}

/// Changes of the NetworkPolicies.
fn policy(old: &MultiCellSpec, new: &MultiCellSpec) -> Vec<String> {
    fn settings(cell: &MultiCellSpec) -> Option<&NetworkPolicySettings> {
        cell.pods.network_policy.as_deref().filter(|policy| policy.enabled == Some(true))
    }
    let (old, new) = (settings(old), settings(new));
    let mut changes = Vec::new();
    match (old, new) {
        (None, Some(_)) => {
            changes
                .push("networkPolicy.enabled: only gateways and direct access accept connections from outside of the cluster");
        }
        (Some(_), None) => {
            changes.push("networkPolicy.enabled: any pod can connect to PostgreSQL and all components");
        }
        _ => {}
    }
    let clients = |policy: Option<&NetworkPolicySettings>| {
        policy.map_or_default(|policy| ranges::peers(&policy.clients))
    };
    if narrows(&clients(old), &clients(new)) {
        changes
            .push("networkPolicy.clients: only these can connect, through gateways or directly, from now on");
    }
    changes.into_iter().map(str::to_owned).collect()
}

/// True if a list of allowed peers excludes some that could connect before. An empty list allows everybody.
fn narrows<T: PartialEq>(old: &[T], new: &[T]) -> bool {
    !new.is_empty() && (old.is_empty() || old.iter().any(|peer| !new.contains(peer)))
}

/// Changes of the connection Secrets of a database that follow from `connection`.
fn secrets(old: &MultiShardSpec, new: &MultiShardSpec) -> Vec<String> {
    let kept = new.roles().iter().filter(|role| old.roles().iter().any(|old| old.name == role.name));
    let mut changes: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for role in [SUPERUSER].into_iter().chain(kept.map(|role| role.name.as_str())) {
        let change = match (old.connection_of(role), new.connection_of(role)) {
            (old, new) if old == new => continue,
            (_, Some(Connection::Direct)) => "lead to the primary instead of a gateway",
            (Some(Connection::Direct), _) => "lead to a gateway instead of the primary",
            _ => "get other parameters in their URIs",
        };
        changes.entry(change).or_default().push(role);
    }
    let line = |(change, roles): (&str, Vec<&str>)| {
        format!("the Secrets of {} {change}", shorten(&roles.join(", "), 40))
    };
    changes.into_iter().map(line).collect()
}

/// The change of the encryption for clients that were direct already.
fn certificate(old: &MultiShardSpec, new: &MultiShardSpec) -> Option<String> {
    let change = match (old.certificate(), new.certificate()) {
        (None, Some(_)) => "direct clients need TLS, and must trust your certificate",
        (Some(_), None) => "direct clients no longer get your certificate",
        _ => return None,
    };
    (old.has_direct_access() && new.has_direct_access()).then(|| change.to_owned())
}

/// The change of what a database offers to direct clients.
fn services(old: &MultiShardSpec, new: &MultiShardSpec) -> Option<String> {
    if new.is_direct() && !old.is_direct() {
        let [old, new] = [old, new]
            .map(|shard| pooled_connections(MAX_CONNECTIONS.among(&shard.parameters), shard.is_direct()));
        return Some(format!(
            "direct clients get TLS only after the restart; poolers get {old} → {new} connections"
        ));
    }
    if !old.is_direct() && old.has_direct_access() && !new.has_direct_access() {
        return Some("direct access ends: its Secrets lose the addresses of the instances".to_owned());
    }
    let old = old.primary_service.as_ref()?.exposure();
    match &new.primary_service {
        Some(new) => exposure(&old, &new.exposure()).map(|change| format!("primaryService: {change}")),
        None => Some("the Services of its primaries and standbys are removed".to_owned()),
    }
}

/// Roles of a database that can do less than before.
fn roles(old: &MultiShardSpec, new: &MultiShardSpec) -> Vec<String> {
    let limit = |role: &DatabaseRole| role.connection_limit.unwrap_or(i32::MAX);
    let mut changes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for was in old.all_roles() {
        let [from, to] =
            [old, new].map(|shard| shard.further_database_of(&was.name).unwrap_or(&shard.database));
        let rights = |shard| {
            MultiShardSpec::entries_of(shard, &was.name).map(|(database, entry)| (database, entry.access))
        };
        let has_fewer = rights(old).any(|(database, had)| {
            rights(new).all(|(other, has)| other != database || rank(has) < rank(had))
        });
        // Each other access is another group, which a session does not notice.
        let has_others = rights(old).any(|had| rights(new).all(|has| has != had));
        let is_owner = rights(old).any(|(_, had)| had == RoleAccess::Owner);
        let is =
            new.all_roles().find(|role| role.name == was.name && (role.can_log_in() || !was.can_log_in()));
        let lost = is.map(|is| {
            privileges(was).into_iter().filter(|one| !privileges(is).contains(one)).collect::<Vec<_>>()
        });
        let mut found = Vec::new();
        match is.zip(lost) {
            None => found.extend(was.can_log_in().then(|| "no more logins".to_owned())),
            Some((is, lost)) => {
                if from != to {
                    found.push(format!("sessions end and database {to:?} replaces {from:?}"));
                } else if has_others {
                    found.push(format!(
                        "sessions end and {} rights",
                        if has_fewer { "fewer" } else { "more" }
                    ));
                }
                found.extend(
                    (!lost.is_empty()).then(|| format!("sessions end and no more {}", lost.join(", "))),
                );
                if is_owner && old.has_own_owners() != new.has_own_owners() {
                    let role = if new.has_own_owners() { "their own role" } else { "the group of owners" };
                    found.push(format!("sessions end, and new ones act as {role}"));
                }
                found.extend((limit(is) < limit(was)).then(|| "fewer connections".to_owned()));
                found.extend(password(was, is).filter(|_| was.can_log_in()).map(str::to_owned));
            }
        }
        for change in found {
            changes.entry(change).or_default().push(format!("{:?}", was.name));
        }
    }
    let line = |(change, names): (String, Vec<String>)| {
        format!("database {:?}: {change} for {}", new.database, names.join(", "))
    };
    changes.into_iter().map(line).collect()
}

/// The change of the source of a role's password. The operator copies no password of a user's into its own Secrets.
fn password(was: &DatabaseRole, is: &DatabaseRole) -> Option<&'static str> {
    match (&was.password_secret_ref, &is.password_secret_ref) {
        (None, Some(_)) => Some("the password changes, and leaves the Secret and its URIs"),
        (Some(_), None) => Some("a random password replaces yours"),
        (was, is) => (was != is).then_some("the password changes to that of the other Secret"),
    }
}

/// The attributes and memberships of a role, for people.
pub(super) fn privileges(role: &DatabaseRole) -> Vec<String> {
    let attributes = role.attributes.iter().map(|attribute| format!("{:?}", attribute.as_str()));
    attributes.chain(role.member_of.iter().map(|name| format!("rights of {name:?}"))).collect()
}

fn rank(access: RoleAccess) -> Option<usize> {
    [RoleAccess::ReadOnly, RoleAccess::ReadWrite, RoleAccess::Owner].into_iter().position(|it| it == access)
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve::children;
    use serde_json::{Value, json};

    use super::*;

    /// The consequences for clients if this value is at the pointer in one spec, and that value in the next one.
    fn between(pointer: &str, [old, new]: [Value; 2]) -> Vec<String> {
        let gateway = json!({"service": {"type": "ClusterIP"}});
        let [before, after] = [old, new].map(|value| {
            let mut spec = json!({
                "globalTopoServer": {"rootPath": "/m"},
                "networkPolicy": {},
                "cells": {"templates": [{"name": "a", "spec": {"multiGateway": gateway}}]},
                "databases": {"templates": [
                    {"name": "db", "spec": {"roles": [], "pools": [{"cell": "a", "primary": {"replicas": 3}}]}},
                ]},
            });
            *spec.pointer_mut(pointer).unwrap() = value;
            let cluster = json!({"metadata": {"name": "c", "namespace": "n"}, "spec": spec});
            children(&serde_json::from_value(cluster).unwrap())
        });
        restricted(&before, &after).into_iter().map(|(_, line)| line).collect()
    }

    #[test]
    fn losses_of_the_roles_of_further_databases_are_told() {
        let with = |database: &str, role: &str, attributes: &[&str]| {
            let roles = json!([{"name": role, "access": "owner", "attributes": attributes}]);
            json!({"furtherDatabases": [{"name": database, "roles": roles}], "pools": [{"cell": "a", "primary": {}}]})
        };
        for (new, loss) in [
            (with("wiki", "other", &[]), "no more logins"),
            (with("other", "web", &["createdb"]), "sessions end and database \"other\" replaces \"wiki\""),
            (with("wiki", "web", &[]), "sessions end and no more \"createdb\""),
        ] {
            let told = between("/databases/templates/0/spec", [with("wiki", "web", &["createdb"]), new]);
            assert_eq!(told, [format!("database \"db\": {loss} for \"web\"")]);
        }
    }

    #[test]
    fn another_issuer_of_the_certificate_is_told() {
        let with = |tls: Value| json!({"tls": tls, "storage": "1Gi"});
        let (own, issued) = (with(json!({"secretRef": {"name": "t"}})), with(Value::Null));
        for (specs, change) in [
            ([issued.clone(), own.clone()], "need TLS, and must trust your certificate"),
            ([own, issued], "no longer get your certificate"),
        ] {
            let told = between("/databases/templates/0/spec", specs);
            assert_eq!(told, [format!("database \"db\": direct clients {change}")]);
        }
    }

    #[test]
    fn each_loss_of_a_role_is_told() {
        let with = |acts_as: &str, role: Value, is_in_wiki: bool| {
            let mut web = json!({"name": "web", "access": "owner", "memberOf": ["pg_monitor"]});
            json_patch::merge(&mut web, &role);
            let wiki = json!({"name": "wiki", "roles": if is_in_wiki { json!([{"name": "web", "access": "readOnly"}]) } else { json!([]) }});
            let spec =
                json!({"roles": [web], "furtherDatabases": [wiki], "pools": [{"cell": "a", "primary": {}}]});
            json!({"ownersActAs": acts_as, "templates": [{"name": "db", "spec": spec}]})
        };
        for (new, loss) in [
            (with("Themselves", json!({}), true), "sessions end, and new ones act as their own role"),
            (with("Group", json!({}), false), "sessions end and fewer rights"),
            (with("Group", json!({"access": "none"}), true), "sessions end and fewer rights"),
            (with("Group", json!({"login": false}), true), "no more logins"),
            (
                with("Group", json!({"memberOf": null}), true),
                "sessions end and no more rights of \"pg_monitor\"",
            ),
        ] {
            let told = between("/databases", [with("Group", json!({}), true), new]);
            assert_eq!(told, [format!("database \"db\": {loss} for \"web\"")]);
        }
    }

    #[test]
    fn a_change_of_connection_names_the_secrets_and_services_that_change() {
        let database = |connection: Option<&str>, of_role: Option<&str>, type_: &str| {
            json!({
                "connection": connection,
                "primaryService": {"type": type_},
                "roles": [{"name": "web", "access": "owner", "connection": of_role}],
                "pools": [{"cell": "a", "primary": {"replicas": 3}}],
            })
        };
        let (direct, gateway) = (Some("Direct"), Some("Gateway"));
        let with = |connection, of_role| database(connection, of_role, "ClusterIP");
        for (old, new, expected) in [
            (with(direct, None), with(direct, direct), &[][..]),
            (
                with(gateway, None),
                with(gateway, direct),
                &[
                    "the Secrets of web lead to the primary instead of a gateway",
                    "direct clients get TLS only after the restart; poolers get 190 → 80 connections",
                ],
            ),
            (with(None, None), with(direct, None), &[]),
            (
                with(direct, None),
                with(gateway, None),
                &[
                    "the Secrets of postgres, web lead to a gateway instead of the primary",
                    "the Services of its primaries and standbys are removed",
                ],
            ),
            (
                database(direct, None, "LoadBalancer"),
                with(direct, None),
                &["primaryService: LoadBalancer → ClusterIP: its external address is removed"],
            ),
        ] {
            let expected: Vec<_> = expected.iter().map(|line| format!("database \"db\": {line}")).collect();
            assert_eq!(between("/databases/templates/0/spec", [old, new]), expected);
        }
    }

    #[test]
    fn changes_of_a_gateway_tell_which_clients_they_cut_off() {
        let service = |service: Value| json!({ "service": service });
        let tls = || json!({"service": {"type": "ClusterIP"}, "tls": {"secretRef": {"name": "t"}}});
        let ranges =
            |ranges: &[&str]| service(json!({"type": "LoadBalancer", "loadBalancerSourceRanges": ranges}));
        let inside = || service(json!({"type": "ClusterIP"}));
        let dual_stack = || service(json!({"ipFamilyPolicy": "PreferDualStack"}));
        for (old, new, expected) in [
            (inside(), inside(), &[][..]),
            (inside(), service(json!({"type": "ClusterIP", "port": 5432})), &[]),
            (
                inside(),
                service(json!({"type": "ClusterIP", "port": 6432})),
                &["port 5432 → 6432: clients must connect to the new one"],
            ),
            (
                service(json!({"type": "ClusterIP", "reads": true})),
                service(json!({"type": "ClusterIP", "reads": true, "port": 5433})),
                &[
                    "port 5432 → 5433: clients must connect to the new one",
                    "port for reads 5433 → 5432: clients must connect to the new one",
                ],
            ),
            (
                service(json!({"type": "ClusterIP", "reads": true})),
                service(json!({"type": "ClusterIP", "reads": false})),
                &["port for reads 5433 is closed"],
            ),
            (inside(), service(json!({})), &[]),
            (
                service(json!({"type": "LoadBalancer"})),
                service(json!({})),
                &["LoadBalancer → ClusterIP: its external address is removed"],
            ),
            (
                service(json!({"type": "NodePort"})),
                inside(),
                &["NodePort → ClusterIP: its port on the nodes is removed"],
            ),
            (ranges(&["10.0.0.0/8"]), ranges(&["10.0.0.0/8", "172.16.0.0/12"]), &[]),
            (ranges(&["10.0.0.0/8"]), ranges(&[]), &[]),
            (
                ranges(&[]),
                ranges(&["10.0.0.0/8"]),
                &["clients outside of the new loadBalancerSourceRanges cannot connect"],
            ),
            (service(json!({})), dual_stack(), &[]),
            (
                dual_stack(),
                service(json!({})),
                &["PreferDualStack → SingleStack: its second address is removed"],
            ),
            (
                inside(),
                tls(),
                &[
                    "clients without TLS are refused",
                    "direct clients need TLS, and must trust your certificate",
                ],
            ),
            (
                tls(),
                inside(),
                &["clients that require TLS cannot connect", "direct clients no longer get your certificate"],
            ),
        ] {
            let part =
                |line: &str| if line.starts_with("direct ") { "database \"db\"" } else { "multigateway a" };
            let expected: Vec<String> =
                expected.iter().map(|line| format!("{}: {line}", part(line))).collect();
            let case = format!("{old} → {new}");
            assert_eq!(between("/cells/templates/0/spec/multiGateway", [old, new]), expected, "{case}");
        }
    }

    #[test]
    fn changes_of_network_policies_are_told_once() {
        let policy = |clients: &[&str]| {
            let peers = clients.iter().map(|app| json!({"podSelector": {"matchLabels": {"app": app}}}));
            json!({"enabled": true, "clients": peers.collect::<Vec<_>>()})
        };
        for (old, new, expected) in [
            (json!({}), policy(&[]), &[][..]),
            (json!({"enabled": false}), json!({}), &["networkPolicy.enabled"]),
            (json!({"enabled": false}), policy(&["a"]), &["networkPolicy.enabled", "networkPolicy.clients"]),
            (policy(&["a"]), json!({"enabled": false}), &["networkPolicy.enabled"]),
            (policy(&["a"]), policy(&["a", "b"]), &[]),
            (policy(&["a"]), policy(&["b"]), &["networkPolicy.clients"]),
            (policy(&["a"]), policy(&[]), &[]),
        ] {
            let case = format!("{old} → {new}");
            let lines = between("/networkPolicy", [old, new]);
            let fields: Vec<&str> = lines.iter().filter_map(|line| Some(line.split_once(':')?.0)).collect();
            assert_eq!(fields, expected, "{case}");
        }
    }

    #[test]
    fn each_change_of_a_role_has_its_line() {
        let role = |access: &str, attributes: &[&str], secret: Option<&str>| {
            let secret = secret.map(|name| json!({"name": name, "key": "password"}));
            json!([{"name": "app", "access": access, "attributes": attributes, "passwordSecretRef": secret}])
        };
        for (old, new, expected) in [
            (
                role("owner", &["createdb"], None),
                role("readOnly", &[], None),
                &["fewer rights", "createdb"][..],
            ),
            (role("owner", &[], None), role("owner", &[], Some("a")), &["leaves the Secret"]),
            (role("owner", &[], Some("a")), role("owner", &[], None), &["a random password"]),
            (role("owner", &[], Some("a")), role("owner", &[], Some("b")), &["the other Secret"]),
        ] {
            let told = between("/databases/templates/0/spec/roles", [old, new]);
            let are_told = told.iter().zip(expected).all(|(line, words)| line.contains(words));
            assert!(are_told && told.len() == expected.len(), "{told:?}");
        }
    }

    #[test]
    fn roles_with_other_rights_are_listed() {
        let role = |access: &str| json!([{"name": "app", "access": access}]);
        let less = &["database \"db\": sessions end and fewer rights for \"app\""][..];
        let more = &["database \"db\": sessions end and more rights for \"app\""][..];
        for (old, new, expected) in [
            ("owner", "owner", &[][..]),
            ("owner", "readWrite", less),
            ("owner", "readOnly", less),
            ("readWrite", "readOnly", less),
            ("readWrite", "owner", more),
            ("readOnly", "readWrite", more),
        ] {
            let pointer = "/databases/templates/0/spec/roles";
            assert_eq!(between(pointer, [role(old), role(new)]), expected, "{old} → {new}");
        }
    }
}
