//! Deletion protection: a protected cluster cannot be deleted.

use serde::Deserialize;

use crate::document::object::Object;
use crate::engine::rule::Guard;
use crate::report::{Cause, Reason};
use crate::verdict::Denial;

/// Rule U12: a protected cluster cannot be deleted.
pub(crate) const U12: Guard = Guard::new(
    "U12",
    "A cluster cannot be deleted while `deletionProtection` is true. Neither can [its namespace and its volumes](deletion.md#deletion-protection).",
);

/// Decides if a cluster may be deleted.
///
/// # Errors
/// The denial, which names the field to change first.
pub fn protect(old: &Object<'_>) -> Result<(), Denial> {
    if !is_protected(old) {
        return Ok(());
    }
    let field = "spec.deletionProtection".to_owned();
    let message =
        format!("MultigresCluster {:?} is protected from deletion: set {field} to false first", old.name());
    let cause_message = "is true; set it to false before you delete the cluster".to_owned();
    let causes = vec![Cause::new(Reason::Forbidden, field, cause_message)];
    Err(Denial::Forbidden { message, causes })
}

fn is_protected(cluster: &Object<'_>) -> bool {
    #[derive(Default, Deserialize)]
    #[serde(rename_all = "camelCase", default)]
    struct ProtectedSpec {
        deletion_protection: Option<bool>,
    }
    let spec: ProtectedSpec = cluster.spec.and_then(|spec| spec.read().ok()).unwrap_or_default();
    spec.deletion_protection == Some(true)
}
