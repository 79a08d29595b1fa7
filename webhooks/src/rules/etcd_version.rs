//! The rule for changes of etcd's version.

use multigres_crds::defaults;
use multigres_crds::resolve::topology_is_managed;
use multigres_crds::v1alpha1::{READY, condition};

use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::engine::view::{CELLS, View, etcd_path};
use crate::report::{Reason, quote};
use crate::rules::images::Reference;

/// Minor versions, each with the first of its releases from which the next one can be reached.
const BEFORE_NEXT: [(u32, u32); 2] = [(5, 26), (6, 11)];

rule!(
    /// etcd is upgraded by one minor version at a time, from a late release of the former one, and not downgraded, since it cannot read the data of others.
    U15 = cluster: next_version, child: next_version_of_child
);

fn next_version(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    const PATH: Path<'_> = Path::new("spec.globalTopoServer.managedSpec.image");
    let Some(old) = cx.old.as_ref().filter(|old| old.knows(&PATH)) else { return };
    let has_global = [&cx.new, old].into_iter().all(|view| topology_is_managed(view.spec()));
    let global = has_global.then(|| (image(old), image(&cx.new)));
    if let Some(images) = global {
        compare(&PATH, images, is_ready(old), report);
    }
    for new in cx.new.cell_etcds() {
        let before = old.cell_etcd(&new.cell.name).filter(|before| old.knows(etcd_path(before, "image")));
        // A change that the cell inherits is reported once.
        if let Some(images) =
            before.map(|before| (before.image, new.image)).filter(|images| global != Some(*images))
        {
            let cell = CELLS.item(new.index, &new.cell.name);
            compare(&cell.field("spec.topoServer.managedSpec.image"), images, is_ready(old), report);
        }
    }
}

fn next_version_of_child(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    const PATH: Path<'_> = Path::new("spec.image");
    let (ChildSpec::TopoServer(new), Some(old)) = (cx.new.spec, &cx.old) else { return };
    if let ChildSpec::TopoServer(before) = old.spec
        && old.knows(&PATH)
    {
        compare(&PATH, (&before.image, &new.image), false, report);
    }
}

fn image<'a>(view: &View<'a>) -> &'a str {
    let managed = view.spec().global_topo_server.managed_spec.as_ref();
    managed.and_then(|etcd| etcd.image.as_deref()).unwrap_or(defaults::ETCD_IMAGE)
}

/// True unless the status shows that an upgrade may have failed. Such an upgrade can be reverted.
fn is_ready(old: &View<'_>) -> bool {
    let status = old.cluster.status.as_ref();
    let ready = status.and_then(|status| condition(&status.conditions, READY));
    ready.is_none_or(|ready| ready.status == "True")
}

fn compare(path: &Path<'_>, (was, is): (&str, &str), is_complete: bool, report: &mut Reporter<'_>) {
    let version = |image: &str| Reference::parse(image)?.etcd_version();
    let Some(([old_major, old, release], [major, new, _])) = version(was).zip(version(is)) else { return };
    if major != old_major {
        return;
    }
    let next = old.saturating_add(1);
    let before = format!("{major}.{old}");
    let mut refuse = |problem: String| {
        report.error(path, Reason::Forbidden, is, format!("{} {problem}", quote(is)));
    };
    if new > next {
        refuse(format!(
            "skips a minor version, which etcd does not support; first use an image of {major}.{next}"
        ));
    } else if let Some((_, least)) =
        BEFORE_NEXT.iter().find(|(minor, least)| *minor == old && release < *least && new == next)
    {
        refuse(format!(
            "cannot join members of etcd {before}.{release}; first use an image of {before}.{least} or later"
        ));
    } else if new < old && is_complete {
        refuse(format!("does not start on the data of etcd {before}; keep an image of {before}"));
    } else if new < old {
        report.warn(format!("etcd {major}.{new} starts only if a member has never run {before}"));
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{found, update};
    use crate::knowledge::lookup::Offline;
    use crate::testing::{Edit, cell_etcd, edit, edited, small};

    fn etcd(tag: &str) -> Vec<Edit> {
        let image = format!("quay.io/coreos/etcd:{tag}");
        vec![edit("/spec/globalTopoServer", "/managedSpec", json!({"image": image}))]
    }

    #[test]
    fn etcd_changes_to_the_next_minor_version_only() {
        let refused: &[&str] = &["Forbidden spec.globalTopoServer.managedSpec.image"];
        let of_cell = |tag: &str| vec![cell_etcd(&json!({"image": format!("quay.io/coreos/etcd:{tag}")}))];
        let of_cell_refused: &[&str] =
            &["Forbidden spec.cells.templates[0].spec.topoServer.managedSpec.image"];
        let external = || vec![edit("/spec/globalTopoServer", "/external", json!({"address": "e:1"}))];
        update(
            "U15",
            &[
                (etcd("v3.5.17"), etcd("v3.5.9"), &[]),
                (etcd("v3.5.26"), etcd("v3.6.0"), &[]),
                (etcd("v3.5.17"), etcd("v3.6.0"), refused),
                (etcd("v3.6.6"), etcd("v3.7.0"), refused),
                (etcd("v3.6.11"), etcd("v3.7.0"), &[]),
                (etcd("v3.4.30"), etcd("v3.6.0"), refused),
                (etcd("v3.6.0"), etcd("v3.5.17"), refused),
                (etcd("v3.6.0"), etcd("latest"), &[]),
                (of_cell("v3.5.26"), of_cell("v3.6.0"), &[]),
                (of_cell("v3.6.0"), of_cell("v3.5.17"), of_cell_refused),
                (of_cell("v3.4.30"), vec![cell_etcd(&json!({}))], of_cell_refused),
                (vec![cell_etcd(&json!({}))], etcd("v3.5.17"), refused),
                // The default image is 3.6.
                (vec![], etcd("v3.5.17"), refused),
                (etcd("v3.6.0"), [etcd("v3.5.17"), external()].concat(), &[]),
            ],
        );
    }

    #[test]
    fn a_failed_upgrade_can_be_reverted() {
        let reverted = |ready: &str| {
            let condition = json!({
                "type": "Ready", "status": ready, "reason": "Any", "message": "",
                "lastTransitionTime": "2026-11-30T02:00:00Z",
            });
            let status = edit("", "/status", json!({"conditions": [condition]}));
            let old = edited(small(), &[etcd("v3.6.0"), vec![status]].concat());
            found("U15", &edited(old.clone(), &etcd("v3.5.17")), Some(&old), &Offline)
        };
        assert_eq!(reverted("True"), ["Forbidden spec.globalTopoServer.managedSpec.image"]);
        assert_eq!(reverted("False"), ["etcd 3.5 starts only if a member has never run 3.6"]);
    }
}
