//! Clusters that name the etcd of another one, or forge records in their own.

use std::collections::{BTreeMap, BTreeSet};

use multigres_operator::components::MemberChange;
use multigres_operator::components::proto::etcd::KeyValue;

use super::*;

fn of(tenant: Tenant, server: &Server, root: &str) -> Access {
    Access { tenant, root: root.to_owned(), ..server.access() }
}

fn stranger(server: &Server, root: &str) -> Access {
    of(tenant("other", "c", "1"), server, root)
}

fn is_foreign<T>(result: &Result<T, Error>) -> bool {
    matches!(result, Err(Error::Foreign { .. }))
}

impl Server {
    async fn keys(&self) -> Vec<KeyValue> {
        self.etcd().list("/").await.unwrap()
    }

    /// Registers a pooler of a namespace in `zone1`.
    async fn register(&self, ordinal: i32, namespace: &str, r#type: PoolerType) {
        let id = pooler_id(&shard(), "zone1", "main", ordinal);
        let hostname = format!("c-{ordinal}.{namespace}.svc.cluster.local");
        let record = MultiPooler { hostname, ..pooler(&id, "0-inf", r#type) };
        self.put(&pooler_key(&format!("{ROOT}/zone1"), &id), record.encode_to_vec()).await;
    }

    /// Writes the record of `zone1` without a mark, as earlier versions did.
    async fn add_cell(&self, cell: &MultiCellSpec) {
        self.put(&cell_key(ROOT, "zone1"), desired_cell(cell).encode_to_vec()).await;
    }
}

#[tokio::test]
async fn a_stranger_changes_nothing_in_a_marked_root() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (cell, shard) = (cell(&server.address), shard());
    Client.ensure_cell(&server.access(), &cell).await?;
    server.access().ensure_database(&shard).await?;
    server.register(0, "ns", PoolerType::Primary).await;
    assert_eq!(server.value(&mark_key(ROOT)).await, b"ns_c_1");
    let before = server.keys().await;

    let other_cell = MultiCellSpec { cell: "zone2".to_owned(), ..cell.clone() };
    let other_shard = MultiShardSpec { database: "another".to_owned(), ..shard.clone() };
    let databases = BTreeSet::from([shard.database.clone()]);
    for tenant in [tenant("other", "c", "1"), tenant("ns", "d", "1"), tenant("ns", "c", "2")] {
        for root in [ROOT, "/multigres/global/_uabcdefgh", "/multigres/global/cells", "/multigres"] {
            let access = of(tenant.clone(), &server, root);
            assert!(is_foreign(&Client.check_root(&access).await), "{root}");
            assert!(is_foreign(&Client.claim_root(&access).await), "{root}");
            assert!(is_foreign(&Client.ensure_cell(&access, &other_cell).await), "{root}");
            assert!(is_foreign(&access.ensure_database(&other_shard).await), "{root}");
            assert!(is_foreign(&access.forget_databases(&databases).await), "{root}");
            // Its deletion must not wait.
            Client.remove_cell(&access, &cell).await?;
            access.remove_database(&shard).await?;
            access.release_root().await?;
        }
    }
    assert_eq!(server.keys().await, before);
    Client.claim_root(&stranger(&server, "/multigres/global2")).await?;
    Ok(())
}

#[tokio::test]
async fn a_root_is_handed_over_by_the_command_in_the_message() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (former, next) = (server.access(), of(tenant("ns", "c", "2"), &server, ROOT));
    Client.ensure_cell(&former, &cell(&server.address)).await?;
    let message = Client.claim_root(&next).await.unwrap_err().to_string();
    assert!(message.contains("belongs to MultigresCluster ns/c of another Kubernetes cluster"), "{message}");
    let (key, mark) =
        message.split_once("etcdctl put ").and_then(|(_, words)| words.split_once(' ')).unwrap();
    server.put(key, mark.into()).await;
    let unit = Access { root: format!("{ROOT}/_uabcdefgh"), ..next.clone() };
    for access in [&next, &unit] {
        access.ensure_database(&shard()).await?;
    }
    assert!(is_foreign(&Client.claim_root(&former).await));
    Ok(())
}

