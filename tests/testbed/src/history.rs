//! Checks what clients have seen of a database while it failed.
//!
//! Each client writes values that no other write has. The checks need only the clients' own records and one clock.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// An attempt to store a value.
#[derive(Debug, Clone)]
pub struct Write {
    /// The value, which no other write has.
    pub value: i64,
    /// Number of the client.
    pub client: usize,
    /// When the client began to send it.
    pub sent: Instant,
    /// When the client got the answer, or gave up.
    pub ended: Instant,
    /// The result, as far as the client knows it.
    pub outcome: Outcome,
}

/// The result of a write, as far as its client knows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The primary with this name has committed it. A server has a new name after each promotion.
    Acknowledged(String),
    /// This error said that it was not committed.
    Refused(String),
    /// It may have been committed or not, for example after a timeout or a lost connection.
    Unknown,
}

/// A read of all values.
#[derive(Debug, Clone)]
pub struct Read {
    /// When the client began to send it.
    pub sent: Instant,
    /// The values in the database.
    pub values: BTreeSet<i64>,
}

/// Something that a correct database never shows.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Anomaly {
    /// A value was acknowledged before a read that lacks it.
    Lost(i64),
    /// A read has a value that nobody has sent.
    Unwanted(i64),
    /// A read has a value that was refused with this error.
    Refused(i64, String),
    /// Each of two primaries has acknowledged a write that was sent after the other one had acknowledged one.
    TwoPrimaries(String, String),
}

/// The anomalies of a history. `writes` must contain all that were sent before the end of the read, also those that
/// have no answer yet.
pub fn anomalies(writes: &[Write], read: &Read) -> BTreeSet<Anomaly> {
    let due = acknowledged(writes).filter(|(write, _)| write.ended < read.sent).map(|(write, _)| write.value);
    let lost = due.filter(|value| !read.values.contains(value)).map(Anomaly::Lost);
    let outcomes: BTreeMap<i64, &Outcome> =
        writes.iter().map(|write| (write.value, &write.outcome)).collect();
    let unwanted = read.values.iter().filter_map(|&value| match outcomes.get(&value) {
        None => Some(Anomaly::Unwanted(value)),
        Some(Outcome::Refused(error)) => Some(Anomaly::Refused(value, error.clone())),
        Some(Outcome::Acknowledged(_) | Outcome::Unknown) => None,
    });
    lost.chain(unwanted).chain(rivals(writes)).collect()
}

/// The pairs of primaries that have acknowledged writes at the same time. A late answer to an early write is not enough.
fn rivals(writes: &[Write]) -> Vec<Anomaly> {
    // For each primary, its first answer, and the sending of its last write.
    let mut terms: BTreeMap<&str, (Instant, Instant)> = BTreeMap::new();
    for (write, primary) in acknowledged(writes) {
        let (first, last) = terms.entry(primary).or_insert((write.ended, write.sent));
        (*first, *last) = (write.ended.min(*first), write.sent.max(*last));
    }
    let pairs = terms.iter().flat_map(|one| terms.iter().map(move |other| (one, other)));
    pairs
        .filter(|((one, (first, last)), (other, (others_first, others_last)))| {
            one < other && first < others_last && others_first < last
        })
        .map(|((one, _), (other, _))| Anomaly::TwoPrimaries((*one).to_owned(), (*other).to_owned()))
        .collect()
}

/// The longest time between `from` and `to` in which none of these clients got an acknowledgment.
pub fn longest_pause(writes: &[Write], clients: &[usize], from: Instant, to: Instant) -> Duration {
    let answers = acknowledged(writes).filter(|(write, _)| clients.contains(&write.client));
    let answers = answers.map(|(write, _)| write.ended).filter(|at| (from..to).contains(at));
    let mut times: Vec<Instant> = answers.chain([from, to]).collect();
    times.sort();
    times.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
}

fn acknowledged(writes: &[Write]) -> impl Iterator<Item = (&Write, &str)> {
    writes.iter().filter_map(|write| match &write.outcome {
        Outcome::Acknowledged(primary) => Some((write, primary.as_str())),
        Outcome::Refused(_) | Outcome::Unknown => None,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use super::*;

    fn at(second: u64) -> Instant {
        static START: LazyLock<Instant> = LazyLock::new(Instant::now);
        *START + Duration::from_secs(second)
    }

    fn by(primary: &str) -> Outcome {
        Outcome::Acknowledged(primary.to_owned())
    }

    /// Writes with the values 0, 1 and so on, of two clients in turns.
    fn history(attempts: &[(u64, u64, Outcome)]) -> Vec<Write> {
        let write = |(index, (sent, ended, outcome)): (usize, &(u64, u64, Outcome))| Write {
            value: index.try_into().unwrap(),
            client: index % 2,
            sent: at(*sent),
            ended: at(*ended),
            outcome: outcome.clone(),
        };
        attempts.iter().enumerate().map(write).collect()
    }

    fn found(writes: &[Write], values: &[i64]) -> Vec<Anomaly> {
        anomalies(writes, &Read { sent: at(10), values: values.iter().copied().collect() })
            .into_iter()
            .collect()
    }

    #[test]
    fn only_definite_answers_bind_a_read() {
        let writes = history(&[
            (0, 1, by("a")),
            (1, 2, Outcome::Refused("no".into())),
            (2, 3, Outcome::Unknown),
            (9, 11, by("a")),
        ]);
        assert_eq!(found(&writes, &[0]), []);
        assert_eq!(found(&writes, &[0, 2, 3]), []);
        assert_eq!(found(&writes, &[2]), [Anomaly::Lost(0)]);
        assert_eq!(found(&writes, &[0, 1, 7]), [Anomaly::Unwanted(7), Anomaly::Refused(1, "no".into())]);
    }

    #[test]
    fn a_former_primary_may_answer_late_but_take_no_new_write() {
        let late = history(&[(0, 1, by("a")), (2, 8, by("a")), (3, 4, by("b")), (5, 6, by("b"))]);
        assert_eq!(found(&late, &[0, 1, 2, 3]), []);
        let both = [Anomaly::TwoPrimaries("a".to_owned(), "b".to_owned())];
        for (former, new) in [("a", "b"), ("b", "a")] {
            let writes = history(&[(0, 1, by(former)), (3, 4, by(new)), (5, 6, by(former))]);
            assert_eq!(found(&writes, &[0, 1, 2]), both);
        }
    }

    #[test]
    fn a_pause_ends_only_with_an_acknowledgment_to_a_chosen_client() {
        let writes = history(&[(0, 1, by("a")), (3, 4, by("a")), (2, 5, Outcome::Unknown), (8, 9, by("a"))]);
        let pause = |clients: &[usize], from, to| longest_pause(&writes, clients, at(from), at(to)).as_secs();
        assert_eq!(
            [pause(&[0, 1], 0, 10), pause(&[0], 0, 10), pause(&[1], 0, 6), pause(&[0], 2, 8)],
            [5, 9, 4, 6]
        );
    }
}
