//! Resolves the way of a database's clients, and shares `max_connections` out.

use super::pools::TableGroupSource;
use crate::v1alpha1::{CellTemplate, Connection, DatabaseTemplateSpec, GatewayTls, MultigresClusterSpec};

/// Number of connections to an instance that its pooler leaves for others.
pub const OTHER_CONNECTIONS: i32 = 10;

/// The `connection` that a database has or inherits. One that turns direct access off does not inherit `Direct`.
pub fn connection(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> Connection {
    let is_closed = database.direct_access.is_some_and(|access| access.enabled == Some(false));
    let shared = spec.databases.as_ref().and_then(|databases| databases.connection);
    database.connection.or(is_closed.then_some(Connection::Gateway)).or(shared).unwrap_or(Connection::Direct)
}

/// True if a connection Secret of a database leads to PostgreSQL itself.
pub fn is_direct(spec: &MultigresClusterSpec, database: &DatabaseTemplateSpec) -> bool {
    Connection::Direct.is_used(connection(spec, database), &database.roles)
}

/// The cell to whose gateways clients connect, and its template. It has the `primary` pool, so that writes stay in one cell.
pub(super) fn clients_cell<'s, 'g>(
    spec: &'s MultigresClusterSpec,
    group: &TableGroupSource<'g>,
) -> (&'g str, Option<&'s CellTemplate>) {
    let pools = || group.pools.iter();
    let preferred = pools().find(|pool| pool.is_primary());
    let cell = preferred.or_else(|| pools().next()).map_or("", |pool| pool.cell);
    (cell, spec.cells.templates.iter().find(|template| template.name == cell))
}

/// The user's certificate for the direct clients of a table group: that of its database, or else of its gateways.
pub fn direct_tls<'s>(
    spec: &'s MultigresClusterSpec,
    database: &'s DatabaseTemplateSpec,
    group: &TableGroupSource<'_>,
) -> Option<&'s GatewayTls> {
    database.tls.as_ref().or_else(|| clients_cell(spec, group).1?.spec.multi_gateway.as_ref()?.tls.as_ref())
}

/// Number of the connections of an instance that its pooler may open.
pub fn pooled_connections(max_connections: i32, is_direct: bool) -> i32 {
    const FEWEST: i32 = 10;
    let available = max_connections.saturating_sub(OTHER_CONNECTIONS).max(1);
    if is_direct { (max_connections / 5 * 2).max(FEWEST).min(available) } else { available }
}

/// Number of the connections of an instance that direct clients leave to superusers, as which poolers, rewinds,
/// backups and the operator log in. Standbys stream without one.
pub fn reserved_connections(max_connections: i32) -> i32 {
    (max_connections / 10).clamp(OTHER_CONNECTIONS, 2 * OTHER_CONNECTIONS)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::resolve::{MAX_CONNECTIONS, shards};
    use crate::v1alpha1::MultiShard;

    fn shard(shared: Option<&str>, mut database: Value) -> MultiShard {
        database["pools"] = json!([{"cell": "a", "primary": {}}]);
        let templates = json!([{"name": "db", "spec": database}]);
        let spec = json!({
            "globalTopoServer": {"rootPath": "/m"},
            "cells": {"templates": [{"name": "a"}]},
            "databases": {"connection": shared, "postgresql": {"sizing": "Auto"}, "templates": templates},
        });
        let cluster = from_value(json!({"metadata": {"name": "c", "namespace": "n"}, "spec": spec})).unwrap();
        shards(&cluster).next().unwrap()
    }

    #[test]
    fn the_nearest_connection_decides() {
        let (gateway, primary) = ("c-multigateway-a.n.svc", "c-db-default-0-inf-primary.n.svc");
        let role = json!({"roles": [{"name": "app", "access": "owner", "connection": "Direct"}]});
        for (shared, database, host, is_direct) in [
            (None, json!({}), primary, true),
            (None, json!({"directAccess": {"enabled": false}}), gateway, false),
            (
                Some("Gateway"),
                json!({"directAccess": {"enabled": true}, "primaryService": {}}),
                gateway,
                false,
            ),
            (Some("Gateway"), role, gateway, true),
            (Some("Direct"), json!({}), primary, true),
            (Some("Direct"), json!({"connection": "Gateway"}), gateway, false),
            (Some("Direct"), json!({"directAccess": {"enabled": false}}), gateway, false),
            (Some("Gateway"), json!({"connection": "Direct"}), primary, true),
        ] {
            let shard = shard(shared, database.clone());
            let found = (&*shard.address().unwrap().host, shard.spec.is_direct());
            assert_eq!(found, (host, is_direct), "{shared:?} {database}");
        }
    }

    #[test]
    fn a_full_pooler_leaves_a_hundred_connections_to_direct_clients() {
        let all = MAX_CONNECTIONS.among(&shard(None, json!({})).spec.parameters);
        assert_eq!(all - pooled_connections(all, true) - reserved_connections(all), 100);
        for all in 20..=50_000 {
            assert!(pooled_connections(all, true) + reserved_connections(all) <= all, "{all}");
        }
    }
}
