//! Rules for TLS between the components.

use multigres_crds::migration;
use multigres_crds::resolve::{internal_tls, topology_is_managed, unmanaged_peer};
use multigres_crds::v1alpha1::{MultigresCluster, TlsStage};

use crate::document::path::Path;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::View;
use crate::report::Reason;
use crate::rules::corrections::may_correct_cluster;

const PATH: Path<'_> = Path::new("spec.tls.internal");

rule!(
    /// TLS between the components cannot be turned off once they have it. While they get it, the operator must manage them all,
    /// since a component speaks either TLS or plain text.
    U14 = cluster: internal_tls_stays
);

/// None if all components demand TLS.
fn stage(stored: &MultigresCluster) -> Option<TlsStage> {
    let is_written = stored.spec.tls.is_some_and(|tls| tls.internal == Some(true));
    if internal_tls(stored).is_none() || (migration::is_unmigrated(stored) && !is_written) {
        return Some(TlsStage::Off);
    }
    stored.status.as_ref()?.internal_tls
}

fn internal_tls_stays(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let Some(old) = cx.old.as_ref().filter(|old| old.knows(&PATH)) else { return };
    let [is_on, was_on] = [&cx.new, old].map(|view| internal_tls(view.cluster).is_some());
    let stage = stage(old.cluster);
    if is_on {
        let is_new = !was_on || unmanaged_peer(old.cluster).is_none();
        if let Some(kind) = unmanaged_peer(cx.new.cluster).filter(|_| stage.is_some() && is_new) {
            let message = format!(
                "the components do not all have TLS yet, and the operator cannot give it to children that it does not manage; let \
                 it manage spec.{} until status.internalTls is gone, or set this field to false",
                kind.section()
            );
            report.error(&PATH, Reason::Forbidden, is_on, message);
        }
        return;
    }
    if stage.is_some_and(|stage| stage <= TlsStage::Etcd) {
        return;
    }
    let (cause, remedy) = if !may_correct_cluster(cx) {
        (
            "components without TLS would not reach the others",
            "restore the databases into a new cluster (restoreFrom)",
        )
    } else if topology_is_managed(old.spec()) || old.cell_etcds().next().is_some() {
        (
            "the members of etcd have stored their addresses",
            "delete the cluster and its PVCs, which have no data, and create it again",
        )
    } else {
        return;
    };
    report.error(
        &PATH,
        Reason::Invalid,
        is_on,
        format!("cannot be turned off: {cause}; remove the field, or {remedy}"),
    );
}

rule!(
    /// Without TLS between the components, they accept commands without authentication. While they get it, a pause stops failovers.
    W30 = cluster: components_without_tls
);

fn components_without_tls(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let is_off = |view: &View<'_>| internal_tls(view.cluster).is_none();
    // Warn only when the situation is new.
    if is_off(&cx.new) && !cx.old.as_ref().is_some_and(is_off) {
        report.warn(
            "tls.internal is false: any pod that reaches a pooler can run SQL as postgres; remove the field",
        );
    }
    let is_paused = |view: &View<'_>| view.spec().paused == Some(true);
    let has_no_orchestrator = |old: &View<'_>| stage(old.cluster) == Some(TlsStage::Instances);
    if is_paused(&cx.new) && cx.old.as_ref().is_some_and(|old| !is_paused(old) && has_no_orchestrator(old)) {
        report.warn(
            "paused: no failover until you resume, because no orchestrator runs while the instances get TLS",
        );
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, edit};

    fn tls(internal: impl Into<Value>) -> Edit {
        edit("/spec", "/tls", json!({"internal": internal.into()}))
    }

    #[test]
    fn tls_can_be_turned_on_but_not_off() {
        let at = |stage: &str| edit("", "/status", json!({"format": 10, "internalTls": stage}));
        let unmanaged = || edit("/spec", "/orchestrator", json!({"managed": false}));
        let (stays, needs_all): (&[&str], &[&str]) =
            (&["Invalid spec.tls.internal"], &["Forbidden spec.tls.internal"]);
        update(
            "U14",
            &[
                (vec![], vec![tls(true)], &[]),
                (vec![tls(true)], vec![tls(Value::Null)], &[]),
                (vec![tls(false)], vec![tls(Value::Null)], &[]),
                (vec![], vec![tls(false)], stays),
                (vec![at("Off")], vec![tls(false)], &[]),
                (vec![at("Etcd")], vec![tls(false)], &[]),
                (vec![at("Instances")], vec![tls(false)], stays),
                (vec![], vec![unmanaged()], &[]),
                (vec![at("Instances")], vec![unmanaged()], needs_all),
                (vec![tls(false), unmanaged()], vec![tls(true)], needs_all),
            ],
        );
    }

    #[test]
    fn components_without_tls_cause_a_warning() {
        let warned = &[
            "tls.internal is false: any pod that reaches a pooler can run SQL as postgres; remove the field",
        ];
        create("W30", &[(vec![], &[]), (vec![tls(true)], &[]), (vec![tls(false)], warned)]);
        let pause = || vec![edit("/spec", "/paused", json!(true))];
        let gets_tls = edit("", "/status", json!({"format": 10, "internalTls": "Instances"}));
        let no_failover = &[
            "paused: no failover until you resume, because no orchestrator runs while the instances get TLS",
        ];
        update(
            "W30",
            &[
                (vec![tls(false)], pause(), &[]),
                (vec![], pause(), &[]),
                (vec![gets_tls], pause(), no_failover),
            ],
        );
    }
}
