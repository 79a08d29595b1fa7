//! Cases of warnings.

mod created;
mod updates;

pub use self::created::CREATED;
pub use self::updates::CHANGED;
use super::*;

/// A rule, an edit that causes a warning, a part of its text, and an edit that does not cause it.
pub type Warned = (&'static str, fn(&mut Value), &'static str, fn(&mut Value));

fn nothing(_: &mut Value) {}

/// The images of the first database.
fn images(cluster: &mut Value) -> &mut Value {
    &mut database(cluster, 0)["spec"]["images"]
}

/// Adds a third instance that can become primary to each database.
fn more_instances(cluster: &mut Value) {
    pool(cluster, 0)["replicas"] = json!(3);
}

fn backed_up(cluster: &mut Value) {
    let volume = volume(cluster).clone();
    cluster["spec"]["backup"] = json!({"filesystem": {"volumeClaimTemplate": volume}});
}

fn full_backups(cron: &str) -> Value {
    json!({"schedules": [{"name": "regular", "type": "full", "cron": cron}]})
}

fn stored_at(cluster: &mut Value, endpoint: &str) {
    cluster["spec"]["backup"] = json!({"s3": {"bucket": "backups", "region": "r", "endpoint": endpoint}});
}

fn renamed(cluster: &mut Value) {
    database(cluster, 0)["name"] = json!("fresh");
}

/// Sets the priority class of the admin server.
fn prioritized(cluster: &mut Value, class: &str) {
    cluster["spec"]["admin"] = json!({"spec": {"placement": {"priorityClassName": class}}});
}

fn preloads(cluster: &mut Value) {
    cluster["spec"]["databases"]["postgresql"] =
        json!({"parameters": {"shared_preload_libraries": "pg_stat_statements"}});
}

fn restored(cluster: &mut Value) {
    database(cluster, 1)["spec"]["restoreFrom"] = json!({"cluster": "preloading"});
}

/// Creates the valid cluster, and the source of a restore.
pub async fn create_clusters(namespace: &Namespace<'_>) {
    for cluster in [edited(sound_as("preloading"), preloads), sound()] {
        namespace.clusters().create(&cluster).await.allowed();
    }
    let end = "2026-01-02T03:04:05Z";
    let backup = json!({"count": 1, "full": [end], "earliestRecoverable": end});
    let status = json!({"status": {"databases": {"full": {"backup": backup}}}});
    namespace.clusters().merge_subresource("status", "preloading", status).await.allowed();
    backups::write_status_with_backups(namespace).await;
}
