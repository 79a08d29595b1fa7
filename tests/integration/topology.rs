//! The topology client against a real etcd.

mod boundary;
mod members;
mod reconnect;

use std::net::{IpAddr, Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use anyhow::{Context as _, bail};
use futures::future::join_all;
use multigres_crds::v1alpha1::{MultiCellSpec, MultiShardSpec, Truth};
use multigres_operator::components::desired::{
    cell_key, database_key, desired_cell, desired_database, mark_key, pooler_id, pooler_key,
};
use multigres_operator::components::proto::multigres::{
    Id, MultiPooler, PoolerServingStatus, PoolerType, ShardKey,
};
use multigres_operator::components::{
    Access, Client, ClientCredentials, ComponentTls, Components, Error, Etcd, Mode, Pods, PoolerId, Poolers,
    RecordWrite, Records, Roles, Servers, Sql, Tenant,
};
use prost::Message;
use serde_json::json;
use tempfile::TempDir;
use testbed::binaries::ETCD;
use testbed::pki::{Authority, Identity};
use testbed::{ProcessGroup, free_port};

use crate::installation::{PATIENCE, port_was_taken};

const ROOT: &str = "/multigres/global";
/// Time within which calls must give up on an endpoint that does not answer.
const GIVE_UP: Duration = Duration::from_secs(30);

/// An etcd with one member, which ends when this value is dropped.
struct Server {
    _processes: ProcessGroup,
    dir: TempDir,
    address: String,
}

/// The certificates of an etcd that requires client certificates.
struct Pki {
    authority: Authority,
    server: Identity,
}

impl Pki {
    fn new() -> anyhow::Result<Self> {
        let authority = Authority::new()?;
        Ok(Self { server: authority.server()?, authority })
    }

    fn client(&self) -> anyhow::Result<ClientCredentials> {
        let client = self.authority.client("operator", &[])?;
        Ok(ClientCredentials {
            authority: Some(self.authority.identity().certificate.into()),
            certificate: client.certificate.into(),
            key: client.key.into(),
        })
    }
}

impl Server {
    async fn start() -> anyhow::Result<Self> {
        Self::start_with(None, &[]).await
    }

    /// Another program may take the free port before etcd does.
    async fn start_with(pki: Option<&Pki>, arguments: &[&str]) -> anyhow::Result<Self> {
        match Self::try_start(pki, arguments).await {
            Err(error) if port_was_taken(&error) => Self::try_start(pki, arguments).await,
            result => result,
        }
    }

    async fn try_start(pki: Option<&Pki>, arguments: &[&str]) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir()?;
        let port = free_port(Ipv4Addr::LOCALHOST.into())?;
        let scheme = if pki.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://127.0.0.1:{port}");
        let mut command = Command::new(ETCD.path()?);
        command.current_dir(dir.path()).args([
            "--data-dir=data",
            "--unsafe-no-fsync",
            "--log-level=warn",
            "--listen-peer-urls=http://127.0.0.1:0",
            // The gateway of etcd would need a client certificate of its own.
            "--enable-grpc-gateway=false",
            &format!("--listen-client-urls={url}"),
            &format!("--advertise-client-urls={url}"),
        ]);
        command.args(arguments);
        if let Some(Pki { authority, server }) = pki {
            fs::write(dir.path().join("ca"), authority.identity().certificate)?;
            present(dir.path(), server)?;
            command.args([
                "--trusted-ca-file=ca",
                "--client-cert-auth",
                "--cert-file=cert",
                "--key-file=key",
            ]);
        }
        let mut processes = ProcessGroup::new(Some(dir.path()))?;
        processes.spawn(ETCD.name(), command, dir.path().join("log"))?;
        let address = format!("127.0.0.1:{port}");
        let ours = access(&address, pki.map(Pki::client).transpose()?);
        tokio::select! {
            () = serves(&ours) => {}
            error = processes.first_end() => return Err(error),
            () = tokio::time::sleep(PATIENCE) => bail!("etcd does not serve: {}", processes.last_lines(ETCD.name())),
        }
        Ok(Self { _processes: processes, dir, address })
    }

    fn access(&self) -> Access {
        access(&self.address, None)
    }

    fn etcd(&self) -> Etcd {
        Etcd::new(&self.address, None).unwrap()
    }

    async fn value(&self, key: &str) -> Vec<u8> {
        self.etcd().get(key).await.unwrap().unwrap().value
    }

    async fn put(&self, key: &str, value: Vec<u8>) {
        let revision = self.etcd().get(key).await.unwrap().map_or(0, |found| found.mod_revision);
        assert!(self.etcd().put_if(key, value, revision).await.unwrap());
    }
}

