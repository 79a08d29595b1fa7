use multigres_agent::calls::BackupFiles;
use multigres_crds::v1alpha1::BackupType;
use multigres_planner::backup::survey::Chain;
use multigres_planner::backup::wal::WalFiles;
use serde_json::json;

use super::*;
use crate::status::backups::repository::problem;

fn shard() -> MultiShardSpec {
    let cluster =
        serde_saphyr::from_str(include_str!("../../../../../tests/samples/two-cells.yaml")).unwrap();
    multigres_crds::resolve::shards(&cluster).next().unwrap().spec
}

/// The survey of three whole backups of this database, after a change.
fn after(change: impl FnOnce(&mut Listing)) -> Survey {
    const BACKUPS: [(&str, Option<&str>); 3] = [("1F", None), ("2F", None), ("2F_3I", Some("2F"))];
    let backups = BACKUPS.map(|(label, prior)| {
        json!({
            "label": label, "prior": prior, "timestamp": {"stop": 9}, "archive": {"stop": "000000010000000000000002"},
            "lsn": {"start": "0/2000028", "stop": "0/2000120"}, "info": {"size": 8, "repository": {"delta": 4}},
        })
    });
    let status = json!({"code": 0, "message": "unable to load:\n403\nrequest 17"});
    let info = json!({"repo": [{"status": status}], "db": [{"system-id": 7}], "backup": backups});
    let segment = |number| WalFile { timeline: 1, segment: Some(number) };
    let mut listing = Listing {
        place: Place::default(),
        system: 7,
        ancestors: [].into(),
        queued: WalFiles::default(),
        kept: WalFiles::default(),
        info: Ok(serde_json::from_value(info).unwrap()),
        contents: Ok(Contents {
            backups: BACKUPS
                .map(|(label, _)| (label.to_owned(), BackupFiles { has_manifest: true, bytes: 4 }))
                .into(),
            archived: WalFiles([(segment(2), segment(2))].into()),
            ..Contents::default()
        }),
    };
    change(&mut listing);
    survey(listing, &shard(), segment(3))
}

fn with_files(label: &str, files: BackupFiles) -> Survey {
    after(|it| it.contents.as_mut().unwrap().backups.get_mut(label).into_iter().for_each(|it| *it = files))
}

#[test]
fn only_a_complete_listing_of_the_own_database_offers_times() {
    let good = after(|_| {});
    assert_eq!((good.chain(), good.ranges(true)[0].from.0.as_second()), (Chain::Whole, 10));
    let unusable = |why: &str| Fault::Unusable(why.to_owned());
    let with_code = |code| after(|it| it.info.as_mut().unwrap().repo[0].status.code = code);
    for (survey, fault) in [
        (with_code(1), Fault::Missing),
        (with_code(99), unusable("unable to load: 403")),
        (after(|it| it.system = 8), unusable("it has the backups of another database")),
        (after(|it| it.info = Err("no index".to_owned())), unusable("no index")),
        (after(|it| it.contents = Err("no list".to_owned())), unusable("no list")),
        (
            after(|it| it.contents = Ok(Contents::default())),
            unusable("the files of backup 1F cannot be checked"),
        ),
    ] {
        assert_eq!((survey.ranges(true), survey.fault), (vec![], Some(fault)));
    }
}

#[test]
fn a_backup_that_has_failed_its_verification_offers_no_time() {
    let survey = after(|it| {
        for backup in &mut it.info.as_mut().unwrap().backup {
            backup.annotation = Some([("unreadable".to_owned(), "true".to_owned())].into());
        }
    });
    assert_eq!((survey.chain(), survey.ranges(true)), (Chain::NoBackup, vec![]));
}

#[test]
fn a_backup_without_its_manifest_is_lost_and_reported() {
    for (deleted, lost, chain) in
        [("none", 0, Chain::Whole), ("1F", 1, Chain::Whole), ("2F", 2, Chain::NoBackup)]
    {
        let survey = with_files(deleted, BackupFiles { has_manifest: false, bytes: 4 });
        let count = survey.backups.iter().filter(|backup| backup.is_lost).count();
        assert_eq!((count, survey.chain()), (lost, chain), "{survey:?}");
        let is_named = problem(&survey, chain, false).map(|(_, message)| message.contains(deleted));
        assert_eq!(is_named, (lost > 0).then_some(true), "{deleted}");
    }
}

#[test]
fn a_backup_that_lacks_bytes_does_not_count_and_is_no_base_of_another() {
    for (short, complete, needs_full) in
        [("none", 3, false), ("1F", 2, false), ("2F", 1, true), ("2F_3I", 2, true)]
    {
        let survey = with_files(short, BackupFiles { has_manifest: true, bytes: 3 });
        assert_eq!(survey.backups.iter().filter(|backup| backup.complete).count(), complete, "{survey:?}");
        let is_told = problem(&survey, survey.chain(), false)
            .is_some_and(|(_, message)| message.contains("lacks files"));
        let effects = [is_told, survey.ranges(true).is_empty(), survey.closing_type() == BackupType::Full];
        assert_eq!(effects, [needs_full; 3], "{short}");
    }
}

#[test]
fn a_repository_is_that_of_the_spec_only_in_the_same_place() {
    let (on_volume, mut in_bucket) = (shard(), shard());
    in_bucket.backup =
        serde_json::from_value(json!({"s3": {"bucket": "b", "region": "r", "endpoint": "e"}})).unwrap();
    let path = format!("/{}/multigres", in_bucket.backup_prefix(in_bucket.backup.s3.as_ref().unwrap()));
    for (place, expected) in [
        (json!({}), [true, false]),
        (json!({"volume": "other"}), [false, false]),
        (json!({"bucket": "b", "region": "r", "endpoint": "e", "path": path}), [false, true]),
        (json!({"bucket": "b", "region": "r", "endpoint": "e", "path": "/other"}), [false, false]),
    ] {
        let place: Place = serde_json::from_value(place).unwrap();
        assert_eq!([is_of(&place, &on_volume), is_of(&place, &in_bucket)], expected, "{place:?}");
    }
}