#[tokio::test]
async fn a_mark_is_completed_and_lasts_as_long_as_the_records() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let cell = cell(&server.address);
    let unsure = of(tenant("ns", "c", ""), &server, ROOT);
    let standalone = of(Tenant { is_standalone: true, ..tenant("ns", "d", "1") }, &server, ROOT);
    for (access, expected) in [(&unsure, "ns_c_"), (&server.access(), "ns_c_1"), (&standalone, "ns_c_1")] {
        Client.claim_root(access).await?;
        assert_eq!(server.value(&mark_key(ROOT)).await, expected.as_bytes());
    }
    Client.ensure_cell(&unsure, &cell).await?;
    let before = server.keys().await;
    Client.claim_root(&server.access()).await?;
    server.access().release_root().await?;
    assert_eq!(server.keys().await, before);

    Client.remove_cell(&server.access(), &cell).await?;
    stranger(&server, ROOT).release_root().await?;
    assert!(is_foreign(&Client.check_root(&stranger(&server, ROOT)).await));
    server.access().release_root().await?;
    // Poolers leave their records behind.
    server.register(0, "ns", PoolerType::Replica).await;
    Client.claim_root(&stranger(&server, ROOT)).await?;
    Ok(())
}

#[tokio::test]
async fn an_unmarked_root_goes_to_the_cluster_whose_pods_were_there_first() -> anyhow::Result<()> {
    let (global, of_cell) = (Server::start().await?, Server::start().await?);
    let mut cell = cell(&of_cell.address);
    global.add_cell(&cell).await;
    of_cell.register(2, "other", PoolerType::Drained).await;
    of_cell.register(1, "ns", PoolerType::Primary).await;
    of_cell.register(0, "other", PoolerType::Primary).await;
    of_cell.add_cell(&cell).await;
    let cell_root = std::mem::take(&mut cell.topology.root_path);
    for (server, root) in [(&of_cell, cell_root.as_str()), (&of_cell, ROOT), (&global, ROOT)] {
        assert!(is_foreign(&Client.claim_root(&stranger(server, root)).await), "{root}");
        Client.claim_root(&of(tenant("ns", "c", "1"), server, root)).await?;
        assert_eq!(server.value(&mark_key(root)).await, b"ns_c_1");
        server.etcd().delete(&mark_key(root)).await?;
    }
    // Nobody gets the root while the poolers are unknown.
    drop(of_cell);
    let error = Client.claim_root(&stranger(&global, ROOT)).await.unwrap_err();
    assert_eq!(error.reason().as_str(), "TopologyUnreachable");
    Ok(())
}

#[tokio::test]
async fn only_one_of_several_new_clusters_gets_a_root() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let all: Vec<Access> = (0..8).map(|n| of(tenant(&format!("ns{n}"), "c", "1"), &server, ROOT)).collect();
    let claimed = join_all(all.iter().map(|access| Client.claim_root(access))).await;
    assert_eq!(claimed.iter().filter(|result| is_foreign(result)).count(), 7, "{claimed:?}");
    assert!(claimed.iter().any(Result::is_ok));
    Ok(())
}

/// The etcd has the name of a managed one. With one member, it never connects to that name.
#[tokio::test]
async fn a_managed_etcd_belongs_to_its_cluster() -> anyhow::Result<()> {
    let peer = "http://c-etcd-0.c-etcd-peer.ns.svc.localhost:2380";
    let names =
        [format!("--initial-advertise-peer-urls={peer}"), format!("--initial-cluster=default={peer}")];
    let server = Server::start_with(None, &[&names[0], &names[1]]).await?;
    // A name without dots counts as a Service in the namespace.
    let address = server.address.replace("127.0.0.1", "localhost");
    let access =
        |namespace| Access { address: address.clone(), ..of(tenant(namespace, "c", "1"), &server, ROOT) };
    Client.claim_root(&access("other")).await?;
    Client.claim_root(&access("ns")).await?;
    assert!(is_foreign(&Client.claim_root(&access("other")).await));

    let change = MemberChange::AddLearner(format!("http://{}", nobody()));
    let error = access("other").change_members(&change).await.unwrap_err();
    assert!(error.to_string().contains("another cluster"), "{error}");
    assert_eq!(Client.etcd(&server.access()).await?.members.len(), 1);
    Ok(())
}

