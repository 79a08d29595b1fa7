//! The rule for the pod that serves a backup volume.

use multigres_crds::resolve::{
    configured_backup_location, has_backup_server, is_single, pgctld_image, pooler_image, postgres_image,
};
use multigres_crds::v1alpha1::{AccessMode, Backup};

use crate::document::path::FieldPath;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};
use crate::report::{Reason, quote};

rule!(
    /// A server for backups needs the same version of pgBackRest in all pools. A volume that only one node can mount keeps its server.
    B11 = cluster: can_serve
);

fn can_serve(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    let cluster = cx.new.spec();
    cx.new.each_database(|path, database| {
        let (name, spec) = (&database.template.name, &database.template.spec);
        let field = || match configured_backup_location(cluster, spec) {
            None => FieldPath::parse("spec.databases.backupServer"),
            Some(_) if spec.backup.as_ref().is_some_and(Backup::has_location) => {
                FieldPath::from(&path.field("spec.backup.filesystem.server"))
            }
            Some(_) => FieldPath::parse("spec.backup.filesystem.server"),
        };
        if !has_backup_server(cluster, spec) {
            let old = cx.old.as_ref().filter(|old| old.may_have_data(name));
            let was_served =
                old.is_some_and(|old| old.spec().database(name).is_some_and(|it| has_backup_server(old.spec(), &it.spec)));
            let is_unshared =
                cx.new.backup_volume(spec).is_some_and(|it| !it.access_modes.contains(&AccessMode::ReadWriteMany));
            if was_served && is_unshared && !is_single(spec) && database.groups.iter().any(|group| group.instances() > 1) {
                let message = "the instances may run on several nodes, and only one can mount the volume; set this field to true";
                report.error(field(), Reason::Forbidden, false, message);
            }
            return;
        }
        let images = |pool| {
            (pgctld_image(cluster, spec, pool).unwrap_or(postgres_image(cluster, spec, pool)), pooler_image(cluster, spec, pool))
        };
        if database.groups.iter().any(|group| group.pools.iter().any(|pool| images(pool) != images(&group.pools[0]))) {
            report.warn(format!(
                "the pools of {} differ in their images: only those with the pgBackRest of the first reach the backups",
                quote(name)
            ));
        }
    });
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::{create, update};
    use crate::testing::edit;

    #[test]
    fn a_server_stays_with_an_unshared_volume() {
        let at = |server: bool| {
            let claim =
                json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
            let backup = json!({"filesystem": {"server": server, "volumeClaimTemplate": claim}});
            vec![edit("/spec", "/backup", backup)]
        };
        let error: &[&str] = &["Forbidden spec.backup.filesystem.server"];
        create("B11", &[(at(true), &[]), (at(false), &[])]);
        update("B11", &[(at(false), at(true), &[]), (at(true), at(false), error)]);
    }

    #[test]
    fn backups_move_to_a_server_or_to_another_class() {
        let stored = || vec![edit("/spec", "/databases/backupServer", json!(false))];
        let volume = |name: Option<&str>| {
            let claim = json!({"storageClassName": "other", "resources": {"requests": {"storage": "1Gi"}}});
            vec![edit(
                "/spec",
                "/backup",
                json!({"filesystem": {"name": name, "volumeClaimTemplate": claim}}),
            )]
        };
        let class: &[&str] = &["Forbidden spec.backup.filesystem.volumeClaimTemplate.storageClassName"];
        let server = vec![edit("/spec", "/databases/backupServer", json!(true))];
        update(
            "U06",
            &[(stored(), server, &[]), (stored(), volume(Some("new")), &[]), (stored(), volume(None), class)],
        );
    }
}
