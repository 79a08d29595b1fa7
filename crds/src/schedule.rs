//! Schedules: cron expressions in a time zone.
//!
//! The time zones are compiled in, so no files are needed. If clocks go forward over a run at a fixed time, it
//! happens right after the gap. If they go back, it happens only once. Runs of every hour or minute follow the real
//! time.

mod kubernetes;

use chrono::DateTime;
use chrono_tz::Tz;
use croner::Cron;
use croner::parser::{CronParser, FixedTimeRule, Seconds, Year};
use k8s_openapi::jiff::{SignedDuration, Timestamp};

use crate::v1alpha1::{BackupDrill, BackupSchedule};

/// A parsed schedule.
#[derive(Clone, Debug)]
pub struct Schedule {
    cron: Cron,
    zone: Tz,
}

/// Reason why a schedule is invalid, and how to correct it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Illegal {
    /// The expression does not have five fields.
    #[error(
        "does not have five fields; use minute, hour, day of month, month and day of week, as in \"0 2 * * *\""
    )]
    Fields,
    /// A field of the expression is invalid.
    #[error("has an invalid {0}; use {1}")]
    Field(&'static str, &'static str),
    /// No day matches, such as 30 February.
    #[error("matches no day; choose a date that exists")]
    Never,
    /// The time zone is unknown.
    #[error("is not a time zone; use for example \"Europe/Berlin\" or \"UTC\"")]
    TimeZone,
}

/// The fields of an expression, and their valid values.
const FIELDS: [(&str, &str); 5] = [
    ("minute", "0 to 59"),
    ("hour", "0 to 23"),
    ("day of month", "1 to 31"),
    ("month", "1 to 12 or JAN to DEC"),
    ("day of week", "0 to 7 or SUN to SAT"),
];

/// Number of runs that are compared to find the shortest distance.
const COMPARED_RUNS: usize = 1000;
/// Period of these runs: slightly more than a month.
const COMPARED_DAYS: i64 = 32;

impl Schedule {
    /// Parses a cron expression and the name of its time zone, which defaults to UTC.
    pub fn parse(cron: &str, time_zone: Option<&str>) -> Result<Self, Illegal> {
        let schedule = Self { cron: expression(cron)?, zone: zone(time_zone)? };
        schedule.next(Timestamp::UNIX_EPOCH).map(|_| schedule).ok_or(Illegal::Never)
    }

    /// The first run after a time.
    pub fn next(&self, after: Timestamp) -> Option<Timestamp> {
        let after = DateTime::from_timestamp(after.as_second(), 0)?.with_timezone(&self.zone);
        let next = self.cron.find_next_occurrence(&after, false).ok()?;
        Timestamp::from_second(next.timestamp()).ok()
    }
}

impl TryFrom<&BackupSchedule> for Schedule {
    type Error = Illegal;

    fn try_from(schedule: &BackupSchedule) -> Result<Self, Illegal> {
        Self::parse(&schedule.cron, schedule.time_zone.as_deref())
    }
}

impl TryFrom<&BackupDrill> for Schedule {
    type Error = Illegal;

    fn try_from(drill: &BackupDrill) -> Result<Self, Illegal> {
        Self::parse(&drill.cron, drill.time_zone.as_deref())
    }
}

/// Parses a cron expression. It may also have the forms that a CronJob of Kubernetes accepts, except intervals.
pub fn expression(cron: &str) -> Result<Cron, Illegal> {
    let parser = CronParser::builder()
        .seconds(Seconds::Disallowed)
        .year(Year::Disallowed)
        .fixed_time_rule(FixedTimeRule::NoWildcard)
        .build();
    parser.parse(if cron == "@midnight" { "@daily" } else { cron }).or_else(|_| {
        let fields: Vec<&str> = cron.split_whitespace().collect();
        match fields[..] {
            ["@every", ..] => return Err(Illegal::Field("interval", "five fields, as in \"0 */6 * * *\"")),
            [first, ..] if first.contains("TZ=") => return Err(Illegal::Field("prefix", "timeZone instead")),
            [_, _, _, _, _] => {}
            _ => return Err(Illegal::Fields),
        }
        let legal = |(index, field): (usize, &&str)| {
            let mut alone = ["*"; 5];
            alone[index] = field;
            let own = parser.parse(&alone.join(" ")).ok().map(|_| (*field).to_owned());
            own.or_else(|| kubernetes::as_list(field, index))
                .ok_or(Illegal::Field(FIELDS[index].0, FIELDS[index].1))
        };
        let fields = fields.iter().enumerate().map(legal).collect::<Result<Vec<_>, _>>()?;
        parser.parse(&fields.join(" ")).map_err(|_| Illegal::Fields)
    })
}

