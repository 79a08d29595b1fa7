//! The clock of the controllers.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use multigres_planner::Moment;
use tokio::time::Instant;

/// Tells the time of day, and moments for measuring durations. These follow the timers of tokio, which tests can pause.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    started: Instant,
}

impl Clock {
    /// Starts to count moments.
    pub fn start() -> Self {
        Self { started: Instant::now() }
    }

    /// The time of day, in whole seconds as Kubernetes writes them.
    #[expect(clippy::unused_self, reason = "controllers get all times from one value")]
    pub fn now(&self) -> Time {
        Time(time_of_day())
    }

    /// The current moment.
    pub fn moment(&self) -> Moment {
        Moment(self.started.elapsed())
    }
}

/// The time of day in whole seconds, for code that measures no durations.
pub fn time_of_day() -> Timestamp {
    Timestamp::from_second(Timestamp::now().as_second()).unwrap_or(Timestamp::UNIX_EPOCH)
}

#[cfg(test)]
mod tests {
    /// The scheduling of reconciliations uses timers.
    const TIMERS: &str = "src/controllers/runtime/";

    #[test]
    fn controllers_and_planners_read_no_other_clock() {
        crate::sources::each(|name, text| {
            let is_bound = name.starts_with("planner/") || name.starts_with("src/controllers");
            if is_bound && (!name.starts_with(TIMERS) || name.ends_with("/context.rs")) {
                let code = text.split("#[cfg(test)]\nmod tests").next().unwrap();
                for clock in ["Instant", "SystemTime::now", "Timestamp::now"] {
                    assert!(!code.contains(clock), "{name} uses {clock}");
                }
            }
        });
    }
}
