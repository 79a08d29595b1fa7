//! Estimates when the certificate expires with which an instance was started. Components read it only then, so the
//! Secret does not tell. A certificate is renewed after a third of its lifetime, so a new pod gets two thirds or more.

use std::time::{Duration, SystemTime};

use crate::observe::{ObjectKey, Observed};

/// Creation time of the oldest instance among these pods.
pub fn oldest_instance(pods: &[(ObjectKey, Observed)]) -> Option<SystemTime> {
    pods.iter().filter_map(|(_, pod)| pod.instance.as_ref()?.created).min().map(SystemTime::from)
}

/// The earliest time at which a certificate in use may expire. `stored` is the expiry of the one in the Secret.
pub fn expiry(stored: SystemTime, oldest_pod: Option<SystemTime>, lifetime: Duration) -> SystemTime {
    let has_an_older_one = |created: &SystemTime| *created + lifetime < stored;
    oldest_pod.filter(has_an_older_one).map_or(stored, |created| created + lifetime * 2 / 3)
}

/// True if a pod must be replaced soon, even if writes have to wait for it.
pub fn is_urgent(created: SystemTime, now: SystemTime, lifetime: Duration) -> bool {
    created + lifetime / 2 <= now
}

#[cfg(test)]
mod tests {
    use super::*;

    const YEAR: Duration = Duration::from_hours(360 * 24);

    fn day(day: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_hours(day * 24)
    }

    #[test]
    fn a_pod_that_missed_a_renewal_decides_the_expiry() {
        // The certificates are issued on days 0, 120 and 240.
        for (created, expected) in [(None, 600), (Some(241), 600), (Some(239), 479), (Some(119), 359)] {
            assert_eq!(expiry(day(600), created.map(day), YEAR), day(expected), "{created:?}");
        }
    }

    #[test]
    fn a_pod_is_urgent_after_a_renewal_and_before_its_certificate_expires() {
        for created in [0, 60, 119] {
            let urgent = (created..360).find(|now| is_urgent(day(created), day(*now), YEAR)).unwrap();
            assert!((120..300).contains(&urgent), "{created}: {urgent}");
        }
    }
}
