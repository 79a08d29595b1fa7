//! No change disrupts more than its plan says, and none without the approval of that plan.

use multigres_crds::kind::ChildKind;
use multigres_crds::labels::APPROVE;
use multigres_crds::v1alpha1::{Approval, ChangePolicy};
use multigres_webhooks::document::schema::Strictness;
use multigres_webhooks::{document, judge, plan};

use super::*;

/// The harm of a change, from the objects that the controllers apply before and after it.
fn harm(old: &MultigresCluster, new: &MultigresCluster) -> Severity {
    let [before, mut after] = [old, new].map(|cluster| render(cluster, &Environment::default()));
    // The objects of a section that is no longer managed stay as they are.
    let mut managed = new.clone();
    for kind in ChildKind::ALL.into_iter().filter(|kind| !resolve::section_is_managed(&new.spec, *kind)) {
        let (mut spec, section) = (json!(managed.spec), kind.section());
        spec[section] = json!(old.spec)[section].clone();
        managed.spec = serde_json::from_value(spec).unwrap();
    }
    let released = render(&managed, &Environment::default());
    let kept = before.iter().filter(|old| released.iter().any(|same| same.key() == old.key()));
    after.extend(kept.cloned());
    let of = |old: &Manifest| {
        let pods = old.replicas().filter(|pods| *pods > 0)?;
        Some(match after.iter().find(|new| new.key() == old.key()) {
            None => Severity::Destructive,
            Some(new) if new.replicas() == Some(0) => Severity::Destructive,
            Some(new) if new.replicas() < Some(pods) => Severity::Disruptive,
            Some(_) => Severity::Harmless,
        })
    };
    let restarts = (replaced_pods(old, new) > 0).then_some(Severity::Disruptive);
    before.iter().filter_map(of).chain(restarts).max().unwrap_or(Severity::Harmless)
}

/// The rules that refuse an update.
fn refusals(old: &MultigresCluster, new: &MultigresCluster) -> Vec<Option<&'static str>> {
    let impact = ImpactCalculator { environment: Environment::default() };
    let cx = judge::Context { lookup: &Offline, impact: Some(&impact) };
    let report = document::decode(&json!(new), Some(&json!(old)), Strictness::Server, |new, old| {
        judge::cluster(new, old, &cx)
    });
    report.unwrap().errors.into_iter().map(|cause| cause.rule).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn every_disruption_is_announced_and_needs_approval((mut old, mut new) in any_change(), is_strict: bool) {
        let (approval, least) = if is_strict {
            (Approval::Disruptive, Severity::Disruptive)
        } else {
            (Approval::Destructive, Severity::Destructive)
        };
        let harm = harm(&old, &new);
        let Plan { added: plan, deletes_volumes, .. } =
            ImpactCalculator { environment: Environment::default() }.assess(&old, &new, &Offline);
        prop_assert!(plan.first().map_or(Severity::Harmless, |worst| worst.severity) >= harm, "{:?}: {:#?}", harm, plan);

        let others = refusals(&old, &new);
        for cluster in [&mut old, &mut new] {
            cluster.spec.changes = Some(Box::new(ChangePolicy { approval: Some(approval), ..ChangePolicy::default() }));
        }
        prop_assert!(harm < least || !refusals(&old, &new).is_empty());
        let id = plan::id(&old.spec, &new.spec, deletes_volumes);
        new.metadata.annotations.get_or_insert_default().insert(APPROVE.to_owned(), id);
        prop_assert_eq!(refusals(&old, &new), others);
    }
}
