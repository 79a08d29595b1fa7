//! Warns about limits of roles that the poolers do not know.

use multigres_crds::resolve::{MAX_CONNECTIONS, connection, is_direct, pooled_connections};
use multigres_crds::v1alpha1::Connection;

use crate::document::path::FieldPath;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::quote;

rule!(
    /// A pooler opens its whole share of `max_connections` for a busy role with `connection: Gateway`, whatever its `connectionLimit`. PostgreSQL refuses those above the limit, so sessions fail instead of waiting.
    L05 = cluster: low_limits
);

fn low_limits(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.spec();
    cx.new.each_database(|path, database| {
        let (list, spec) = (path.field("spec.roles"), &database.template.spec);
        for (index, role) in spec.roles.iter().enumerate() {
            let Some(limit) = role.connection_limit else { continue };
            let pool = pooled_connections(MAX_CONNECTIONS.of(cluster, spec), is_direct(cluster, spec));
            if limit < pool && role.connection.unwrap_or(connection(cluster, spec)) != Connection::Direct {
                let message = format!(
                    "role {}: sessions fail above connectionLimit {limit} instead of waiting; use at least {pool}",
                    quote(&role.name)
                );
                report.warn_of(&FieldPath::from(&list.item(index, &role.name).field("connectionLimit")), message);
            }
        }
    });
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::create;
    use crate::testing::{SHORT, edit};

    #[test]
    fn a_limit_below_the_size_of_the_pool_causes_a_warning() {
        let limit = |limit: i32| {
            vec![
                edit(SHORT, "/spec/connection", json!("Gateway")),
                edit(SHORT, "/spec/postgresql", json!({"sizing": "None"})),
                edit(
                    SHORT,
                    "/spec/roles",
                    json!([{"name": "web", "access": "readWrite", "connectionLimit": limit}]),
                ),
            ]
        };
        let warning =
            "role \"web\": sessions fail above connectionLimit 49 instead of waiting; use at least 50";
        create("L05", &[(vec![], &[]), (limit(50), &[]), (limit(49), &[warning])]);
    }
}
