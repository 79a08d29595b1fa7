//! The Secrets of a database. Their content is random or comes from the cluster, so controllers create them, and they
//! are not among the objects that are built for a MultiShard.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use multigres_certs::SecretData;
use multigres_crds::defaults;
use multigres_crds::labels::{self, Labels};
use multigres_crds::revision::Feature;
use multigres_crds::v1alpha1::{DatabaseRecord, MultiShard};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::object::metadata;
use super::{Manifest, Ownership, direct};

const USERNAME: &str = "postgres";
/// Key of the URI for reads from standbys.
const READS: &str = "uri_ro";
/// Type of the Secrets of roles, by which applications and frameworks find the connection settings.
const SERVICE_BINDING: &str = "servicebinding.io/postgresql";
/// With the extended protocol, the JDBC driver sets row limits. After one, Multigres v0.1.0 passes no `BEGIN` of that
/// session on, so each statement commits at once.
const SIMPLE_PROTOCOL: &str = "&preferQueryMode=simple";

/// The Secret with a generated password. It is kept as long as the data, which cannot be opened without it.
pub fn password(shard: &MultiShard, password: &str) -> Manifest {
    let reference = &shard.spec.password.secret_key_ref;
    let data = BTreeMap::from([(reference.key.as_str(), password.to_owned())]);
    let ownership = Ownership::of_data(shard.spec.persistent_volume_claim_retention_policy);
    secret(shard, reference.name.clone(), data).owned(ownership)
}

/// The Secret with the connection settings for clients. Only a shard that writes a record of its database
/// creates one.
pub fn connection(shard: &MultiShard, record: &DatabaseRecord, password: Option<&str>) -> Manifest {
    let name = shard.spec.published_as().connection();
    let mut data = connection_data(&shard.spec.database, record, password);
    data.extend(direct_data(shard, record, USERNAME, password).into_iter().flatten());
    secret(shard, name, data).owned(Ownership::Dependent)
}

/// The Secret with the connection settings of a role.
pub fn role_connection(
    shard: &MultiShard,
    record: &DatabaseRecord,
    role: &str,
    password: Option<&str>,
) -> Manifest {
    let name = shard.spec.published_as().role_connection(role);
    let mut data = role_data(&shard.spec.database, record, role, password);
    if shard.spec.pods.has(Feature::SimpleJdbc) {
        data.entry("jdbcUri").or_default().push_str(SIMPLE_PROTOCOL);
    }
    data.extend(direct_data(shard, record, role, password).into_iter().flatten());
    let data = data.into_iter().map(|(key, value)| (key.to_owned(), value.into_bytes()));
    let mut secret = object(shard, name, data.collect());
    secret.metadata.labels.get_or_insert_default().insert(labels::ROLE.to_owned(), role.to_owned());
    secret.type_ = Some(SERVICE_BINDING.to_owned());
    Manifest::new(&secret).owned(Ownership::Dependent)
}

/// `type`, `host`, `port`, `database`, `username`, `sslmode`, `uri` and `jdbcUri`. Also `uri_ro` if there is a port for
/// reads, and `password` and `pgpass` if the operator created the password.
fn role_data(
    database: &str,
    record: &DatabaseRecord,
    role: &str,
    password: Option<&str>,
) -> BTreeMap<&'static str, String> {
    let DatabaseRecord { host, port, reads_port, .. } = record;
    let sslmode = sslmode(record);
    let login = Login { role, password, database, sslmode };
    let uri = |port: i32| login.uri(&format!("{host}:{port}"));
    let mut data = BTreeMap::from([
        ("type", "postgresql".to_owned()),
        ("host", host.clone()),
        ("port", port.to_string()),
        ("database", database.to_owned()),
        ("username", role.to_owned()),
        ("sslmode", sslmode.to_owned()),
        ("uri", uri(*port)),
        ("jdbcUri", login.jdbc_uri(&format!("{host}:{port}"))),
    ]);
    data.extend(reads_port.map(|port| (READS, uri(port))));
    if let Some(password) = password {
        let escaped = password.replace('\\', r"\\").replace(':', r"\:");
        data.insert("pgpass", format!("{host}:{port}:{database}:{role}:{escaped}\n"));
        data.insert("password", password.to_owned());
    }
    data
}

/// The URIs with which drivers try all instances until they find the primary. None without direct access.
fn direct_data(
    shard: &MultiShard,
    record: &DatabaseRecord,
    role: &str,
    password: Option<&str>,
) -> Option<[(&'static str, String); 2]> {
    let hosts = direct::hosts(shard)?;
    let login = Login { role, password, database: &shard.spec.database, sslmode: sslmode(record) };
    Some([
        ("uri_direct", login.uri(&hosts) + "&target_session_attrs=read-write"),
        ("jdbcUriDirect", login.jdbc_uri(&hosts) + "&targetServerType=primary"),
    ])
}

/// The parts of a URI except its hosts.
struct Login<'a> {
    role: &'a str,
    password: Option<&'a str>,
    database: &'a str,
    sslmode: &'a str,
}

impl Login<'_> {
    fn uri(&self, hosts: &str) -> String {
        let Self { role, database, sslmode, .. } = self;
        format!("postgresql://{role}{}@{hosts}/{database}?sslmode={sslmode}", self.password_after(":"))
    }

    fn jdbc_uri(&self, hosts: &str) -> String {
        let Self { role, database, sslmode, .. } = self;
        let password = self.password_after("&password=");
        format!("jdbc:postgresql://{hosts}/{database}?user={role}{password}&sslmode={sslmode}")
    }

    fn password_after(&self, prefix: &str) -> String {
        let encoded = self.password.map(|password| utf8_percent_encode(password, NON_ALPHANUMERIC));
        encoded.map(|password| format!("{prefix}{password}")).unwrap_or_default()
    }
}

