//! Tests the fields with which lost volumes are replaced.

use multigres_crds::resolve;
use multigres_crds::v1alpha1::MultiShardStatus;

use super::*;

fn short() -> MultigresCluster {
    serde_saphyr::from_str(include_str!("../../../tests/samples/short.yaml")).unwrap()
}

#[test]
fn a_database_overrides_the_shared_field_and_etcd_follows_either() {
    for (shared, own, shards, etcd) in [
        (None, [None, None], [true, true], true),
        (Some(false), [Some(true), None], [true, false], false),
        (None, [Some(true), Some(true)], [true, true], true),
        (Some(true), [Some(false), None], [false, true], true),
        (Some(false), [Some(true), Some(true)], [true, true], false),
    ] {
        let mut cluster = short();
        let section = cluster.spec.databases.as_mut().unwrap();
        section.replace_lost_instances = shared;
        for (template, own) in section.templates.iter_mut().zip(own) {
            template.spec.replace_lost_instances = own;
        }
        let children = resolve::children(&cluster);
        let found: Vec<bool> =
            children.shards.iter().map(|shard| shard.spec.replace_lost_instances).collect();
        assert_eq!(found, shards, "{shared:?} {own:?}");
        assert_eq!(children.topo_server.unwrap().spec.pods.replace_lost_members, etcd, "{shared:?} {own:?}");
        assert!(templates(&rendered(&cluster)) == templates(&rendered(&short())), "no pod restarts");
    }
}

#[test]
fn a_new_backup_claim_changes_only_the_server() {
    let first = resolve::shards(&short()).next().unwrap();
    let mut second = first.clone();
    second.spec.pods.replaced_backup_claims = 1;
    second.status =
        Some(MultiShardStatus { repository: Some(first.spec.repository()), ..Default::default() });
    assert_eq!(second.spec.former_repository(second.status.as_ref()), None);
    assert_eq!(second.spec.backup_server(), first.spec.backup_server());

    let claim = second.spec.backup_claim();
    let [before, after] = [first, second].map(|shard| shard.build(&Environment::default()));
    assert!(pools(&before) == pools(&after), "no instance restarts");
    let naming = after.iter().filter(|manifest| manifest.body.to_string().contains(&claim));
    let mut kinds: Vec<&str> = naming.map(|manifest| manifest.resource.kind.as_str()).collect();
    kinds.sort_unstable();
    assert_eq!(kinds, ["Deployment", "PersistentVolumeClaim"]);
}
