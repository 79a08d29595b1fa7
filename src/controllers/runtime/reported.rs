//! Lets an Event be published only when the reason of a condition changes.

/// The reason of a condition at the last reconciliation.
#[derive(Debug, Default)]
pub struct Reported {
    /// False before the first reconciliation by this process.
    is_known: bool,
    reason: Option<String>,
}

impl Reported {
    /// True if the reason has changed. The recorded condition counts only before the first reconciliation by this
    /// process, because the caches may not contain the last write.
    pub fn is_news(&mut self, recorded: Option<&str>, now: Option<&str>) -> bool {
        let is_news = if self.is_known { self.reason.as_deref() } else { recorded } != now;
        *self = Self { is_known: true, reason: now.map(str::to_owned) };
        is_news
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_change_is_reported_once() {
        const TAKEN: Option<&str> = Some("NameTaken");
        const CONFLICT: Option<&str> = Some("TopologyConflict");
        let mut reported = Reported::default();
        for (recorded, now, is_news) in [
            (None, None, false),
            (None, TAKEN, true),
            // The cached condition is outdated.
            (None, TAKEN, false),
            (TAKEN, CONFLICT, true),
            (TAKEN, CONFLICT, false),
            (CONFLICT, None, true),
            (CONFLICT, None, false),
            (CONFLICT, CONFLICT, true),
        ] {
            assert_eq!(reported.is_news(recorded, now), is_news, "{recorded:?} {now:?}");
        }
        // After a restart of the operator.
        for (recorded, now, is_news) in [(TAKEN, TAKEN, false), (TAKEN, None, true), (None, TAKEN, true)] {
            assert_eq!(Reported::default().is_news(recorded, now), is_news, "{recorded:?} {now:?}");
        }
    }
}