/// The expression with the days of a CronJob, if it means other days there. For Kubernetes, `*/1` restricts no day,
/// and `SUN-SUN` is one day.
pub fn as_in_kubernetes(cron: &str) -> Option<String> {
    let [minute, hour, day, month, weekday] = cron.split_whitespace().collect::<Vec<_>>()[..] else {
        return None;
    };
    if ![day, weekday].iter().any(|field| field.contains(['/', ',', '-'])) {
        return None;
    }
    let (ours, theirs) = ([day, weekday], [kubernetes::as_list(day, 2)?, kubernetes::as_list(weekday, 4)?]);
    let days = |[day, weekday]: [&str; 2]| {
        let schedule = [Schedule::parse(&format!("0 0 {day} * {weekday}"), None).ok()?];
        Some(runs(&schedule, Timestamp::UNIX_EPOCH).take(31).collect::<Vec<_>>())
    };
    let [day, weekday] = &theirs;
    (days(ours)? != days([day, weekday])?).then(|| format!("{minute} {hour} {day} {month} {weekday}"))
}

/// Parses the name of a time zone, which defaults to UTC.
pub fn zone(name: Option<&str>) -> Result<Tz, Illegal> {
    name.map_or(Ok(Tz::UTC), |name| name.parse().map_err(|_| Illegal::TimeZone))
}

/// True for the name of a time zone as PostgreSQL reads it.
pub fn is_zone_in_any_case(name: &str) -> bool {
    chrono_tz::TZ_VARIANTS.iter().any(|zone| zone.name().eq_ignore_ascii_case(name))
}

/// The two closest runs, and their schedules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Closest {
    /// Index of the schedule of the earlier run.
    pub first: usize,
    /// Index of the schedule of the later run, which may be the same one.
    pub second: usize,
    /// Time between the two.
    pub distance: SignedDuration,
}

/// All runs after a time in order, each with the index of its schedule.
pub fn runs(schedules: &[Schedule], after: Timestamp) -> impl Iterator<Item = (usize, Timestamp)> {
    let mut due: Vec<Option<Timestamp>> = schedules.iter().map(|schedule| schedule.next(after)).collect();
    std::iter::from_fn(move || {
        let next = due.iter().enumerate().filter_map(|(index, time)| Some((index, (*time)?)));
        let (index, time) = next.min_by_key(|(_, time)| *time)?;
        due[index] = schedules[index].next(time);
        Some((index, time))
    })
}

