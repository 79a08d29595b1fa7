//! Warns about the replacement of lost instances.

use multigres_crds::v1alpha1::{DatabaseTemplate, MultigresClusterSpec};

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::engine::view::Database;

rule!(
    /// The replacement of lost instances deletes data volumes.
    W22 = cluster: volumes_that_may_be_deleted
);

fn volumes_that_may_be_deleted(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    // It is the default, so only an update that turns it on is worth a warning.
    let Some((old, new)) = cx.old.as_ref().map(|old| (old.spec(), cx.new.spec())) else { return };
    let is_shared = |spec: &MultigresClusterSpec| {
        spec.databases.as_ref().and_then(|it| it.replace_lost_instances).unwrap_or(true)
    };
    let begins = |database: &Database<'_>| {
        let DatabaseTemplate { name, spec, .. } = database.template;
        let did = old.database(name).map_or(is_shared(old), |it| old.replaces_lost_instances(&it.spec));
        !did && new.replaces_lost_instances(spec)
    };
    if (!is_shared(old) && new.databases.is_some() && is_shared(new)) || cx.new.databases.iter().any(begins) {
        report.warn("replaceLostInstances: the volume of an instance that cannot follow the primary is deleted and restored from a backup");
        report.warn("replaceLostInstances: data that exists only on that volume is lost; until it is restored, one copy is missing");
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::{Edit, edit};

    #[test]
    fn enabling_replace_lost_instances_causes_a_warning() {
        let allow = |allowed: bool| -> Edit {
            edit("/spec/databases/templates", "/0/spec/replaceLostInstances", json!(allowed))
        };
        let warnings = &[
            "replaceLostInstances: the volume of an instance that cannot follow the primary is deleted and restored from a backup",
            "replaceLostInstances: data that exists only on that volume is lost; until it is restored, one copy is missing",
        ];
        let share = |allowed: bool| edit("/spec/databases", "/replaceLostInstances", json!(allowed));
        assert!(warnings.iter().all(|warning| warning.len() <= 120));
        create(
            "W22",
            &[(vec![], &[]), (vec![allow(false)], &[]), (vec![share(true)], &[]), (vec![allow(true)], &[])],
        );
        update(
            "W22",
            &[
                (vec![], vec![allow(true)], &[]),
                (vec![share(false)], vec![allow(true)], warnings),
                (vec![allow(false)], vec![allow(true)], warnings),
                (vec![allow(true)], vec![edit("/spec", "/deletionProtection", json!(true))], &[]),
                (vec![allow(true)], vec![allow(false)], &[]),
                (vec![], vec![share(true)], &[]),
                (vec![share(false)], vec![share(true)], warnings),
                (vec![share(true)], vec![allow(true)], &[]),
                (vec![share(true), allow(false)], vec![allow(true)], warnings),
                (vec![share(true)], vec![share(false)], &[]),
            ],
        );
    }
}
