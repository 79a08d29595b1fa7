//! Admission as one pure function, from the body of a review to the response.

mod backup;
mod child;
mod cluster;
pub mod exemption;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use multigres_crds::kind::{HasKind, Kind};
use serde::de::DeserializeOwned;

use crate::admit::exemption::is_exempt;
use crate::defaulting::Defaults;
use crate::document::Document;
use crate::document::schema::Strictness;
use crate::json::Json;
use crate::judge;
use crate::knowledge::impact::Impact;
use crate::knowledge::lookup::Lookup;
use crate::report::{Cause, Reason};
use crate::verdict::{Decision, Denial, RuleGroup, Verdict};
use crate::wire::response::Review;
use crate::wire::review::{self, Malformed, Operation, Request, Subject, Undecodable};

/// Maximum number of keys and values in an object. A manifest of the size that etcd stores by default has fewer.
const MAX_TOKENS: usize = 200_000;

/// The webhook that a review was sent to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Adds defaults, before the API server checks the object.
    Mutate,
    /// Checks the object, after the API server has checked it.
    Validate,
}

impl Phase {
    /// Name for metrics and logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Mutate => "mutate",
            Self::Validate => "validate",
        }
    }
}

/// The state that admission uses in addition to the review.
#[derive(Clone)]
pub struct Admission {
    /// Access to other objects.
    pub lookup: Arc<dyn Lookup>,
    /// Computes the consequences of a change, if possible.
    pub impact: Option<Arc<dyn Impact>>,
    /// User name of the operator.
    pub operator_user: String,
}

impl Admission {
    /// The context for the rules.
    fn rules(&self) -> judge::Context<'_> {
        judge::Context { lookup: &*self.lookup, impact: self.impact.as_deref() }
    }
}

/// A response, with the facts about the request for metrics.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The review with its response.
    pub review: Review,
    /// Kind of the object. None if the request was not understood.
    pub kind: Option<Kind>,
    /// The operation. None if the request was not understood.
    pub operation: Option<Operation>,
    /// The rules that denied the request.
    pub denied_by: BTreeSet<&'static str>,
}

/// The body is not a review, so it cannot be answered. Contains the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotAReview(pub String);

/// Answers a review.
///
/// # Errors
/// If the body is not a review.
pub fn handle(phase: Phase, body: &[u8], admission: &Admission) -> Result<Answer, NotAReview> {
    // Each of these bytes may begin a value, and so a token. Both objects together have far fewer.
    let values = || body.iter().filter(|byte| matches!(byte, b',' | b'[' | b'{')).count();
    if body.len() > 3 * MAX_TOKENS && values() > 3 * MAX_TOKENS {
        return refuse_unread(body, invalid(too_large()));
    }
    review::decode(body, |request| match request {
        Ok(request) => Ok(answer_request(phase, &request, admission)),
        Err(Undecodable::NotAReview(why)) => Err(NotAReview(why)),
        Err(Undecodable::Malformed(malformed)) => {
            let Malformed { uid, subject, cause } = *malformed;
            Ok(refusal(uid, subject, invalid(cause)))
        }
    })
}

/// Answers a review whose decision took too long.
///
/// # Errors
/// If the body is not a review.
pub fn timed_out(body: &[u8]) -> Result<Answer, NotAReview> {
    refuse_unread(body, Verdict::deny(RuleGroup::Review, Denial::Timeout))
}

/// Refuses a review without decoding its objects, which needs no memory.
fn refuse_unread(body: &[u8], verdict: Verdict) -> Result<Answer, NotAReview> {
    let (uid, subject) =
        review::identify(body).ok_or_else(|| NotAReview("the review has no uid".to_owned()))?;
    Ok(refusal(uid, subject, verdict))
}

fn refusal(uid: String, subject: Subject, verdict: Verdict) -> Answer {
    let denied_by = verdict.denied_by();
    Answer { review: Review::new(uid, subject, verdict), kind: None, operation: None, denied_by }
}

/// Answers a request, and logs the verdict.
fn answer_request(phase: Phase, request: &Request<'_>, admission: &Admission) -> Answer {
    let subject = request.subject();
    // Only at the debug level, because writing a span takes as long as deciding about a small object.
    let span = tracing::debug_span!(
        "admission",
        phase = phase.as_str(),
        uid = request.uid,
        kind = subject.kind,
        namespace = request.namespace,
        object = subject.name,
        operation = request.operation.as_str(),
        user = request.user_info.username,
        dry_run = request.dry_run.unwrap_or(false),
    );
    let started = (!span.is_disabled()).then(Instant::now);
    let (verdict, denied_by) = span.in_scope(|| {
        let verdict = decide(phase, request, admission);
        let denied_by = verdict.denied_by();
        tracing::debug!(
            allowed = verdict.allowed(),
            decided_by = verdict.decided_by.as_str(),
            rules = denied_by.iter().copied().collect::<Vec<_>>().join(","),
            milliseconds = started.map(|started| started.elapsed().as_secs_f64() * 1000.0),
            "decided"
        );
        (verdict, denied_by)
    });
    let respond = if request.operation == Operation::Update { Review::of_update } else { Review::new };
    let review = respond(request.uid.to_string(), subject, verdict);
    Answer { review, kind: request.target(), operation: Some(request.operation), denied_by }
}

