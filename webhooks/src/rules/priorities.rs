//! Warns about priority classes that do not exist.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use multigres_crds::v1alpha1::Placement;

use crate::document::path::Path;
use crate::engine::fields::{Field, Fields};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::knowledge::lookup::Known;
use crate::report::quote;
use crate::rules::text::suggestion;

rule!(
    /// The priority class of a pod exists, because Kubernetes otherwise refuses the pod.
    W28 = cluster: missing_classes, child: missing_classes_of_child
);

fn missing_classes(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let known = LazyCell::new(|| cx.lookup.priority_classes());
    cx.new.each_pods(&mut |path, pods| {
        if let Some(name) = pods.placement.and_then(|placement| placement.priority_class_name.as_ref()) {
            check(&path.field("placement"), name, &known, report);
        }
    });
}

fn missing_classes_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    let known = LazyCell::new(|| cx.lookup.priority_classes());
    cx.new.spec.each_field(&mut |path, field| {
        if let Field::Placement(Placement { priority_class_name: Some(name), .. }) = field {
            check(path, name, &known, report);
        }
    });
}

fn check(placement: &Path<'_>, name: &str, known: &Known<BTreeSet<String>>, report: &mut Reporter<'_>) {
    let Known::Yes(known) = known else { return };
    if !known.contains(name) {
        let advice = suggestion(name, known.iter().map(String::as_str));
        let advice = advice.map_or_default(|advice| format!("; {advice}"));
        let warning = format!("PriorityClass {} does not exist: no pod is created{advice}", quote(name));
        report.warn_once(&placement.field("priorityClassName"), warning);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::engine::testing::found;
    use crate::knowledge::lookup::Lookup;
    use crate::testing::{edit, edited, small};

    struct Classes(Known<BTreeSet<String>>);

    impl Lookup for Classes {
        fn priority_classes(&self) -> Known<BTreeSet<String>> {
            self.0.clone()
        }
    }

    #[test]
    fn a_missing_priority_class_causes_a_warning() {
        let known = || Classes(Known::Yes(["high".to_owned()].into()));
        let placed = |name: &str| json!({"spec": {"placement": {"priorityClassName": name}}});
        let of = |name: &str| {
            edited(
                small(),
                &[edit("/spec", "/admin", placed(name)), edit("/spec", "/orchestrator", placed(name))],
            )
        };
        let missing = "PriorityClass \"hihg\" does not exist: no pod is created; did you mean \"high\"? (admin and 1 more)";
        for (cluster, classes, expected) in [
            (small(), known(), &[][..]),
            (of("high"), known(), &[]),
            (of("hihg"), Classes(Known::NotYet), &[]),
            (of("hihg"), known(), &[missing]),
        ] {
            assert_eq!(found("W28", &cluster, None, &classes), expected);
        }
    }
}
