//! Checks address ranges, such as `10.0.0.0/8`.

use multigres_crds::range::Range;

use super::refuse;
use crate::document::path::Path;
use crate::engine::findings::Reporter;

/// Parses a range. Reports an error if it is invalid.
pub(super) fn range(path: &Path<'_>, text: &str, report: &mut Reporter<'_>) -> Option<Range> {
    match Range::parse(text) {
        Ok(range) => Some(range),
        Err(problem) => {
            refuse(path, text, problem, report);
            None
        }
    }
}

/// Checks the ranges of a load balancer, which may be surrounded by spaces.
pub(super) fn check(path: &Path<'_>, ranges: &[String], report: &mut Reporter<'_>) {
    for (index, text) in ranges.iter().enumerate() {
        range(&path.item(index, text), text.trim(), report);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::engine::testing::create;
    use crate::testing::edit;

    #[test]
    fn load_balancer_source_ranges_are_checked() {
        let path = "spec.cells.templates[0].spec.multiGateway.service.loadBalancerSourceRanges";
        let ranges = |ranges: Value| {
            let service = json!({"service": {"loadBalancerSourceRanges": ranges}});
            vec![edit("/spec/cells/templates/0", "/spec", json!({"multiGateway": service}))]
        };
        let wrong = |index: usize| format!("Invalid {path}[{index}]");
        create(
            "C23",
            &[
                (ranges(json!(["10.0.0.0/8", " 2001:db8::/32 "])), &[]),
                (ranges(json!(["10.0.0.0/8", "10.0.0.1", "::/129"])), &[&wrong(1), &wrong(2)]),
                (ranges(json!(["010.0.0.0/8", "10.0.0.0/8", " 10.1.2.3/8"])), &[&wrong(0)]),
            ],
        );
    }
}
