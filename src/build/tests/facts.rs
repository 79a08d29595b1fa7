//! The facts that the agents of a shard get.

use multigres_agent::facts::{FILE, Facts, Standbys};

use super::*;

fn shard(spec: &Value, status: &Value) -> MultiShard {
    let cluster = json!({"metadata": {"name": "c", "namespace": "ns"}, "spec": spec});
    let mut shard =
        multigres_crds::resolve::shards(&serde_json::from_value(cluster).unwrap()).next().unwrap();
    shard.metadata.creation_timestamp = serde_json::from_value(json!("1970-01-01T00:00:10Z")).unwrap();
    shard.status = serde_json::from_value(status.clone()).unwrap();
    shard
}

fn with_bucket(instances: i32, status: &Value) -> MultiShard {
    let databases = json!({"templates": [{"name": "a", "spec": {"storage": "1Gi", "instances": instances}}]});
    shard(&json!({"backup": {"s3": {"bucket": "b", "region": "r"}}, "databases": databases}), status)
}

pub fn of(shard: &MultiShard, known: &ShardFacts) -> Facts {
    let objects = shard_objects(shard, &Environment::default(), known);
    serde_json::from_str(objects.iter().find_map(|it| it.body["data"][FILE].as_str()).unwrap()).unwrap()
}

#[test]
fn only_a_shard_without_any_data_creates_a_database() {
    let owned = ShardFacts { owner: Some("me".to_owned()), ..ShardFacts::default() };
    let new = of(&with_bucket(3, &Value::Null), &owned);
    let founding = new.founding.unwrap();
    assert!(new.voters[0].starts_with(&format!("{}.", founding.pod)));
    assert_eq!((founding.until, new.advice, new.trial.unwrap().is_new), (100, None, true));
    assert!(new.claim.unwrap().awaits_data);

    let retained = ShardFacts { retained: vec!["pod".to_owned()], has_retained_data: true, ..owned };
    let kept = of(&with_bucket(3, &Value::Null), &retained);
    assert_eq!((kept.founding, kept.had_data, kept.retained.len()), (None, true, 1));

    let running = of(&with_bucket(3, &json!({"initialized": "True"})), &retained);
    assert_eq!(
        (running.founding, running.trial, running.claim, running.retained),
        (None, None, None, vec![])
    );
    assert!(running.advice.is_some() && running.owner.is_some() && !running.had_data);
}

#[test]
fn the_poolers_of_another_version_create_their_own_tables() {
    let mut shard = with_bucket(3, &Value::Null);
    shard.spec.pools[0].multi_pooler.image = "multigres:v0.2.0".to_owned();
    assert_eq!(of(&shard, &ShardFacts::default()).founding, None);
}

#[test]
fn only_a_single_instance_promotes_itself() {
    let standbys = |shard: &MultiShard| of(shard, &ShardFacts::default()).single.map(|it| it.standbys);
    let mut grown = with_bucket(3, &json!({"firstStandbys": {"pool": "a", "step": "Done"}}));
    assert_eq!(standbys(&with_bucket(3, &Value::Null)), None);
    assert_eq!(standbys(&with_bucket(1, &Value::Null)), Some(Standbys::None));
    assert_eq!(standbys(&grown), Some(Standbys::Joined));
    grown.spec.pods.single_instance_pool = Some(grown.spec.pools[0].name.clone());
    assert_eq!(standbys(&grown), Some(Standbys::Joining));
}

#[test]
fn the_others_serve_only_while_an_instance_is_missing() {
    for (serving, ready, expected) in [("True", 2, true), ("True", 3, false), ("False", 2, false)] {
        let status = json!({"servingWrites": serving, "readyInstances": ready, "desiredInstances": 3});
        assert_eq!(of(&with_bucket(3, &status), &ShardFacts::default()).others_serve, expected, "{status}");
    }
}
