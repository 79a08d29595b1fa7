//! The keys of a connection Secret. `docs/logins.md` describes them.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::{Connection, DatabaseRecord, MultiShard};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use crate::build::direct;
use crate::build::ports::POSTGRES;

/// With the extended protocol, the JDBC driver sets row limits. After one, Multigres v0.1.0 passes no `BEGIN` of that
/// session on, so each statement commits at once.
const SIMPLE_PROTOCOL: &str = "preferQueryMode=simple";

type Keys = BTreeMap<&'static str, String>;

/// A role of a shard.
pub struct Login<'a> {
    pub shard: &'a MultiShard,
    pub record: &'a DatabaseRecord,
    pub role: &'a str,
    /// None if the operator has not created it.
    pub password: Option<&'a str>,
    /// The authority of the certificate that the operator has issued for the instances.
    pub authority: Option<&'a str>,
}

/// A gateway, or PostgreSQL itself.
struct Server {
    host: String,
    port: i32,
    /// Host and port for reads from standbys.
    reads: Option<String>,
    /// True if it refuses clients without TLS.
    demands_tls: bool,
    /// A parameter that the JDBC driver needs for it.
    for_jdbc: Option<&'static str>,
}

impl Server {
    fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }
}

impl Login<'_> {
    /// The keys of the superuser's Secret.
    pub fn of_superuser(&self) -> Keys {
        let mut keys = self.common();
        keys.insert("dbname", self.shard.spec.database.clone());
        keys
    }

    /// The keys of an application's Secret.
    pub fn of_role(&self) -> Keys {
        let (mut keys, server, database) = (self.common(), self.server(), self.database());
        let jdbc_uri =
            |server: &Server| self.jdbc_uri(&server.address(), server.demands_tls, server.for_jdbc);
        let sslmode = if server.demands_tls || self.is_direct() { "require" } else { "prefer" };
        keys.extend([
            ("type", "postgresql".to_owned()),
            ("database", database.to_owned()),
            ("sslmode", sslmode.to_owned()),
            ("jdbcUri", jdbc_uri(&server)),
        ]);
        keys.extend(self.names_gateway_too().then(|| ("jdbcUriGateway", jdbc_uri(&self.gateway()))));
        if let Some(password) = self.password {
            let escaped = password.replace('\\', r"\\").replace(':', r"\:");
            keys.insert("pgpass", format!("{}:{database}:{}:{escaped}\n", server.address(), self.role));
        }
        keys
    }

    fn common(&self) -> Keys {
        let mut keys = Keys::from([("username", self.role.to_owned())]);
        let mut add = |server: Server, [host, port, uri, reads]: [&'static str; 4]| {
            let uri_of = |address: &str| self.uri(address, server.demands_tls, None);
            keys.extend([
                (host, server.host.clone()),
                (port, server.port.to_string()),
                (uri, uri_of(&server.address())),
            ]);
            keys.extend(server.reads.as_ref().map(|address| (reads, uri_of(address))));
        };
        add(self.server(), ["host", "port", "uri", "uri_ro"]);
        if self.names_gateway_too() {
            add(self.gateway(), ["host_gateway", "port_gateway", "uri_gateway", "uri_ro_gateway"]);
        }
        if self.is_direct() {
            keys.extend(self.authority.map(|authority| ("ca.crt", authority.to_owned())));
        }
        keys.extend(self.password.map(|password| ("password", password.to_owned())));
        // With these, drivers try all instances until they find the primary, also without an operator.
        if let Some(hosts) = direct::hosts(self.shard) {
            let (demands_tls, wanted) = if self.is_of_earlier_form() {
                (self.record.tls, "target_session_attrs=read-write")
            } else {
                (self.postgresql().demands_tls, "target_session_attrs=primary")
            };
            keys.insert("uri_direct", self.uri(&hosts, demands_tls, Some(wanted)));
            keys.insert(
                "jdbcUriDirect",
                self.jdbc_uri(&hosts, demands_tls, Some("targetServerType=primary")),
            );
        }
        keys
    }

    fn database(&self) -> &str {
        self.shard.spec.further_database_of(self.role).unwrap_or(&self.shard.spec.database)
    }

    /// True for a direct role of the main database, the only one that gateways serve.
    fn names_gateway_too(&self) -> bool {
        self.is_direct()
            && !self.record.without_gateway
            && self.shard.spec.further_database_of(self.role).is_none()
    }

    fn is_direct(&self) -> bool {
        self.shard.spec.connection_of(self.role) == Some(Connection::Direct) && !self.record.awaits_direct
    }

    /// True in a shard without a `connection`, whose Secrets stay as they are until its upgrade. Their `sslmode=prefer`
    /// makes node-postgres demand TLS, and their `read-write` leaves postgres.js on a standby.
    fn is_of_earlier_form(&self) -> bool {
        self.shard.spec.connection_of(self.role).is_none()
    }

    fn server(&self) -> Server {
        if self.is_direct() { self.postgresql() } else { self.gateway() }
    }

    fn postgresql(&self) -> Server {
        let names = self.shard.spec.names();
        Server {
            host: self.shard.host(&names.primary()),
            port: POSTGRES,
            reads: Some(format!("{}:{POSTGRES}", self.shard.host(&names.standbys()))),
            demands_tls: self.shard.spec.certificate().is_some() && !self.record.awaits_direct,
            for_jdbc: None,
        }
    }

    fn gateway(&self) -> Server {
        let DatabaseRecord { host, port, reads_port, tls, .. } = self.record;
        Server {
            host: host.clone(),
            port: *port,
            reads: reads_port.map(|port| format!("{host}:{port}")),
            demands_tls: *tls,
            for_jdbc: Some(SIMPLE_PROTOCOL),
        }
    }

    fn uri(&self, hosts: &str, demands_tls: bool, parameter: Option<&str>) -> String {
        let (password, parameters) = (self.password_after(":"), self.parameters('?', demands_tls, parameter));
        format!("postgresql://{}{password}@{hosts}/{}{parameters}", self.role, self.database())
    }

    fn jdbc_uri(&self, hosts: &str, demands_tls: bool, parameter: Option<&str>) -> String {
        let (password, parameters) =
            (self.password_after("&password="), self.parameters('&', demands_tls, parameter));
        format!("jdbc:postgresql://{hosts}/{}?user={}{password}{parameters}", self.database(), self.role)
    }

    /// `sslmode` and a further parameter. No `sslmode` suits all drivers unless they trust the certificate.
    fn parameters(&self, separator: char, demands_tls: bool, further: Option<&str>) -> String {
        let sslmode = demands_tls
            .then_some("sslmode=require")
            .or(self.is_of_earlier_form().then_some("sslmode=prefer"));
        let all: Vec<&str> = sslmode.into_iter().chain(further).collect();
        if all.is_empty() { String::new() } else { format!("{separator}{}", all.join("&")) }
    }

    fn password_after(&self, prefix: &str) -> String {
        let encoded = self.password.map(|password| utf8_percent_encode(password, NON_ALPHANUMERIC));
        encoded.map_or_default(|password| format!("{prefix}{password}"))
    }
}