/// Writes the certificate of an etcd, which reads it again for each connection.
fn present(dir: &Path, server: &Identity) -> io::Result<()> {
    fs::write(dir.join("cert"), &server.certificate)?;
    fs::write(dir.join("key"), &server.key)
}

async fn serves(access: &Access) {
    while Client.reachable(access).await != Truth::True {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

fn access(address: &str, credentials: Option<ClientCredentials>) -> Access {
    let tenant = tenant("ns", "c", "1");
    Access {
        silent: std::collections::BTreeMap::new(),
        tenant,
        address: address.to_owned(),
        root: ROOT.to_owned(),
        credentials,
        components: None,
        is_online: true,
    }
}

/// The pods of a namespace, all on this machine: `c-0` and `c-1` of the cluster `c`.
struct Local;

impl Pods for Local {
    fn is_plain(&self, _: &str) -> bool {
        false
    }

    fn has_pooler_role(&self, _: &str) -> bool {
        false
    }

    fn instance(&self, name: &str) -> Option<(String, Option<IpAddr>)> {
        ["c-0", "c-1"].contains(&name).then(|| ("c".to_owned(), Some(Ipv4Addr::LOCALHOST.into())))
    }
}

fn tenant(namespace: &str, cluster: &str, kubernetes: &str) -> Tenant {
    let [namespace, cluster, kubernetes] = [namespace, cluster, kubernetes].map(str::to_owned);
    Tenant { namespace, cluster, is_standalone: false, kubernetes, pods: Arc::new(Local) }
}

/// A cell with its topology at an address.
fn cell(address: &str) -> MultiCellSpec {
    serde_json::from_value(json!({
        "cluster": "c", "cell": "zone1", "multiGateway": {"image": "i", "replicas": 1},
        "globalTopology": {"address": address, "rootPath": ROOT},
        "topology": {"address": address, "rootPath": format!("{ROOT}/zone1")},
    }))
    .unwrap()
}

fn shard() -> MultiShardSpec {
    serde_json::from_value(json!({
        "cluster": "c", "database": "postgres", "tableGroup": "default", "shard": "0-inf",
        "globalTopology": {"address": "", "rootPath": ROOT}, "backup": {"filesystem": {}},
        "databaseRecord": {"cells": ["zone1"], "host": "h", "port": 5432},
        "password": {"secretKeyRef": {"name": "p", "key": "password"}},
    }))
    .unwrap()
}

/// A field that the operator does not know.
fn field_of_others() -> Vec<u8> {
    vec![0xfa, 0x06, 0x03, b'o', b'u', b'r']
}

/// A listener that accepts connections but never responds.
fn silent() -> (TcpListener, String) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, address)
}

/// An address without a listener.
fn nobody() -> String {
    format!("127.0.0.1:{}", free_port(Ipv4Addr::LOCALHOST.into()).unwrap())
}

#[tokio::test]
async fn records_are_created_once() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (access, cell, shard) = (server.access(), cell("etcd:2379"), shard());
    for expected in [RecordWrite::Created, RecordWrite::Unchanged] {
        assert_eq!(Client.ensure_cell(&access, &cell).await?, expected);
        assert_eq!(access.ensure_database(&shard).await?, expected);
    }
    let database = desired_database(&shard).context("this shard writes it")?;
    assert_eq!(server.value(&cell_key(ROOT, "zone1")).await, desired_cell(&cell).encode_to_vec());
    assert_eq!(server.value(&database_key(ROOT, "postgres")).await, database.encode_to_vec());

    let other = MultiShardSpec { database_record: None, ..shard };
    assert_eq!(access.ensure_database(&other).await?, RecordWrite::Unchanged);
    Ok(())
}

#[tokio::test]
async fn an_update_keeps_fields_of_others() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let key = cell_key(ROOT, "zone1");
    let before = [field_of_others(), desired_cell(&cell(&server.address)).encode_to_vec()].concat();
    server.put(&key, before).await;

    let cell = cell("new:2379");
    assert_eq!(Client.ensure_cell(&server.access(), &cell).await?, RecordWrite::Updated);
    let after = [desired_cell(&cell).encode_to_vec(), field_of_others()].concat();
    assert_eq!(server.value(&key).await, after);
    assert_eq!(Client.ensure_cell(&server.access(), &cell).await?, RecordWrite::Unchanged);
    Ok(())
}

