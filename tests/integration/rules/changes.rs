//! Cases of windows, and of versions of Multigres.

use super::*;

fn window(cluster: &mut Value, duration: &str) {
    cluster["spec"]["changes"] = json!({"windows": [{"cron": "0 2 * * 0", "duration": duration}]});
}

fn admin(cluster: &mut Value, tag: &str) {
    cluster["spec"]["admin"] = json!({"spec": {"image": format!("ghcr.io/multigres/multigres:{tag}")}});
}

pub const CASES: &[Case] = &[
    ("C37", |c| admin(c, "v0.1.1"), &[]),
    (
        "C37",
        |c| admin(c, "v0.2.0"),
        &[("Forbidden", "spec.admin.spec.image", "is another version of Multigres than other components")],
    ),
    ("C38", |c| window(c, "1h30m"), &[]),
    (
        "C38",
        |c| window(c, "4"),
        &[("Invalid", "spec.changes.windows[0].duration", "\"4\" is not a length from 1m to 744h")],
    ),
];