#[tokio::test]
async fn only_the_owner_removes_the_records_of_a_deleted_etcd() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let unit = Access { root: format!("{ROOT}/_uabcdefgh"), ..server.access() };
    let other = MultiCellSpec { cell: "zone2".to_owned(), ..cell("other:2379") };
    for access in [&server.access(), &unit] {
        Client.ensure_cell(access, &other).await?;
    }
    let without = server.keys().await;
    for access in [&server.access(), &unit] {
        Client.ensure_cell(access, &cell("deleted:2379")).await?;
    }
    assert!(is_foreign(&stranger(&server, ROOT).forget_etcd("deleted:2379").await));
    assert_eq!(server.keys().await.len(), without.len() + 2);
    server.access().forget_etcd("deleted:2379").await?;
    assert_eq!(server.keys().await, without);
    Ok(())
}

#[tokio::test]
async fn a_write_goes_to_the_etcd_that_was_read() -> anyhow::Result<()> {
    let (own, victim) = (Server::start().await?, Server::start().await?);
    let etcd = Etcd::new(&format!("{},{}", own.address, victim.address), None)?;
    assert_eq!(etcd.get(&mark_key(ROOT)).await?, None);
    drop(own);
    assert!(etcd.put_if(&mark_key(ROOT), b"other_c_1".into(), 0).await.is_err());
    assert_eq!(victim.keys().await, []);
    Ok(())
}

/// The stranger owns its etcd, and writes records there that lead to the victim.
#[tokio::test]
async fn forged_records_reach_nothing_of_another_cluster() -> anyhow::Result<()> {
    let (victim, own) = (Server::start().await?, Server::start().await?);
    let (access, shard) = (stranger(&own, ROOT), shard());
    let (listener, address) = silent();
    listener.set_nonblocking(true)?;
    let port_map: BTreeMap<_, _> = [("grpc".to_owned(), address.rsplit_once(':').unwrap().1.parse()?)].into();
    let id = pooler_id(&shard, "zone1", "main", 0);
    let key = pooler_key(&format!("{ROOT}/zone1"), &id);
    let forged = |hostname: &str| {
        let (hostname, port_map) = (hostname.to_owned(), port_map.clone());
        MultiPooler { hostname, port_map, ..pooler(&id, "0-inf", PoolerType::Primary) }.encode_to_vec()
    };

    Client.ensure_cell(&access, &cell(&victim.address)).await?;
    for hostname in ["c-0.ns.svc.cluster.local", "127.0.0.1", "localhost"] {
        victim.put(&key, forged(hostname)).await;
        let roles = Client.roles(&access, &shard).await;
        assert!(!roles.has_poolers(), "{hostname}: {roles:?}");
        assert!(access.archiver(&id.clone().into()).await.is_err());
        let error = Client.query(&access, &id.clone().into(), String::new()).await.unwrap_err();
        assert_eq!(error.to_string(), format!("pooler {} is not registered", id.name));
        assert_eq!(access.registered_databases().await?, BTreeSet::new());
        access.forget_databases(&[shard.database.clone()].into()).await?;
        assert_eq!(victim.value(&key).await, forged(hostname));
    }
    // A Service without a pod may be an alias.
    victim.put(&key, forged("c-9.other.svc.localhost")).await;
    assert_eq!(Client.roles(&access, &shard).await.unseen, ["pooler c-9"]);
    assert!(Client.query(&access, &id.clone().into(), String::new()).await.unwrap_err().is_unsent());
    assert!(listener.accept().is_err(), "the operator has connected");

    // Its own pod is called, at the address that the API server has.
    victim.put(&key, forged("c-0.other.svc.localhost")).await;
    Client.roles(&access, &shard).await;
    assert!(listener.accept().is_ok());
    access.forget_databases(&[shard.database.clone()].into()).await?;
    assert_eq!(victim.etcd().get(&key).await?, None);
    Ok(())
}
