//! Tells a child when it may disrupt its pods for reasons of its own.

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::resolve::ChildType;
use multigres_crds::v1alpha1::ReadSecret;

use super::Context;

/// Time for which a certificate must outlast the start of a window, so that its renewal may wait for it.
const MARGIN: SignedDuration = SignedDuration::from_hours(7 * 24);

/// Start of the next window of the child's cluster. None if a voluntary disruption may begin now.
pub fn closed_until<K: ChildType>(child: &K, cx: &Context) -> Option<Timestamp> {
    let cluster = cx.stores.clusters.get(&ObjectRef::new(child.cluster()).within(child.namespace_str()))?;
    cluster.spec.changes.as_ref()?.awaited_by_upkeep(cx.clock.now().0)
}

/// The window for which the renewal of a certificate waits. None if it would come too late.
pub fn of_renewal(in_use: Option<&ReadSecret>, window: Option<Timestamp>) -> Option<Timestamp> {
    let expiry = in_use?.expires.as_ref()?.0;
    window.filter(|start| expiry.duration_since(*start) >= MARGIN)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

    use super::*;

    #[test]
    fn a_renewal_waits_only_if_the_certificate_outlasts_the_window() {
        let day = |day: i64| Timestamp::from_second(day * 86_400).unwrap();
        for (expires, waits) in [(Some(17), true), (Some(16), false), (Some(9), false), (None, false)] {
            let in_use = ReadSecret { expires: expires.map(day).map(Time), ..ReadSecret::default() };
            assert_eq!(of_renewal(Some(&in_use), Some(day(10))), waits.then(|| day(10)), "{expires:?}");
        }
    }
}
