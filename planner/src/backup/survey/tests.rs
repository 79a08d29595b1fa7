use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;

/// Segment `n` has the commits from second `100 n` to `100 n + 99`.
fn time(segment: u64, second: u64) -> Timestamp {
    Timestamp::from_second(i64::try_from(segment * 100 + second).unwrap()).unwrap()
}

fn segment(timeline: u32, segment: u64) -> WalFile {
    WalFile { timeline, segment: Some(segment) }
}

fn set(files: impl IntoIterator<Item = WalFile>) -> WalFiles {
    WalFiles(files.into_iter().map(|file| (file, file)).collect())
}

/// A primary and its archive after some steps: `w` writes a segment, `b` takes a backup in one, `f` fails over, and `x`
/// takes a backup that a failover abandons. `W` and `F` do not archive their file. `l` takes a backup that is lost later.
struct Shard {
    survey: Survey,
    /// The files that lead to the present, in the order in which they were written.
    written: Vec<WalFile>,
    abandoned: BTreeSet<Timestamp>,
}

fn after(steps: &str) -> Shard {
    let (mut survey, mut written, mut abandoned) = (Survey::default(), Vec::new(), BTreeSet::new());
    let (mut timeline, mut at, mut archived) = (1, 254, Vec::new());
    for step in steps.chars() {
        if "bxl".contains(step) {
            let (start, stop) = (Position((at << 24) + 20), Position((at << 24) + 30));
            let ended = time(at, if step == 'x' { 40 } else { 50 });
            survey.backups.push(StoredBackup {
                timeline,
                start,
                stop,
                ended,
                is_lost: step == 'l',
                ..StoredBackup::default()
            });
        }
        if step == 'x' {
            archived.push(segment(timeline, at));
            abandoned.insert(time(at, 40));
        }
        if "fFx".contains(step) {
            survey.ancestors.push((timeline, Position((at << 24) + 10)));
            timeline += 1;
            written.push(WalFile::history(timeline));
        } else {
            written.push(segment(timeline, at));
            at += 1;
        }
        archived.extend(written.last().filter(|_| step.is_lowercase()));
    }
    (survey.current, survey.archived) = (segment(timeline, at), set(archived));
    for last in survey.last_segments(false).iter().filter_map(|files| files.first()) {
        survey.commits.insert(*last, time(last.segment.unwrap(), 99));
    }
    Shard { survey, written, abandoned }
}

impl Shard {
    /// Replays as pgBackRest and PostgreSQL would.
    fn restores(&self, target: u64, second: u64) -> bool {
        let backup = self.survey.backups.iter().rfind(|backup| backup.ended <= time(target, second));
        let Some(backup) = backup.filter(|backup| !backup.is_lost && !self.abandoned.contains(&backup.ended))
        else {
            return false;
        };
        let index = |at: u64| self.written.iter().position(|file| file.segment == Some(at)).unwrap();
        self.written[index(backup.start.segment())..=index(target)]
            .iter()
            .all(|file| self.survey.archived.contains(*file))
    }
}

proptest! {
    #[test]
    fn exactly_the_times_that_can_be_restored_are_offered(steps in "(w|w|w|b|b|f|W|F|x|l){0,24}", grows: bool) {
        let shard = after(&steps);
        let ranges = shard.survey.ranges(grows);
        for at in shard.written.iter().filter_map(|file| file.segment) {
            for second in [0, 39, 40, 49, 50, 98] {
                let target = Time(time(at, second));
                let has = |range: &RecoverableRange| range.from <= target && range.until.as_ref().is_none_or(|until| target <= *until);
                prop_assert_eq!(ranges.iter().any(has), shard.restores(at, second), "{} {} {:?}", at, second, ranges);
            }
        }
    }
}

#[test]
fn a_gap_lasts_until_the_next_backup() {
    for (steps, expected) in [
        ("bwfwffw", Chain::Whole),
        ("ww", Chain::NoBackup),
        ("bwlw", Chain::NoBackup),
        ("lwbw", Chain::Whole),
        ("bwxw", Chain::NoBackup),
        ("bwWf", Chain::Broken(segment(1, 256))),
        ("bFf", Chain::Broken(WalFile::history(2))),
        ("bWFwb", Chain::Whole),
    ] {
        let survey = after(steps).survey;
        assert_eq!(survey.chain(), expected, "{steps}");
        let is_open = |grows| survey.ranges(grows).iter().any(|range| range.until.is_none());
        assert_eq!((is_open(true), is_open(false)), (expected == Chain::Whole, false), "{steps}");
    }
    let misled = Survey { archived: after("bwf").survey.archived, ..after("bw").survey };
    assert_eq!((misled.chain(), misled.ranges(true)), (Chain::Misled(2), vec![]));
}

#[test]
fn a_gap_needs_a_full_backup_unless_the_newest_one_can_be_built_on() {
    // A lowercase letter is a lost backup.
    for (letters, is_full) in
        [("", true), ("fi", true), ("FDI", true), ("Ff", true), ("FI", false), ("Fi", true), ("fiF", false)]
    {
        let stored = |letter: char| StoredBackup {
            id: letter.to_uppercase().to_string(),
            is_lost: letter.is_lowercase(),
            ..StoredBackup::default()
        };
        let survey = Survey { backups: letters.chars().map(stored).collect(), ..Survey::default() };
        assert_eq!(survey.closing_type() == BackupType::Full, is_full, "{letters}");
    }
}

#[test]
fn files_that_the_primary_has_are_not_lost() {
    let files = || set([segment(1, 255)]);
    assert_eq!(Survey { queued: files(), ..after("bW").survey }.chain(), Chain::Whole);
    let streamed = Survey { kept: files(), ..after("bWfw").survey };
    assert_eq!((streamed.chain(), streamed.forgotten().collect()), (Chain::Mendable, vec![segment(1, 255)]));
    let queued = Survey { queued: files(), ..after("bWfw").survey };
    assert_eq!((queued.chain(), queued.forgotten().count()), (Chain::Mendable, 0));
}

#[test]
fn a_push_that_overtakes_another_leaves_no_gap() {
    let queued = set([segment(1, 255), segment(1, 256)]);
    assert_eq!(Survey { queued, ..after("bWw").survey }.chain(), Chain::Whole);
}

#[test]
fn names_are_those_of_postgresql() {
    for (name, file) in
        [("0000000A00000001000000FF", segment(10, 511)), ("0000001B.history", WalFile::history(27))]
    {
        assert_eq!((WalFile::parse(name), file.to_string().as_str()), (Some(file), name));
    }
    let position = Position::parse("1/FF000028").unwrap();
    assert_eq!((position.segment(), position.to_string().as_str()), (511, "1/FF000028"));
}
