//! Measures for how long a subscription has had problems and no progress. Pure.

#[derive(Default)]
pub struct Stall {
    /// The number of the subscription's errors so far.
    pub errors: u64,
    position: Option<String>,
    /// The times of the first and of the latest problem at that position, and that problem.
    problems: Option<(i64, i64, String)>,
}

impl Stall {
    /// Adds a round, whose position may be unknown. The copy of a large table fails only now and then, so errors are over only
    /// after a quiet time, or once the copy has everything.
    pub fn note(
        &mut self,
        position: Option<String>,
        problem: Option<String>,
        has_all: bool,
        now: i64,
        patience: i64,
    ) {
        let has_moved =
            position.is_some() && std::mem::replace(&mut self.position, position) != self.position;
        let problems =
            self.problems.take().filter(|(_, latest, _)| !has_moved && now - latest <= 5 * patience);
        self.problems = match problem {
            Some(problem) => Some((problems.map_or(now, |(first, ..)| first), now, problem)),
            None => problems.filter(|_| !has_all && self.errors > 0),
        };
    }

    /// The time of the first problem, or 0.
    pub fn since(&self) -> i64 {
        self.problems.as_ref().map_or(0, |(first, ..)| *first)
    }

    /// Its seconds, and its remark. A single problem may be a worker that is just starting.
    pub fn report(&self) -> (i64, String) {
        let lasting = self.problems.as_ref().filter(|(first, latest, _)| latest > first);
        lasting.map_or_default(|(first, latest, problem)| (latest - first, format!("{problem}.")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_lasts_from_the_first_to_the_latest_problem_without_progress() {
        let mut stall = Stall::default();
        for (now, position, problem, errors, has_all, expected) in [
            (1, Some("a"), Some("x"), 0, false, (0, "")),
            (3, None, Some("y"), 0, false, (2, "y.")),
            (4, Some("a"), None, 0, false, (0, "")),
            (5, Some("a"), Some("x"), 1, false, (0, "")),
            (9, Some("a"), Some("x"), 2, false, (4, "x.")),
            (19, Some("a"), None, 2, false, (4, "x.")),
            (20, Some("a"), None, 2, false, (0, "")),
            (21, Some("a"), Some("x"), 3, false, (0, "")),
            (22, Some("b"), Some("x"), 4, false, (0, "")),
            (23, Some("b"), Some("x"), 5, false, (1, "x.")),
            (24, Some("b"), None, 5, true, (0, "")),
        ] {
            stall.errors = errors;
            stall.note(position.map(str::to_owned), problem.map(str::to_owned), has_all, now, 2);
            assert_eq!(stall.report(), (expected.0, expected.1.to_owned()), "{now}");
        }
    }
}