#[tokio::test]
async fn only_one_of_several_concurrent_writers_creates_a_record() -> anyhow::Result<()> {
    let server = Server::start().await?;
    // A writer that finds the record before the mark looks for poolers at the address of the cell.
    let (access, cell) = (server.access(), cell(&server.address));
    let written = join_all((0..8).map(|_| Client.ensure_cell(&access, &cell))).await;
    let mut created = 0;
    for written in written {
        match written? {
            RecordWrite::Created => created += 1,
            RecordWrite::Unchanged => {}
            RecordWrite::Updated => panic!("there was nothing to change"),
        }
    }
    assert_eq!(created, 1);
    Ok(())
}

#[tokio::test]
async fn a_conditional_write_fails_after_another_write() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let etcd = server.etcd();
    assert!(etcd.put_if("/key", b"1".to_vec(), 0).await?);
    assert!(!etcd.put_if("/key", b"2".to_vec(), 0).await?, "it is there");
    let revision = etcd.get("/key").await?.context("it was written")?.mod_revision;
    assert!(etcd.put_if("/key", b"3".to_vec(), revision).await?);
    assert!(!etcd.put_if("/key", b"4".to_vec(), revision).await?, "it was written since");
    assert!(!etcd.delete_if("/key", revision).await?, "it was written since");
    assert_eq!(server.value("/key").await, b"3");
    Ok(())
}

#[tokio::test]
async fn only_records_of_the_operator_are_removed() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (access, ours, theirs, shard) = (server.access(), cell("ours:2379"), cell("theirs:2379"), shard());
    Client.ensure_cell(&access, &theirs).await?;
    Client.remove_cell(&access, &ours).await?;
    assert!(server.etcd().get(&cell_key(ROOT, "zone1")).await?.is_some());
    access.ensure_database(&shard).await?;
    for _ in 0..2 {
        Client.remove_cell(&access, &theirs).await?;
        access.remove_database(&shard).await?;
        let keys: Vec<_> = server.etcd().list("/").await?.into_iter().map(|found| found.key).collect();
        assert_eq!(keys, [mark_key(ROOT).into_bytes()]);
    }
    Ok(())
}

#[tokio::test]
async fn malformed_records_are_not_overwritten() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let key = cell_key(ROOT, "zone1");
    server.put(&key, b"{}".to_vec()).await;
    let error = Client.ensure_cell(&server.access(), &cell("etcd:2379")).await.unwrap_err();
    assert!(matches!(error, Error::Unreadable { .. }), "{error}");
    assert_eq!(server.value(&key).await, b"{}");
    Ok(())
}

#[tokio::test]
async fn one_reachable_endpoint_is_enough() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (_listener, silent) = silent();
    for dead in [nobody(), silent] {
        let access = access(&format!("{dead},{}", server.address), None);
        let reachable = tokio::time::timeout(GIVE_UP, Client.reachable(&access)).await?;
        assert_eq!(reachable, Truth::True, "{dead}");
    }
    Ok(())
}

#[tokio::test]
async fn nothing_is_called_or_known_unless_the_topology_is_online() -> anyhow::Result<()> {
    let (listener, address) = silent();
    listener.set_nonblocking(true)?;
    let (cell, shard, id) = (cell(&address), shard(), PoolerId::default());
    for topology in [Mode::Absent, Mode::Simulated].map(Components::new) {
        let access = topology.access(tenant("ns", "c", "1"), &cell.global_topology, None);
        assert_eq!(topology.servers.reachable(&access).await, Truth::Unknown);
        assert_eq!(topology.poolers.roles(&access, &shard).await, Roles::default());
        let errors = [
            topology.records.ensure_cell(&access, &cell).await.err(),
            topology.sql.execute(&access, &shard, String::new()).await.err(),
            topology.backups.mark_backups(&access, &shard).await.err(),
            access.register_pooler(&shard, "c-9.ns.svc.localhost".to_owned()).await.err(),
            access.remove_pooler(&shard, &id).await.err(),
            access.reconnect_gateways(&id, async { Ok(Vec::new()) }).await.err(),
            access.archiver(&id).await.err(),
        ];
        assert!(errors.iter().all(|error| matches!(error, Some(Error::Absent))), "{errors:?}");
        let probe = topology.consensus.until_unreachable(listener.local_addr()?, Duration::from_secs(1));
        assert!(tokio::time::timeout(Duration::from_millis(1500), probe).await.is_err());
    }
    assert!(listener.accept().is_err(), "the operator has connected");
    Ok(())
}

