//! Paths of earlier releases. The root of the crate exports the public modules here.

#![allow(missing_docs, reason = "the notes say what to use")]

/// The field `since` of rules and guards.
pub(crate) const SINCE: &str = "0.1.0";

#[deprecated(note = "use `rules::child_protection`")]
pub mod children {
    pub use crate::rules::child_protection::{claims, protect};

    pub mod edits {
        pub use crate::rules::child_protection::edits::{FieldStep as Step, Steps, changed_fields};
    }
}

#[deprecated(note = "use `wire::configuration` and `wire::endpoints`")]
pub mod configuration {
    pub use crate::wire::configuration::{
        Client, NAME, OPT_OUT, OPT_OUT_LABEL, Settings, mutating, validating,
    };
    pub use crate::wire::endpoints::TIMEOUT_SECONDS;
}

#[deprecated(note = "use `wire::conversion`")]
pub mod conversion {
    pub use crate::wire::conversion::{NotAConversionReview as NotAReview, refuse};
}

#[deprecated(note = "use `admit::exemption`")]
pub mod exemption {
    pub use crate::admit::exemption::*;
}

#[deprecated(note = "use `knowledge::footprint`")]
pub mod footprint {
    pub use crate::knowledge::footprint::{
        Conflict, Footprint, Neighbor as Neighbour, Neighbors as Neighbours, ObjectNames as Objects,
        UsedTopology as Topology,
    };
}

#[deprecated(note = "use `knowledge::impact`")]
pub mod impact {
    pub use crate::knowledge::impact::Impact;
}

#[deprecated(note = "use `fast::json`")]
pub mod json {
    pub use crate::fast::json::{Json, Parsed, Reader, of};
}

#[deprecated(note = "use `knowledge::lookup`")]
pub mod lookup {
    pub use crate::knowledge::lookup::{Claim, Existing, Known, Lookup, Offline, StorageClass};
}

#[deprecated(note = "use `wire::metrics`")]
pub mod metrics {
    pub use crate::wire::metrics::{Metrics, ReviewAnswer as Observation};
}

#[deprecated(note = "use `document::object`")]
pub mod object {
    pub use crate::document::object::{Metadata, Object};
}

#[deprecated(note = "use `document::path`")]
pub mod path {
    pub use crate::document::path::{FieldPath, Path, PathSet, in_document_order};
}

#[deprecated(note = "use `wire::response`")]
pub mod response {
    pub use crate::wire::response::Review;
}

#[deprecated(note = "use `wire::review`")]
pub mod review {
    pub use crate::wire::review::*;
}

#[deprecated(note = "use `wire::router` and `wire::endpoints`")]
pub mod router {
    pub use crate::wire::endpoints::{CONVERT_PATH, MUTATE_PATH, VALIDATE_PATH};
    pub use crate::wire::router::{AppState, DECISION_TIMEOUT, MAX_BODY_BYTES, router};
}

#[deprecated(note = "use `document::schema`")]
pub mod schema {
    pub use crate::document::schema::{
        Schema, Strictness, UNKNOWN_FIELD, Violation, ViolationOrigin as Origin,
    };
}

#[deprecated(note = "use `judge`, `rules` and `engine`")]
pub mod validate {
    pub use crate::engine::child::{ChildObject as Child, ChildSpec, ChildView};
    pub use crate::engine::findings::{Findings, Reporter};
    pub use crate::engine::rule::{ChildContext, ClusterContext, Guard, Rule};
    pub use crate::engine::view::{Database, View};
    pub use crate::judge::{
        Context, cluster, object as child, reaches_validation, reaches_validation as child_reaches_validation,
    };
    pub use crate::rules::{GUARDS, RULES, WARNINGS};
}

pub(crate) mod in_document {
    #[deprecated(note = "use `SchemaViolations`, `check_schema` and `valid_spec`")]
    pub use crate::document::{SchemaViolations as Shape, check_schema as shape, valid_spec as sound_spec};
}

pub(crate) mod in_verdict {
    #[deprecated(note = "use `Decision`")]
    pub use crate::verdict::Decision as Outcome;
}
