//! Warns about priority classes that do not exist.

use std::collections::BTreeMap;

use crate::document::path::FieldPath;
use crate::engine::fields::{Field, Fields};
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::knowledge::lookup::{Known, Lookup};
use crate::report::quote;
use crate::rules::text::{suggestion, with_field};

rule!(
    /// The priority class of a pod exists, because Kubernetes otherwise refuses the pod.
    W28 = cluster: missing_classes, child: missing_classes_of_child
);

fn missing_classes(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    warn_missing(&cx.new, cx.lookup, report);
}

fn missing_classes_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    warn_missing(&cx.new.spec, cx.lookup, report);
}

fn warn_missing<'a>(object: &impl Fields<'a>, lookup: &dyn Lookup, report: &mut Reporter<'_>) {
    let mut wanted: BTreeMap<&str, (FieldPath, usize)> = BTreeMap::new();
    object.each_field(&mut |path, field| {
        if let Field::Placement(placement) = field
            && let Some(name) = &placement.priority_class_name
        {
            let first = || (FieldPath::from(&path.field("priorityClassName")), 0);
            wanted.entry(name).or_insert_with(first).1 += 1;
        }
    });
    if wanted.is_empty() {
        return;
    }
    let Known::Yes(known) = lookup.priority_classes() else { return };
    for (name, (path, uses)) in wanted.into_iter().filter(|(name, _)| !known.contains(*name)) {
        let advice = suggestion(name, known.iter().map(String::as_str));
        let advice = advice.map(|advice| format!("; {advice}")).unwrap_or_default();
        let warning = format!("PriorityClass {} does not exist: no pod is created{advice}", quote(name));
        report.warn_of(&path, with_field(&warning, &path, uses - 1));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;
    use crate::engine::testing::found;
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
