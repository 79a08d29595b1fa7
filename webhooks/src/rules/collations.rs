//! Warns about images whose system may sort text differently.

use crate::document::path::FieldPath;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext, rule};
use crate::rules::images::PostgresImage;
use crate::rules::postgres_version::{each_changed_image, each_changed_image_of_shard};

rule!(
    /// Another release of Debian may sort text differently. An instance with it starts only if the indexes may be rebuilt.
    W38 = cluster: other_release, child: other_release_of_shard
);

fn other_release(cx: &ClusterContext<'_>, report: &mut Reporter<'_>) {
    each_changed_image(cx, report, compare);
}

fn other_release_of_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>) {
    each_changed_image_of_shard(cx, report, compare);
}

#[expect(clippy::needless_pass_by_value, reason = "the signature of the callback")]
fn compare(path: FieldPath, was: PostgresImage<'_>, is: PostgresImage<'_>, report: &mut Reporter<'_>) {
    let (old, new) = (was.release(), is.release());
    if old != new {
        let [old, new] = [old, new].map(|release| release.unwrap_or("unknown"));
        let message = format!(
            "Debian {old} → {new} may sort text differently; the rollout then needs acceptCollationChange: true"
        );
        report.warn_of(&path, message);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::engine::testing::update;
    use crate::testing::edit;

    #[test]
    fn another_release_of_debian_causes_a_warning() {
        let tag = |tag: &str| {
            vec![edit("/spec/databases", "/images", json!({"postgres": format!("postgres:{tag}")}))]
        };
        let warning = "Debian bookworm → trixie may sort text differently; the rollout then needs acceptCollationChange: true";
        update(
            "W38",
            &[
                (tag("17.6-bookworm"), tag("17.6-trixie"), &[warning]),
                (tag("17.5"), tag("17.6"), &[warning]),
                (tag("17.5"), tag("17.6-bookworm"), &[]),
                (tag("17"), tag("17.6"), &[&warning.replace("bookworm", "unknown")]),
            ],
        );
    }
}
