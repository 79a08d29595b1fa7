//! Each source in `cases/` ends as an equal copy, unless its file announces another outcome.
//!
//! A line `-- key: value` is a setting. `-- meanwhile` and `-- at both ends` begin statements that run while the copy
//! follows, `-- afterwards` those that run in the source at the end, and `-- probe` queries with one result at both ends.

use std::path::Path;
use std::{env, fs};

use multigres_planner::import::{Stage, Task};
use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use super::ends::Ends;
use super::{FENCES, REFUSED, TRACES, is_at};

const DIRECTORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/import/cases");
const PARTS: [&str; 4] = ["meanwhile", "at both ends", "afterwards", "probe"];
const METHODS: [&str; 2] = ["Dump", "Logical"];

#[derive(Clone)]
struct Case {
    name: String,
    text: String,
}

impl Case {
    /// The cases for this version of the source, or those that name none.
    fn all(source: Option<&str>) -> Vec<Self> {
        let read = |path: &Path| Self {
            name: path.file_stem().unwrap().to_string_lossy().into_owned(),
            text: fs::read_to_string(path).unwrap().replace(r"\ir ", &format!(r"\i {DIRECTORY}/")),
        };
        let mut cases: Vec<Self> =
            fs::read_dir(DIRECTORY).unwrap().map(|entry| read(&entry.unwrap().path())).collect();
        cases.retain(|case| case.setting("source") == source);
        cases.sort_by(|one, other| one.name.cmp(&other.name));
        assert!(!cases.is_empty());
        cases
    }

    fn setting(&self, key: &str) -> Option<&str> {
        self.text.lines().find_map(|line| line.strip_prefix("-- ")?.strip_prefix(key)?.strip_prefix(": "))
    }

    /// The outcome and words of its message, unless the copy is equal.
    fn outcome(&self, method: &str) -> Option<(&'static str, &str)> {
        ["refuses", "stalls", "stops"]
            .into_iter()
            .find_map(|verb| Some((verb, self.setting(&format!("{method} {verb}"))?)))
    }

    /// The lines of a part. The first one has no name.
    fn part(&self, name: &str) -> Vec<&str> {
        let (mut current, mut lines) = ("", Vec::new());
        for line in self.text.lines() {
            current = line.strip_prefix("-- ").filter(|title| PARTS.contains(title)).unwrap_or(current);
            if current == name {
                lines.push(line);
            }
        }
        lines
    }
}

/// Imports one source that has all of these cases.
fn import(ends: &mut Ends, method: &str, cases: &[Case]) {
    let names: Vec<&str> = cases.iter().map(|case| case.name.as_str()).collect();
    let about = format!("{method} of {names:?}");
    let part = |name: &str| cases.iter().flat_map(|case| case.part(name)).collect::<Vec<_>>().join("\n");
    ends.reset(method);
    let exclude = cases.iter().find_map(|case| case.setting("exclude"));
    if let Some(exclude) = exclude {
        ends.settings.request["exclude"] = serde_json::from_str(exclude).unwrap();
    }
    ends.source_script(&part(""));
    let expected: Vec<_> = cases.iter().filter_map(|case| case.outcome(method)).collect();
    let check = |verb: &str, message: &str| {
        let is_expected = expected.iter().any(|(own, words)| *own == verb && message.contains(words));
        assert!(is_expected, "{about} {verb}: {message}");
    };
    if expected.iter().any(|(verb, _)| *verb == "stalls") {
        check("stalls", &ends.stall().remark.unwrap());
        return;
    }
    if let Err((code, message)) = ends.copy() {
        check("refuses", &message);
        assert_eq!((code, ends.at_source(TRACES).as_str()), (REFUSED, "0"), "{about}");
        return;
    }
    if method == "Logical" {
        ends.target_script(&part("at both ends"));
        ends.source_script(&[part("at both ends"), part("meanwhile")].join("\n"));
        if let Err((code, message)) = ends.run(Task::Cutover) {
            check("stops", &message);
            assert_eq!((code, ends.at_source(FENCES).as_str()), (REFUSED, "0"), "{about}");
            return;
        }
    }
    assert!(expected.is_empty() && (is_at(ends, Stage::Copied) || is_at(ends, Stage::Imported)), "{about}");
    let differences = ends.record().unwrap().differences.join(" ");
    assert_eq!(differences.contains("Excluded schemas: "), exclude.is_some(), "{differences}");
    ends.source_script(&part("afterwards"));
    let [source, copy] = ends.contents(&part("probe"));
    assert_eq!(source, copy, "{about}");
}

/// Cases that end as equal copies share one import, to save time.
fn import_each(ends: &mut Ends, method: &str, source: Option<&str>) {
    let (single, shared): (Vec<Case>, Vec<Case>) = Case::all(source)
        .into_iter()
        .partition(|case| case.outcome(method).is_some() || case.setting("alone").is_some());
    for cases in single.chunks(1).chain([shared.as_slice()]) {
        import(ends, method, cases);
    }
}

#[tokio::test]
async fn each_source_has_its_outcome_with_a_dump() {
    let mut ends = Ends::start("Dump").await;
    import_each(&mut ends, "Dump", None);
}

#[tokio::test]
async fn each_source_has_its_outcome_with_a_subscription() {
    let mut ends = Ends::start("Logical").await;
    import_each(&mut ends, "Logical", None);
}

#[tokio::test]
async fn each_source_of_version_18_has_its_outcome() {
    let mut ends = Ends::start_between("18.6", "18.6", "Dump").await;
    for method in METHODS {
        import_each(&mut ends, method, Some("18.6"));
    }
}

/// `SEED` and `CASES` choose other combinations.
#[tokio::test]
async fn random_features_end_as_an_equal_copy_or_as_an_early_refusal() {
    let mut ends = Ends::start("Dump").await;
    let setting = |name: &str, default: u64| env::var(name).map_or(default, |value| value.parse().unwrap());
    let mut random = StdRng::seed_from_u64(setting("SEED", 1));
    for (round, method) in (0..setting("CASES", 6)).zip(METHODS.into_iter().cycle()) {
        let mut cases = Case::all(None);
        // Most combinations would have a refusal, so only each third one may.
        cases.retain(|case| {
            case.setting("alone").is_none()
                && case.outcome(method).is_none_or(|(verb, _)| verb == "refuses" && round % 3 == 2)
        });
        cases.shuffle(&mut random);
        import(&mut ends, method, &cases[..5]);
    }
}
