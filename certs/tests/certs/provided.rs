//! Certificates that another program issues, such as cert-manager.

use std::time::{Duration, SystemTime};

use multigres_certs::{
    Authority, Bundle, LEAF_LIFETIME, Leaf, ServerName, Sightings, Step, Timing, View, plan_provided,
};

fn provided(authority: &Authority, now: SystemTime) -> Leaf {
    let names = [ServerName::try_from("operator.multigres.svc").unwrap()];
    let credentials = authority.issue(&names, now, LEAF_LIFETIME).unwrap();
    Leaf { credentials, anchors: [authority.anchor().clone()].into_iter().collect() }
}

/// A renewed certificate is presented at once if its authority is trusted already, and otherwise after the API
/// servers have had time to trust it.
#[test]
fn a_provided_certificate_is_used_once_its_authority_is_trusted() {
    let (now, timing) = (SystemTime::UNIX_EPOCH + Duration::from_hours(500_000), Timing::default());
    let [old, new] = [(); 2].map(|()| Authority::generate(now, timing.authority).unwrap());
    let (first, renewed, replaced) = (provided(&old, now), provided(&old, now), provided(&new, now));
    let mut sightings = Sightings::default();
    let mut live = vec![Bundle::default(); 4];
    let mut presented: Option<Leaf> = None;
    let mut steps = |seconds: u64, leads: bool, given: &Leaf, live: &mut Vec<Bundle>| {
        let mut taken = Vec::new();
        loop {
            sightings.update(Duration::from_secs(seconds), live);
            let view =
                View { now, leads, live, sightings: &sightings, leaf: presented.as_ref(), timing: &timing };
            let step = plan_provided(&view, Some(given));
            match &step {
                Step::Present => presented = Some(given.clone()),
                Step::Inject(anchors) => {
                    *live = live.iter().map(|bundle| bundle.amended(anchors, now).unwrap()).collect();
                }
                Step::Wait => return taken,
                other => panic!("{other:?}"),
            }
            taken.push(step);
        }
    };
    let anchors =
        |leaves: &[&Leaf]| leaves.iter().fold(Bundle::default(), |all, leaf| all.union(&leaf.anchors));
    assert_eq!(steps(0, true, &first, &mut live), [Step::Inject(anchors(&[&first])), Step::Present]);
    assert_eq!(steps(1, true, &renewed, &mut live), [Step::Present]);
    assert_eq!(steps(2, false, &replaced, &mut live), []);
    assert_eq!(steps(3, true, &replaced, &mut live), [Step::Inject(anchors(&[&renewed, &replaced]))]);
    assert_eq!(steps(32, true, &replaced, &mut live), []);
    assert_eq!(steps(3 + 60, true, &replaced, &mut live), [Step::Present]);
    assert!(live.iter().all(|bundle| bundle.covers(&anchors(&[&first, &replaced]))));
    assert_eq!(timing.leaf, LEAF_LIFETIME);
}
