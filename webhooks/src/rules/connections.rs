//! Warns about the way from a connection Secret to PostgreSQL.

use multigres_crds::resolve::{connection, direct_tls, is_direct};
use multigres_crds::v1alpha1::Connection;

use crate::document::path::FieldPath;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::report::quote;
use crate::rules::volumes::manages_databases;

const RISK: &str = "gateways can lose rollbacks and mix up sessions (docs/clients.md): set connection: Direct, or acknowledge W43";

rule!(
    /// Through a gateway of Multigres v0.1.0, common drivers get wrong results without an error: rollbacks undo nothing, and settings such as a tenant's id reach other sessions.
    W43 = cluster: gateways, child: gateways_of_shard
);

fn gateways(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let mut is_used = false;
    cx.new.each_database(|_, database| {
        let spec = &database.template.spec;
        is_used |= Connection::Gateway.is_used(connection(cx.new.spec(), spec), &spec.roles);
    });
    if is_used && manages_databases(&cx.new) {
        report.warn(RISK);
    }
}

fn gateways_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    if let ChildSpec::MultiShard(shard) = cx.new.spec
        && shard.database_record.is_some()
        && Connection::Gateway.is_used(shard.connection.unwrap_or_default(), shard.roles())
    {
        report.warn(RISK);
    }
}

rule!(
    /// `primaryService` has an effect only if the database or one of its roles has `connection: Direct`, and `directAccess.enabled: false` only if none has. `tls` needs that or `directAccess`.
    W44 = cluster: ignored
);

fn ignored(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    cx.new.each_database(|path, database| {
        let spec = &database.template.spec;
        let has_access = spec.direct_access.and_then(|access| access.enabled);
        let (field, relation) = match is_direct(cx.new.spec(), spec) {
            true if has_access == Some(false) => ("directAccess", "with"),
            false if spec.primary_service.is_some() => ("primaryService", "without"),
            false if spec.tls.is_some() && has_access != Some(true) => ("tls", "without"),
            _ => return,
        };
        let name = quote(&database.template.name);
        let message = format!("database {name}: {field} is ignored {relation} connection: Direct; remove it");
        report.warn_of(&FieldPath::from(&path.field("spec").field(field)), message);
    });
}

rule!(
    /// With `connection: Direct`, a database without its own `tls` presents the certificate of the gateways, under other host names. Clients that verify it need these names in it, and node-postgres always verifies it.
    W45 = cluster: certificate_names
);

fn certificate_names(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let (cluster, mut is_shared) = (cx.new.spec(), false);
    cx.new.each_database(|_, database| {
        let spec = &database.template.spec;
        is_shared |= is_direct(cluster, spec)
            && spec.tls.is_none()
            && database.groups.iter().any(|group| direct_tls(cluster, spec, group).is_some());
    });
    if is_shared && manages_databases(&cx.new) {
        report.warn("direct clients get the certificate of multiGateway.tls: add the name *.NAMESPACE.svc, or set tls of the database");
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::RISK;
    use crate::engine::testing::create;
    use crate::testing::{FULL, SHORT, edit};

    #[test]
    fn the_certificate_of_a_database_is_only_for_direct_clients() {
        let tls = || json!({"secretRef": {"name": "t"}});
        let own = |database| edit(database, "/spec/tls", tls());
        let pooled = || edit(SHORT, "/spec/connection", json!("Gateway"));
        let access = edit(SHORT, "/spec/directAccess", json!({"enabled": true}));
        let ignored = "database \"short\": tls is ignored without connection: Direct; remove it";
        create(
            "W44",
            &[
                (vec![own(SHORT)], &[]),
                (vec![own(SHORT), pooled()], &[ignored]),
                (vec![own(SHORT), pooled(), access], &[]),
            ],
        );
        let of_gateway = || edit("/spec/cells/templates", "/0/spec", json!({"multiGateway": {"tls": tls()}}));
        let shared = "direct clients get the certificate of multiGateway.tls: add the name *.NAMESPACE.svc, or set tls of the database";
        create(
            "W45",
            &[(vec![of_gateway(), own(SHORT)], &[shared]), (vec![of_gateway(), own(SHORT), own(FULL)], &[])],
        );
    }

    #[test]
    fn any_number_of_secrets_that_lead_to_gateways_cause_one_warning() {
        let all = |way: &str| edit("/spec/databases", "/connection", json!(way));
        let role = json!([{"name": "web", "access": "owner", "connection": "Gateway"}]);
        create(
            "W43",
            &[
                (vec![], &[]),
                (vec![all("Direct")], &[]),
                (vec![all("Gateway")], &[RISK]),
                (vec![all("Direct"), edit(SHORT, "/spec/connection", json!("Gateway"))], &[RISK]),
                (vec![all("Direct"), edit(SHORT, "/spec/roles", role)], &[RISK]),
            ],
        );
    }
}
