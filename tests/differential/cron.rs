//! Schedules, against the library with which Kubernetes reads those of CronJobs.

use std::fs::{self, File};
use std::process::Command;

use k8s_openapi::jiff::Timestamp;
use multigres_crds::schedule::{Illegal, Schedule, as_in_kubernetes};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use testbed::binaries::CRON;

const START: i64 = 1_800_000_000;
const FIELDS: [(u32, u32, &[&str]); 5] = [
    (0, 59, &[]),
    (0, 23, &[]),
    (1, 31, &[]),
    (1, 12, &["jan", "Feb", "JUN", "dec"]),
    (0, 6, &["sun", "MON", "Fri", "sat"]),
];
const WHOLE: [&str; 12] = [
    "@yearly",
    "@annually",
    "@monthly",
    "@weekly",
    "@daily",
    "@midnight",
    "@hourly",
    "@every 6h",
    "TZ=UTC 0 2 * * *",
    "0 0 2 * * *",
    "0 2 * *",
    "0 0 30 2 *",
];

fn item(index: usize, random: &mut impl RngExt) -> String {
    let (lowest, highest, names) = FIELDS[index];
    let mut value = || match names.choose(random) {
        Some(name) if random.random_ratio(1, 3) => (*name).to_owned(),
        _ if random.random_ratio(1, 40) => (highest + 1).to_string(),
        _ => format!("{:01$}", random.random_range(lowest..=highest), random.random_range(1..=2)),
    };
    let (one, other) = (value(), value());
    let step = random.random_range(0..12);
    match random.random_range(0..12) {
        0 => "?".to_owned(),
        1 => format!("*/{step}"),
        2 => format!("{one}/{step}"),
        3 => format!("{one}-{other}"),
        4 => format!("{one}-{other}/{step}"),
        5 => format!("{one},{other}"),
        6 | 7 => one,
        _ => "*".to_owned(),
    }
}

fn schedule(random: &mut StdRng) -> String {
    if random.random_ratio(1, 15) {
        return (*WHOLE.choose(random).unwrap()).to_owned();
    }
    (0..FIELDS.len()).map(|index| item(index, random)).collect::<Vec<_>>().join(" ")
}

fn compare(text: &str, answer: &str) -> Result<String, String> {
    let kind = match (Schedule::parse(text, None), answer) {
        (Err(_), "refused") => "refused by both",
        (Ok(_), "refused") => "accepted only here",
        (Err(Illegal::Never), "") => "refused, and would never run",
        (Err(Illegal::Field("interval" | "prefix", _)), _) => "refused with the right spelling",
        (Err(illegal), _) => return Err(format!("{text:?} {illegal}, but Kubernetes accepts it")),
        (Ok(_), _) if let Some(meant) = as_in_kubernetes(text) => {
            return compare(&meant, answer)
                .map(|_| "accepted with a warning that has the right spelling".to_owned());
        }
        (Ok(schedule), _) => {
            let theirs: Vec<i64> = answer.split_whitespace().map(|time| time.parse().unwrap()).collect();
            let first = schedule.next(Timestamp::from_second(START).unwrap());
            let runs = std::iter::successors(first, |last| schedule.next(*last)).map(Timestamp::as_second);
            let ours: Vec<i64> = runs.take(theirs.len().max(1)).collect();
            if ours != theirs {
                return Err(format!("{text:?} runs at {ours:?}, but in Kubernetes at {theirs:?}"));
            }
            "the same runs"
        }
    };
    Ok(kind.to_owned())
}

#[test]
fn schedules_mean_what_they_mean_to_kubernetes() {
    let mut random = super::random();
    let schedules: Vec<String> = (0..super::cases()).map(|_| schedule(&mut random)).collect();
    let input = tempfile::NamedTempFile::new().unwrap();
    let lines: Vec<String> = schedules.iter().map(|text| format!("{START} {text}")).collect();
    fs::write(&input, lines.join("\n")).unwrap();
    let output = Command::new(CRON.path().unwrap()).stdin(File::open(&input).unwrap()).output().unwrap();
    let answers = String::from_utf8(output.stdout).unwrap();
    assert_eq!(answers.lines().count(), schedules.len());
    let results = schedules.iter().zip(answers.lines()).map(|(text, answer)| compare(text, answer));
    super::conclude("schedules", results.collect(), &["the same runs", "refused by both"]);
}