#[tokio::test]
async fn the_claim_to_initialize_a_shard_is_emptied_and_freed() -> anyhow::Result<()> {
    let server = Server::start_with(None, &[]).await?;
    let (access, etcd, shard) = (server.access(), server.etcd(), shard());
    let key = format!("{ROOT}/databases/postgres/default/0-inf/ShardInitClaim");
    for claim in [Some(b"of an orchestrator".to_vec()), None] {
        if let Some(claim) = claim {
            server.put(&key, claim.clone()).await;
            access.allow_initialization(&shard).await?;
            assert_eq!(server.value(&key).await, claim);
        }
        access.forbid_initialization(&shard).await?;
        let emptied = etcd.get(&key).await?.unwrap();
        assert!(emptied.value.is_empty());
        access.forbid_initialization(&shard).await?;
        assert_eq!(etcd.get(&key).await?, Some(emptied));
        access.allow_initialization(&shard).await?;
        assert_eq!(etcd.get(&key).await?, None);
    }
    Ok(())
}

#[tokio::test]
async fn calls_to_an_unreachable_topology_time_out() -> anyhow::Result<()> {
    let (_listener, silent) = silent();
    for address in [nobody(), silent, format!("{},{}", nobody(), nobody())] {
        let (access, cell, shard) = (access(&address, None), cell("etcd:2379"), shard());
        let (reachable, written, roles) = tokio::time::timeout(GIVE_UP, async {
            tokio::join!(
                Client.reachable(&access),
                Client.ensure_cell(&access, &cell),
                Client.roles(&access, &shard),
            )
        })
        .await?;
        assert_eq!(reachable, Truth::False, "{address}");
        assert_eq!(written.unwrap_err().reason().as_str(), "TopologyUnreachable", "{address}");
        assert_eq!(roles.serving_writes, Truth::Unknown);
        assert_eq!(roles.unseen, [format!("topology {address}")]);
    }
    Ok(())
}

#[tokio::test]
async fn etcd_may_require_client_certificates() -> anyhow::Result<()> {
    let pki = Pki::new()?;
    let server = Server::start_with(Some(&pki), &[]).await?;
    let access = |credentials| access(&server.address, credentials);
    let ours = access(Some(pki.client()?));
    assert_eq!(Client.ensure_cell(&ours, &cell("etcd:2379")).await?, RecordWrite::Created);

    let stranger = Pki::new()?.client()?;
    let impostor = ClientCredentials { authority: pki.client()?.authority, ..stranger.clone() };
    let distrustful = ClientCredentials { authority: stranger.authority, ..pki.client()? };
    for (who, credentials) in
        [("nobody", None), ("an impostor", Some(impostor)), ("a distrustful", Some(distrustful))]
    {
        let error = Client.ensure_cell(&access(credentials), &cell("etcd:2379")).await.unwrap_err();
        assert_eq!(error.reason().as_str(), "TopologyUnreachable", "{who}: {error}");
    }
    Ok(())
}

#[tokio::test]
async fn an_invalid_server_certificate_of_etcd_is_rejected() -> anyhow::Result<()> {
    let pki = Pki::new()?;
    let server = Server::start_with(Some(&pki), &[]).await?;
    let access = access(&server.address, Some(pki.client()?));
    for (identity, expected) in [
        (pki.authority.server_named(&["etcd.example"])?, "certificate not valid for name"),
        (pki.authority.expired_server()?, "certificate expired"),
    ] {
        present(server.dir.path(), &identity)?;
        let error = Client.ensure_cell(&access, &cell("etcd:2379")).await.unwrap_err();
        assert_eq!(error.reason().as_str(), "TopologyUnreachable", "{error}");
        assert!(error.why().contains(expected), "{}", error.why());
    }
    present(server.dir.path(), &pki.server)?;
    assert_eq!(Client.ensure_cell(&access, &cell("etcd:2379")).await?, RecordWrite::Created);
    Ok(())
}

