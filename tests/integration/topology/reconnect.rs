//! The temporary cell that makes gateways connect again.

use multigres_operator::components::proto::multigres::Cell;
use tokio::io::AsyncReadExt;

use super::*;

#[tokio::test]
async fn gateways_are_reconnected_from_within_the_root_of_an_external_etcd() -> anyhow::Result<()> {
    let server = Server::start().await?;
    let (access, etcd) = (server.access(), server.etcd());
    Client.ensure_cell(&access, &cell(&server.address)).await?;
    let id = pooler_id(&shard(), "zone1", "main", 0);
    let key = pooler_key(&format!("{ROOT}/zone1"), &id);
    let record = pooler(&id, "0-inf", PoolerType::Primary);
    server.put(&key, record.encode_to_vec()).await;
    let (before, id) = (etcd.list("/").await?, PoolerId::from(id));

    let stranger = Access { tenant: tenant("other", "c", "1"), ..server.access() };
    let refused = stranger.reconnect_gateways(&id, async { Ok(Vec::new()) }).await;
    assert!(matches!(refused, Err(Error::Foreign { .. })), "{refused:?}");
    assert_eq!(etcd.list("/").await?, before);

    let gateway = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    for is_interrupted in [false, true] {
        let (before, gateways) = (etcd.list("/").await?, vec![nobody().parse()?, gateway.local_addr()?]);
        // The call stands still while it is not polled.
        let mut reconnect = Box::pin(access.reconnect_gateways(&id, async { Ok(gateways) }));
        let (first, stand_in) = loop {
            assert!(futures::poll!(&mut reconnect).is_pending(), "no stand-in was registered");
            let cell = first_cell(&etcd).await?;
            let mut poolers = etcd.list(&format!("{}/poolers/", cell.root)).await?;
            if let Some(found) = poolers.pop().filter(|_| cell.name != "zone1") {
                break (cell, MultiPooler::decode(found.value.as_slice())?);
            }
        };
        assert!(first.root.starts_with(&format!("{ROOT}/")), "{first:?}");
        assert_eq!(
            (&stand_in.id, &stand_in.hostname, stand_in.shard_key),
            (&record.id, &record.hostname, None)
        );
        if is_interrupted {
            drop(reconnect);
            access.finish_reconnecting(&[&id]).await?;
        } else {
            let request = tokio::select! {
                ended = &mut reconnect => bail!("no gateway was told: {ended:?}"),
                request = async { gateway.accept().await?.0.read_u128().await } => request?,
            };
            assert_eq!(request, (16 << 96) | (80_877_102 << 64), "a cancel request for no process");
            let changed = first_cell(&etcd).await?;
            assert!(changed.name == first.name && changed != first, "{changed:?}");
            reconnect.await?;
        }
        let after = etcd.list("/").await?;
        assert_eq!(after.len(), before.len(), "{after:?}");
        for (before, after) in before.iter().zip(&after) {
            assert_eq!((&before.key, &before.value), (&after.key, &after.value));
            assert_eq!(after.mod_revision > before.mod_revision, after.key == key.as_bytes());
        }
        access.finish_reconnecting(&[&id]).await?;
        assert_eq!(etcd.list("/").await?, after);
    }
    Ok(())
}

async fn first_cell(etcd: &Etcd) -> anyhow::Result<Cell> {
    Ok(Cell::decode(etcd.list(&format!("{ROOT}/cells/")).await?[0].value.as_slice())?)
}