/// Selects the steps for a request, by webhook, kind and operation.
fn decide(phase: Phase, request: &Request<'_>, admission: &Admission) -> Verdict {
    let Some(kind) = request.target() else { return not_handled(request) };
    if let Some(cause) = missing_object(request) {
        return invalid(cause);
    }
    if request.operation == Operation::Update && request.old_parts().is_terminating() {
        return Verdict::allow(RuleGroup::Termination);
    }
    if is_exempt(kind, request.user_info.username, &admission.operator_user) {
        return Verdict::allow(RuleGroup::Exemption);
    }
    if is_too_large(request) {
        return invalid(too_large());
    }
    match (phase, kind, request.operation) {
        (_, _, Operation::Connect) => not_handled(request),
        (Phase::Mutate, _, Operation::Delete) => Verdict::allow(RuleGroup::Defaulting),
        (Phase::Mutate, Kind::Child(kind), _) => child::mutate(kind, request, admission),
        (Phase::Validate, Kind::Child(kind), _) => child::validate(kind, request, admission),
        (Phase::Mutate, Kind::Backup, _) => backup::mutate(request, admission),
        (Phase::Validate, Kind::Backup, _) => backup::validate(request, admission),
        (Phase::Validate, Kind::Cluster, Operation::Delete) => cluster::delete(&request.old_parts()),
        (_, Kind::Cluster, Operation::Update) if request.keeps_spec() => {
            cluster::metadata(phase, &request.parts())
        }
        (Phase::Mutate, Kind::Cluster, _) => {
            cluster::migrated(request, |request| cluster::mutate(request, admission))
        }
        (Phase::Validate, Kind::Cluster, _) => {
            cluster::migrated(request, |request| cluster::validate(request, admission))
        }
    }
}

/// The error for a missing object, if this operation requires one.
fn missing_object(request: &Request<'_>) -> Option<Cause> {
    let is_missing = |json: Option<Json<'_>>| !json.is_some_and(Json::is_map);
    let (object, old_object) = (is_missing(request.object), is_missing(request.old_object));
    let field = match request.operation {
        Operation::Create | Operation::Update if object => "request.object",
        Operation::Update | Operation::Delete if old_object => "request.oldObject",
        _ => return None,
    };
    let message = format!("must be an object for {}", request.operation.as_str());
    Some(Cause::new(Reason::Required, field, message))
}

/// True if the review of an object would need too much memory.
fn is_too_large(request: &Request<'_>) -> bool {
    let mut objects = request.object.into_iter().chain(request.old_object);
    request.operation != Operation::Delete && objects.any(|object| object.tokens().len() > MAX_TOKENS)
}

fn too_large() -> Cause {
    Cause::new(Reason::TooMany, "", format!("has more than {MAX_TOKENS} keys and values; split the cluster"))
}

fn not_handled(request: &Request<'_>) -> Verdict {
    let (operation, group, resource) =
        (request.operation.as_str(), request.resource.group, request.resource.resource);
    let message = format!("this webhook does not handle {operation} of {resource} in group {group:?}");
    Verdict::deny(RuleGroup::Review, Denial::BadRequest(message))
}

fn invalid(cause: Cause) -> Verdict {
    Verdict::deny(RuleGroup::Review, Denial::Invalid(vec![cause]))
}

fn defaulted(defaults: Defaults) -> Verdict {
    Verdict {
        outcome: Decision::Allowed(defaults.patch),
        defaulted: defaults.fields,
        ..Verdict::allow(RuleGroup::Defaulting)
    }
}

/// The object of a request and the one that it replaces, as far as they can be decoded.
type Documents<'a, T> = (Document<'a, T>, Option<Document<'a, T>>);

fn documents<'a, T>(request: &Request<'a>) -> Result<Documents<'a, T>, Cause>
where
    T: HasKind + DeserializeOwned,
{
    let decode = |json: Json<'a>| Document::decode(json, Strictness::Server);
    let new = decode(request.object.unwrap_or(Json::NULL))?;
    Ok((new, request.old_object.and_then(|old| decode(old).ok())))
}

/// Decodes the objects of a validating review. The API server has already checked a new object against the schema.
/// For an update, it accepts old violations, so the schema is checked here.
fn checked_documents<'a, T>(request: &Request<'a>) -> Result<Documents<'a, T>, Cause>
where
    T: HasKind + DeserializeOwned,
{
    let created = request.object.filter(|_| request.operation == Operation::Create);
    match created.and_then(Document::accepted) {
        Some(new) => Ok((new, None)),
        None => documents(request),
    }
}
