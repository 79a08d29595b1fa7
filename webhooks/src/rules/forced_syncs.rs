//! Warns about the options with which Argo CD deletes a cluster in each sync.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use crate::engine::findings::Reporter;
use crate::engine::rule::{ClusterContext, rule};

const SYNC_OPTIONS: &str = "argocd.argoproj.io/sync-options";

rule!(
    /// With the sync options `Force=true` and `Replace=true`, Argo CD deletes a cluster in each sync, and creates it anew.
    W50 = cluster: deleted_by_each_sync
);

fn deleted_by_each_sync(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    if let Some(message) = danger(&cx.new.cluster.metadata) {
        report.warn(message);
    }
}

/// The text of the warning, if the annotations of a cluster have both options.
pub(crate) fn danger(metadata: &ObjectMeta) -> Option<&'static str> {
    let options = metadata.annotations.as_ref()?.get(SYNC_OPTIONS)?;
    let has = |option: &str| options.split(',').any(|given| given.trim() == option);
    (has("Force=true") && has("Replace=true")).then_some(
        "argocd.argoproj.io/sync-options: with Force and Replace, each sync deletes this cluster; remove both options",
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::SYNC_OPTIONS;
    use crate::engine::testing::found;
    use crate::knowledge::lookup::Offline;
    use crate::testing::{edit, edited, small};

    #[test]
    fn only_both_options_together_cause_a_warning() {
        for (options, warnings) in [
            ("Force=true,Replace=true", 1),
            ("Replace=true, Prune=false, Force=true", 1),
            ("Force=true", 0),
            ("Force=false,Replace=true", 0),
            ("", 0),
        ] {
            let cluster =
                edited(small(), &[edit("/metadata", "/annotations", json!({SYNC_OPTIONS: options}))]);
            assert_eq!(found("W50", &cluster, None, &Offline).len(), warnings, "{options}");
        }
    }
}