/// `sslmode` of clients. With `prefer`, they would also accept an unencrypted connection.
fn sslmode(record: &DatabaseRecord) -> &'static str {
    if record.tls { "require" } else { "prefer" }
}

/// The Secret with the certificate of pgBackRest. Only the instances of this shard need it.
pub fn pgbackrest(shard: &MultiShard, certificates: SecretData) -> Manifest {
    with_data(shard, shard.spec.names().pgbackrest(), certificates).owned(Ownership::Dependent)
}

/// The Secret with the password of the PostgreSQL exporter. Only the instances of this shard need it.
pub fn monitor(shard: &MultiShard, password: &str) -> Manifest {
    let data = BTreeMap::from([(defaults::PASSWORD_KEY, password.to_owned())]);
    secret(shard, shard.spec.names().monitor(), data).owned(Ownership::Dependent)
}

/// `host`, `port`, `dbname`, `username` and `uri`. Also `uri_ro` if there is a port for reads, and `password` if the
/// operator knows it.
pub fn connection_data(
    database: &str,
    record: &DatabaseRecord,
    password: Option<&str>,
) -> BTreeMap<&'static str, String> {
    let DatabaseRecord { host, port, reads_port, .. } = record;
    let login = Login { role: USERNAME, password, database, sslmode: sslmode(record) };
    let uri = |port: i32| login.uri(&format!("{host}:{port}"));
    let mut data = BTreeMap::from([
        ("host", host.clone()),
        ("port", port.to_string()),
        ("dbname", database.to_owned()),
        ("username", USERNAME.to_owned()),
        ("uri", uri(*port)),
    ]);
    data.extend(reads_port.map(|port| (READS, uri(port))));
    if let Some(password) = password {
        data.insert("password", password.to_owned());
    }
    data
}

fn secret(shard: &MultiShard, name: String, data: BTreeMap<&str, String>) -> Manifest {
    let data = data.into_iter().map(|(key, value)| (key.to_owned(), value.into_bytes()));
    with_data(shard, name, data.collect())
}

fn with_data(shard: &MultiShard, name: String, data: SecretData) -> Manifest {
    Manifest::new(&object(shard, name, data))
}

fn object(shard: &MultiShard, name: String, data: SecretData) -> Secret {
    let labels = Labels::new(&shard.spec.cluster, labels::Component::MultiPooler)
        .with(labels::DATABASE, &shard.spec.database);
    let data = data.into_iter().map(|(key, value)| (key, ByteString(value)));
    Secret {
        metadata: metadata(name, &shard.namespace().unwrap_or_default(), labels.object()),
        data: Some(data.collect()),
        ..Secret::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_jdbc_uri_of_a_gateway_selects_the_simple_protocol_from_revision_6_on() {
        let cluster = serde_saphyr::from_str(include_str!("../../tests/samples/two-cells.yaml")).unwrap();
        let mut shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        for (revision, end) in [(5, "&sslmode=prefer"), (6, "&sslmode=prefer&preferQueryMode=simple")] {
            shard.spec.pods.workload_revision = Some(revision);
            let secret = role_connection(&shard, &DatabaseRecord::default(), "app", None);
            let secret: Secret = serde_json::from_value(secret.body).unwrap();
            assert!(secret.data.unwrap()["jdbcUri"].0.ends_with(end.as_bytes()), "{revision}");
        }
    }

    #[test]
    fn connection_secrets_contain_valid_connection_strings() {
        let record = |tls| DatabaseRecord {
            host: "h.ns.svc".to_owned(),
            port: 5432,
            tls,
            ..DatabaseRecord::default()
        };
        let data = role_data("orders", &record(true), "app", Some(r"p@s:s\w"));
        for (key, expected) in [
            ("uri", "postgresql://app:p%40s%3As%5Cw@h.ns.svc:5432/orders?sslmode=require"),
            (
                "jdbcUri",
                "jdbc:postgresql://h.ns.svc:5432/orders?user=app&password=p%40s%3As%5Cw&sslmode=require",
            ),
            ("pgpass", "h.ns.svc:5432:orders:app:p@s\\:s\\\\w\n"),
            ("password", r"p@s:s\w"),
            ("sslmode", "require"),
        ] {
            assert_eq!(data[key], expected, "{key}");
        }
        assert!(!data.contains_key("uri_ro"));
        let reads = DatabaseRecord { reads_port: Some(5433), ..record(false) };
        assert_eq!(
            role_data("orders", &reads, "app", None)["uri_ro"],
            "postgresql://app@h.ns.svc:5433/orders?sslmode=prefer"
        );
        assert_eq!(
            connection_data("orders", &reads, Some("a/b"))["uri_ro"],
            "postgresql://postgres:a%2Fb@h.ns.svc:5433/orders?sslmode=prefer"
        );
        let data = role_data("orders", &record(false), "app", None);
        assert_eq!(data["uri"], "postgresql://app@h.ns.svc:5432/orders?sslmode=prefer");
        assert_eq!(data["jdbcUri"], "jdbc:postgresql://h.ns.svc:5432/orders?user=app&sslmode=prefer");
        assert!(!data.contains_key("password") && !data.contains_key("pgpass"));
        for (tls, expected) in [
            (true, "postgresql://postgres:p%40s@h.ns.svc:5432/orders?sslmode=require"),
            (false, "postgresql://postgres:p%40s@h.ns.svc:5432/orders?sslmode=prefer"),
        ] {
            assert_eq!(connection_data("orders", &record(tls), Some("p@s"))["uri"], expected);
        }
    }
}