/// The two closest runs in the month after a time. None if there are fewer than two.
pub fn closest(schedules: &[Schedule], after: Timestamp) -> Option<Closest> {
    let end = after.checked_add(SignedDuration::from_hours(24 * COMPARED_DAYS)).ok()?;
    let (mut last, mut closest): (Option<(usize, Timestamp)>, Option<Closest>) = (None, None);
    for (second, time) in runs(schedules, after).take(COMPARED_RUNS).take_while(|(_, time)| *time <= end) {
        if let Some((first, before)) = last {
            let distance = time.duration_since(before);
            if closest.is_none_or(|closest| distance < closest.distance) {
                closest = Some(Closest { first, second, distance });
            }
        }
        last = Some((second, time));
    }
    closest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn time(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    /// Checks the runs after a time.
    fn runs(cron: &str, zone: Option<&str>, after: &str, expected: &[&str]) {
        let schedule = Schedule::parse(cron, zone).unwrap();
        let mut found = vec![time(after)];
        for _ in expected {
            found.push(schedule.next(*found.last().unwrap()).unwrap());
        }
        let expected: Vec<Timestamp> = expected.iter().map(|text| time(text)).collect();
        assert_eq!(found[1..], expected, "{cron} {zone:?} after {after}");
    }

    #[test]
    fn the_next_run_is_computed() {
        let year = ["2026-12-31T02:00:00Z", "2027-01-01T02:00:00Z"];
        runs("0 2 * * *", None, "2026-12-30T02:00:00Z", &year);
        runs("0 2 * * *", None, "2026-12-30T02:00:00.5Z", &year);
        runs("0 2 * * *", Some("Asia/Kolkata"), "2026-12-30T00:00:00Z", &["2026-12-30T20:30:00Z"]);
        runs("15 * * * *", None, "2026-12-30T23:15:00Z", &["2026-12-31T00:15:00Z"]);
        runs("0 5 * * SUN", None, "2026-12-30T00:00:00Z", &["2027-01-03T05:00:00Z"]);
        runs("0 0 29 2 *", None, "2026-01-01T00:00:00Z", &["2028-02-29T00:00:00Z"]);
        runs("0 0 31 * *", None, "2026-01-31T00:00:00Z", &["2026-03-31T00:00:00Z"]);
        runs("0 0 L * *", None, "2026-01-31T00:00:00Z", &["2026-02-28T00:00:00Z"]);
        runs("@daily", None, "2026-01-31T00:00:00Z", &["2026-02-01T00:00:00Z"]);
        runs("@midnight", None, "2026-01-31T00:00:00Z", &["2026-02-01T00:00:00Z"]);
        runs("0 1/12 ? * *", None, "2026-01-31T00:00:00Z", &["2026-01-31T01:00:00Z", "2026-01-31T13:00:00Z"]);
        runs("0 0 * * fri/2", None, "2026-03-06T00:00:00Z", &["2026-03-13T00:00:00Z"]);
        // As in other cron implementations: if both days are restricted, one match is enough.
        runs("0 0 13 * FRI", None, "2026-03-07T00:00:00Z", &["2026-03-13T00:00:00Z", "2026-03-20T00:00:00Z"]);
    }

    /// On 29 March 2026, clocks in Berlin go from 2:00 to 3:00, at 1:00 UTC.
    #[test]
    fn no_run_is_skipped_when_daylight_saving_starts() {
        let berlin = Some("Europe/Berlin");
        let expected = ["2026-03-28T01:00:00Z", "2026-03-29T01:00:00Z", "2026-03-30T00:00:00Z"];
        runs("0 2 * * *", berlin, "2026-03-27T12:00:00Z", &expected);
        let expected = ["2026-03-28T01:30:00Z", "2026-03-29T01:00:00Z", "2026-03-30T00:30:00Z"];
        runs("30 2 * * *", berlin, "2026-03-27T12:00:00Z", &expected);
        let expected = ["2026-03-29T00:15:00Z", "2026-03-29T01:15:00Z", "2026-03-29T02:15:00Z"];
        runs("15 * * * *", berlin, "2026-03-28T23:15:00Z", &expected);
        // Samoa skipped a whole day.
        runs("0 12 * * *", Some("Pacific/Apia"), "2011-12-29T22:00:00Z", &["2011-12-30T10:00:00Z"]);
    }

    /// On 25 October 2026, clocks in Berlin go from 3:00 back to 2:00, at 1:00 UTC.
    #[test]
    fn no_run_is_repeated_when_daylight_saving_ends() {
        let berlin = Some("Europe/Berlin");
        let expected = ["2026-10-25T00:30:00Z", "2026-10-26T01:30:00Z"];
        runs("30 2 * * *", berlin, "2026-10-24T12:00:00Z", &expected);
        runs("30 2,14 * * *", berlin, "2026-10-25T00:30:00Z", &["2026-10-25T13:30:00Z"]);
        let expected = ["2026-10-25T00:15:00Z", "2026-10-25T01:15:00Z", "2026-10-25T02:15:00Z"];
        runs("15 * * * *", berlin, "2026-10-24T23:15:00Z", &expected);
    }

    #[test]
    fn invalid_schedules_are_explained() {
        let field = |index: usize| Illegal::Field(FIELDS[index].0, FIELDS[index].1);
        for (cron, zone, expected) in [
            ("", None, Illegal::Fields),
            ("0 2 * *", None, Illegal::Fields),
            ("0 0 2 * * *", None, Illegal::Fields),
            ("@fortnightly", None, Illegal::Fields),
            ("@every 6h", None, Illegal::Field("interval", "five fields, as in \"0 */6 * * *\"")),
            ("CRON_TZ=UTC 0 2 * * *", None, Illegal::Field("prefix", "timeZone instead")),
            ("60 2 * * *", None, field(0)),
            ("0 24 * * *", None, field(1)),
            ("0 2 0 * *", None, field(2)),
            ("0 2 * MON *", None, field(3)),
            ("0 2 * * 8", None, field(4)),
            ("é 2 * * *", None, field(0)),
            ("0 2 30 2 *", None, Illegal::Never),
            ("0 2 * * *", Some("Europe/Bärlin"), Illegal::TimeZone),
            ("0 2 * * *", Some("+02:00"), Illegal::TimeZone),
            ("0 2 * * *", Some(""), Illegal::TimeZone),
        ] {
            assert_eq!(Schedule::parse(cron, zone).unwrap_err(), expected, "{cron:?} {zone:?}");
        }
    }

    #[test]
    fn the_closest_runs_of_two_schedules_are_found() {
        let at = |crons: &[&str]| {
            let schedules: Vec<Schedule> =
                crons.iter().map(|cron| Schedule::parse(cron, None).unwrap()).collect();
            closest(&schedules, time("2026-11-30T12:00:00Z"))
        };
        let close = |first, second, minutes| {
            Some(Closest { first, second, distance: SignedDuration::from_mins(minutes) })
        };
        assert_eq!(at(&[]), None);
        assert_eq!(at(&["0 2 * * *"]), close(0, 0, 24 * 60));
        assert_eq!(at(&["0 2 * * *", "15 * * * *"]), close(0, 1, 15));
        assert_eq!(at(&["0 2 * * *", "50 1 * * *"]), close(1, 0, 10));
        assert_eq!(at(&["0 2 1 * *", "0 2 * * *"]), close(0, 1, 0));
        // They coincide only once a year, which is not reported.
        assert_eq!(at(&["0 0 1 6 *", "0 0 * * *"]), close(1, 1, 24 * 60));
    }

    proptest::proptest! {
        /// Any text is either parsed or refused, and runs are always in order.
        #[test]
        fn parsing_never_panics_and_runs_are_in_order(cron in "[-0-9*/,LW#@A-Z +?é]{0,24}", after in 0_i64..4_000_000_000) {
            let after = Timestamp::from_second(after).unwrap();
            if let Ok(schedule) = Schedule::parse(&cron, Some("America/Sao_Paulo")) {
                proptest::prop_assert!(schedule.next(after).is_none_or(|next| next > after));
            }
        }
    }
}
