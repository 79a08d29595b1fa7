//! Creates all [lazy](crate::lazy) values before the first request.
//!
//! Compiling the schemas can take longer on a busy machine than an API server waits for a response.

use multigres_crds::kind::Kind;

use crate::document::schema::{Schema, Strictness};
use crate::knowledge::footprint;
use crate::rules;

/// Creates everything that a request needs. The server calls this before it reports ready.
pub fn warm() {
    for kind in Kind::ALL {
        if let Some(schema) = Schema::of(kind) {
            schema.warm(Strictness::Server);
        }
    }
    rules::warm();
    footprint::warm();
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;
    use std::sync::atomic::Ordering;

    use super::*;
    use crate::lazy::MADE;

    /// Finds lazy values that do not use `Lazy`, and so may not be counted.
    fn others(directory: &Path, found: &mut Vec<String>) {
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                others(&path, found);
            } else if !path.ends_with("warm.rs") && !path.ends_with("lazy.rs") {
                let text = fs::read_to_string(&path).unwrap();
                let is_lazy = |line: &&str| line.contains("LazyLock") || line.contains("OnceLock");
                found.extend(text.lines().filter(is_lazy).map(|line| format!("{}: {line}", path.display())));
            }
        }
    }

    /// Files with lazy values that requests do not create.
    const EXCEPT: [&str; 5] = [
        // It calls `count` itself.
        "webhooks/src/document/schema.rs",
        // `warm` creates the default backup.
        "crds/src/resolve/backups.rs",
        // The commands do not handle requests.
        "src/cli/",
        // It lasts for one operation of a controller.
        "src/components/etcd.rs",
        // Only used by a test.
        "src/components/postgres/backups.rs",
    ];

    #[test]
    fn every_lazy_value_uses_the_counted_type() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
        let mut found = Vec::new();
        for sources in ["webhooks/src", "crds/src", "src"] {
            others(&root.join(sources), &mut found);
        }
        let is_known = |line: &String| EXCEPT.iter().any(|except| line.contains(except));
        let (known, others): (Vec<_>, Vec<_>) = found.into_iter().partition(is_known);
        assert!(!known.is_empty() && others.is_empty(), "{others:#?}");
    }

    /// No review, valid or not, creates a lazy value.
    #[test]
    fn no_review_initializes_a_lazy_value() {
        use std::sync::Arc;

        use multigres_crds::kind::ChildKind::MultiCell;
        use serde_json::json;

        use crate::admit::{Admission, Phase, handle};
        use crate::testing::reviews::{Clusters, OPERATOR, children, cluster, edited, request, review};

        warm();
        let made = MADE.load(Ordering::Relaxed);
        let stored = serde_json::to_value(cluster()).unwrap();
        let broken = edited(&stored, "/spec/imagePullPolicy", json!("Sometimes"));
        let cell = &children(MultiCell, &cluster())[0];
        let lookup = Arc::new(Clusters::with(cluster()));
        let admission = Admission { lookup, impact: None, operator_user: OPERATOR.to_owned() };
        for (kind, old, new) in [
            (Kind::Cluster, None, &stored),
            (Kind::Cluster, None, &broken),
            (Kind::Cluster, Some(&stored), &broken),
            (Kind::Child(MultiCell), None, cell),
        ] {
            for phase in [Phase::Mutate, Phase::Validate] {
                handle(phase, &review(&request(kind, old, Some(new))), &admission).unwrap();
            }
        }
        assert_eq!(MADE.load(Ordering::Relaxed), made);
    }
}