/// An etcd replaces the pooler. It responds to the call with an error, but only if it accepts the
/// certificate.
#[tokio::test]
async fn only_the_internal_certificate_of_the_cluster_is_accepted() -> anyhow::Result<()> {
    const NAME: &str = "multigres.c.ns.svc";
    let (pki, topology) = (Pki::new()?, Server::start().await?);
    let component = Server::start_with(Some(&pki), &[]).await?;
    present(component.dir.path(), &pki.authority.server_named(&[NAME])?)?;
    Client.ensure_cell(&topology.access(), &cell(&topology.address)).await?;
    let (_, port) = component.address.split_once(':').context("an address with a port")?;
    let id = pooler_id(&shard(), "zone1", "main", 0);
    let port_map = [("grpc".to_owned(), port.parse()?)].into();
    let record = MultiPooler { port_map, ..pooler(&id, "0-inf", PoolerType::Primary) };
    topology.put(&pooler_key(&format!("{ROOT}/zone1"), &id), record.encode_to_vec()).await;

    let call = async |credentials: ClientCredentials, name: &str| {
        let components = ComponentTls { credentials, server_name: name.to_owned() };
        let access = Access { components: Some(components), ..topology.access() };
        Client.query(&access, &id.clone().into(), String::new()).await
    };
    let answer = call(pki.client()?, NAME).await.unwrap_err();
    assert!(answer.is_unimplemented(), "{answer}: {}", answer.why());

    let stranger = Pki::new()?.client()?;
    let distrustful = ClientCredentials { authority: stranger.authority.clone(), ..pki.client()? };
    for (credentials, name, expected) in [
        (pki.client()?, "multigres.d.ns.svc", "certificate not valid for name"),
        (distrustful, NAME, "BadSignature"),
    ] {
        let error = call(credentials, name).await.unwrap_err();
        assert!(error.why().contains(expected), "{}", error.why());
    }
    let impostor = ClientCredentials { authority: pki.client()?.authority, ..stranger };
    let in_plain_text = Client.query(&topology.access(), &id.clone().into(), String::new()).await;
    for (who, answer) in [("an impostor", call(impostor, NAME).await), ("plain text", in_plain_text)] {
        assert!(!answer.is_err_and(|error| error.is_unimplemented()), "{who} was let in");
    }
    Ok(())
}

fn pooler(id: &Id, shard: &str, r#type: PoolerType) -> MultiPooler {
    MultiPooler {
        id: Some(id.clone()),
        shard_key: Some(ShardKey {
            database: "postgres".to_owned(),
            table_group: "default".to_owned(),
            shard: shard.to_owned(),
        }),
        r#type: r#type.into(),
        serving_status: PoolerServingStatus::Serving.into(),
        hostname: "c-0.ns.svc.cluster.local".to_owned(),
        // Only root may listen on this port, so the pooler is unreachable.
        port_map: [("grpc".to_owned(), 1)].into(),
        ..MultiPooler::default()
    }
}

/// A pooler's registration counts only if its own status confirms it.
#[tokio::test]
async fn an_unreachable_pooler_is_named_and_stays_registered() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (access, shard) = (server.access(), shard());
    Client.ensure_cell(&access, &cell(&server.address)).await?;
    let roles = Client.roles(&access, &shard).await;
    assert_eq!((roles.serving_writes, roles.initialized), (Truth::False, Truth::False), "none is registered");

    let root = format!("{ROOT}/zone1");
    let [ours, other] = [0, 1].map(|ordinal| pooler_id(&shard, "zone1", "main", ordinal));
    server.put(&pooler_key(&root, &ours), pooler(&ours, "0-inf", PoolerType::Primary).encode_to_vec()).await;
    server.put(&pooler_key(&root, &other), pooler(&other, "0-80", PoolerType::Primary).encode_to_vec()).await;
    server.put(&format!("{root}/poolers/locks/1"), b"not a record".to_vec()).await;
    let roles = Client.roles(&access, &shard).await;
    assert_eq!((roles.primary, roles.serving_writes), (None, Truth::Unknown));
    assert_eq!(roles.initialized, Truth::Unknown, "one that does not answer may have data");
    assert_eq!(roles.unseen, ["pooler c-0"]);
    assert_eq!(Id::from(&roles.members["c-0"].id), ours);

    // The leader, which is unknown, may still rely on the pooler's copies of commits.
    let error = access.remove_pooler(&shard, &ours.clone().into()).await.unwrap_err();
    assert_eq!(error.to_string(), "a leader of the shard is not registered");
    assert!(server.etcd().get(&pooler_key(&root, &ours)).await?.is_some());
    Ok(())
}

#[tokio::test]
async fn a_query_needs_a_registered_pooler_that_answers() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (access, id) = (server.access(), pooler_id(&shard(), "zone1", "main", 0));
    let error = async || Client.query(&access, &id.clone().into(), String::new()).await.unwrap_err();
    assert_eq!(error().await.to_string(), "cell zone1 is not registered");

    Client.ensure_cell(&access, &cell(&server.address)).await?;
    assert_eq!(error().await.to_string(), format!("pooler {} is not registered", id.name));

    let gone = pooler(&id, "0-inf", PoolerType::Replica);
    server.put(&pooler_key(&format!("{ROOT}/zone1"), &id), gone.encode_to_vec()).await;
    assert_eq!(error().await.reason().as_str(), "TopologyUnreachable");
    Ok(())
}
