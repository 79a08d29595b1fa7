//! Decodes an `AdmissionReview` (`admission.k8s.io/v1`).
//!
//! Only the request is deserialized. Its objects stay JSON, so that rules can report all errors in them, and the uid
//! is never lost.

use std::fmt::Display;

use multigres_crds::kind::Kind;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::document::object::Object;
use crate::json::{Json, Parsed};
use crate::report::{Cause, Reason};

/// The supported `apiVersion` of reviews.
pub const API_VERSION: &str = "admission.k8s.io/v1";
/// `kind` of a review.
pub const KIND: &str = "AdmissionReview";

/// A request.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Request<'a> {
    /// Identifies the request. The response must contain it.
    pub uid: &'a str,
    /// Kind of the objects.
    #[serde(borrow)]
    pub kind: GroupKind<'a>,
    /// The resource that the request is for.
    #[serde(borrow)]
    pub resource: GroupResource<'a>,
    /// `status` or `scale`. Empty for the object itself.
    #[serde(default)]
    pub sub_resource: &'a str,
    /// Name of the object. Empty if it will be generated.
    #[serde(default)]
    pub name: &'a str,
    /// Namespace of the object.
    #[serde(default)]
    pub namespace: &'a str,
    /// The operation.
    pub operation: Operation,
    /// The user who sent the request.
    #[serde(borrow)]
    pub user_info: UserInfo<'a>,
    /// True if nothing will be stored, which does not affect the decision.
    #[serde(default)]
    pub dry_run: Option<bool>,
    /// The new object. None for DELETE.
    #[serde(skip)]
    pub object: Option<Json<'a>>,
    /// The existing object. None for CREATE.
    #[serde(skip)]
    pub old_object: Option<Json<'a>>,
}

/// A kind without its version.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct GroupKind<'a> {
    /// API group.
    #[serde(default)]
    pub group: &'a str,
    /// Name of the kind.
    pub kind: &'a str,
}

/// A resource without its version.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct GroupResource<'a> {
    /// API group.
    #[serde(default)]
    pub group: &'a str,
    /// Plural name.
    pub resource: &'a str,
}

/// The user who sent the request.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct UserInfo<'a> {
    /// Name of the user or service account.
    #[serde(default)]
    pub username: &'a str,
}

/// An operation on an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
#[expect(missing_docs, reason = "the names are Kubernetes' own")]
pub enum Operation {
    Create,
    Update,
    Delete,
    Connect,
}

impl Operation {
    /// Name of the operation in the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Create => "CREATE",
            Self::Update => "UPDATE",
            Self::Delete => "DELETE",
            Self::Connect => "CONNECT",
        }
    }
}

impl<'a> Request<'a> {
    /// Adds the objects, which are not deserialized.
    pub(crate) fn with_objects(self, json: Json<'a>) -> Self {
        let object = |name| json.field(name).filter(|object| !object.is_null());
        Self { object: object("object"), old_object: object("oldObject"), ..self }
    }

    /// The parts of the new object.
    pub fn parts(&self) -> Object<'a> {
        Object::read(self.object)
    }

    /// The parts of the existing object.
    pub fn old_parts(&self) -> Object<'a> {
        Object::read(self.old_object)
    }

    /// True if an update does not change the spec.
    pub fn keeps_spec(&self) -> bool {
        self.parts().has_spec_of(&self.old_parts())
    }

    /// The kind to which the request refers. It is determined from the resource, because a `scale` has a different
    /// kind.
    pub fn target(&self) -> Option<Kind> {
        Kind::of(self.resource.group, self.resource.resource)
    }

    /// Kind and name of the object.
    pub fn subject(&self) -> Subject {
        let name = match self.name {
            "" if self.object.is_none() => self.old_parts().name(),
            "" => self.parts().name(),
            name => name.to_owned(),
        };
        Subject { kind: self.kind.kind.to_string(), name }
    }
}

/// Kind and name of an object, for messages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subject {
    /// Kind of the object.
    pub kind: String,
    /// Name of the object, or its `generateName`.
    pub name: String,
}

/// Reason why a body cannot be decoded.
#[derive(Debug, PartialEq, Eq)]
pub enum Undecodable {
    /// The body is not a review, so it cannot be answered. Contains the reason.
    NotAReview(String),
    /// The body is a malformed review, but has a uid, so it can be answered.
    Malformed(Box<Malformed>),
}

/// A malformed review.
#[derive(Debug, PartialEq, Eq)]
pub struct Malformed {
    /// Identifies the request.
    pub uid: String,
    /// Kind and name of the object, if they could be read.
    pub subject: Subject,
    /// The path and the reason of the error.
    pub cause: Cause,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct IncomingReview<'a> {
    #[serde(default)]
    api_version: &'a str,
    #[serde(default)]
    kind: &'a str,
    #[serde(borrow, default)]
    request: Option<Request<'a>>,
}

/// Decodes the body of a request, and calls `answer` with the result.
pub fn decode<R>(body: &[u8], answer: impl FnOnce(Result<Request<'_>, Undecodable>) -> R) -> R {
    let mut text = Vec::from(body);
    match Parsed::parse(&mut text) {
        Ok(parsed) => answer(request(parsed.json())),
        Err(error) => answer(Err(unparsed(body, &error))),
    }
}

fn request(json: Json<'_>) -> Result<Request<'_>, Undecodable> {
    let review: IncomingReview<'_> = json.read().map_err(|error| undecodable(json, &error))?;
    match review.request {
        Some(request) if review.api_version == API_VERSION && review.kind == KIND => {
            Ok(request.with_objects(json.field("request").unwrap_or(Json::NULL)))
        }
        _ => Err(not_a_review("its kind is wrong or it has no request")),
    }
}

/// Reads a malformed request field by field, so that one wrong field does not hide the others.
fn undecodable(json: Json<'_>, error: &impl Display) -> Undecodable {
    let text = |path: &[&str]| path.iter().try_fold(json, |json, name| json.field(name))?.text();
    let Some(uid) = text(&["request", "uid"]) else { return not_a_review(error) };
    let failure = serde_path_to_error::deserialize::<_, IncomingReview<'_>>(&mut json.reader()).err();
    // An error about the whole value has no path.
    let field = failure.map(|failure| failure.path().to_string()).filter(|field| field != ".");
    let or_none = |text: Option<&str>| text.unwrap_or_default().to_owned();
    let (kind, name) = (text(&["request", "kind", "kind"]), text(&["request", "name"]));
    malformed(uid, Subject { kind: or_none(kind), name: or_none(name) }, field.unwrap_or_default(), error)
}

#[derive(Deserialize)]
struct Outline<'a> {
    #[serde(borrow)]
    request: Identity<'a>,
}

/// Only the uid must be well-formed.
#[derive(Deserialize)]
struct Identity<'a> {
    uid: String,
    #[serde(borrow)]
    kind: Option<&'a RawValue>,
    #[serde(borrow)]
    name: Option<&'a RawValue>,
}

/// The uid and the subject of a review, which are read without its objects.
pub fn identify(body: &[u8]) -> Option<(String, Subject)> {
    let Outline { request: Identity { uid, kind, name } } = serde_json::from_slice(body).ok()?;
    let kind =
        kind.and_then(|kind| GroupKind::deserialize(kind).ok()).map_or_default(|it| it.kind.to_owned());
    let name = name.and_then(|name| String::deserialize(name).ok()).unwrap_or_default();
    Some((uid, Subject { kind, name }))
}

/// Reads a body that is not valid JSON as a whole, for example because of a number that cannot be represented.
fn unparsed(body: &[u8], error: &impl Display) -> Undecodable {
    let Some((uid, subject)) = identify(body) else { return not_a_review(error) };
    // This error contains the position, but the values of a large body would take much memory.
    match (body.len() < 1 << 18).then(|| serde_json::from_slice::<Value>(body)) {
        Some(Err(error)) => malformed(&uid, subject, String::new(), &error),
        _ => malformed(&uid, subject, String::new(), error),
    }
}

fn malformed(uid: &str, subject: Subject, field: String, error: &impl Display) -> Undecodable {
    let cause = Cause::new(Reason::TypeInvalid, field, format!("cannot be read: {error}"));
    Undecodable::Malformed(Box::new(Malformed { uid: uid.to_owned(), subject, cause }))
}

fn not_a_review(why: impl Display) -> Undecodable {
    Undecodable::NotAReview(format!("the body is not an {KIND} of {API_VERSION}: {why}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn review() -> Value {
        json!({
            "apiVersion": API_VERSION,
            "kind": KIND,
            "request": {
                "uid": "705ab4f5",
                "kind": {"group": "multigres.com", "version": "v1alpha1", "kind": "MultigresCluster"},
                "resource": {"group": "multigres.com", "version": "v1alpha1", "resource": "multigresclusters"},
                "name": "c",
                "namespace": "ns",
                "operation": "CREATE",
                "userInfo": {"username": "jane", "groups": ["a"], "extra": {"k": ["v"]}},
                "object": {"spec": {"é": 1}},
                "oldObject": null,
                "dryRun": true,
                "options": {"kind": "CreateOptions"}
            }
        })
    }

    /// The uid and the error.
    fn decoded(body: &[u8]) -> Result<String, Undecodable> {
        decode(body, |request| request.map(|request| request.uid.to_owned()))
    }

    fn with(pointer: &str, value: Value) -> Vec<u8> {
        let mut review = review();
        *review.pointer_mut(pointer).unwrap() = value;
        review.to_string().into_bytes()
    }

    #[test]
    fn a_review_is_decoded() {
        let body = review().to_string().into_bytes();
        decode(&body, |request| {
            let request = request.unwrap();
            assert_eq!((request.uid, request.name, request.namespace), ("705ab4f5", "c", "ns"));
            assert_eq!(request.target(), Some(Kind::Cluster));
            assert_eq!((request.operation, request.dry_run), (Operation::Create, Some(true)));
            assert_eq!(request.user_info.username, "jane");
            assert_eq!(request.object.unwrap().value().unwrap(), json!({"spec": {"é": 1}}));
            assert!(request.old_object.is_none() && request.sub_resource.is_empty());
        });
    }

    #[test]
    fn a_review_of_any_object_is_decoded() {
        for object in [json!(null), json!(5), json!([1, "2"]), json!({"metadata": 7, "spec": []})] {
            assert_eq!(decoded(&with("/request/object", object)).unwrap(), "705ab4f5");
        }
    }

    #[test]
    fn the_uid_of_a_malformed_request_is_found() {
        for (pointer, value, path) in [
            ("/request/operation", json!("UPSERT"), "request.operation"),
            ("/request/userInfo", json!("jane"), "request.userInfo"),
            ("/request/userInfo/username", json!(7), "request.userInfo.username"),
            ("/request/kind/kind", json!({}), "request.kind.kind"),
            ("/request/name", json!([]), "request.name"),
            ("/apiVersion", json!(1), "apiVersion"),
        ] {
            match decoded(&with(pointer, value)).unwrap_err() {
                Undecodable::Malformed(malformed) => {
                    let Malformed { uid, cause, .. } = *malformed;
                    assert_eq!((uid.as_str(), cause.field.as_str()), ("705ab4f5", path));
                }
                other @ Undecodable::NotAReview(_) => panic!("{pointer}: {other:?}"),
            }
        }
    }

    #[test]
    fn the_uid_of_a_request_with_duplicate_keys_is_found() {
        let body = String::from_utf8(with("/request/operation", json!("UPSERT"))).unwrap();
        for (once, twice) in [
            (r#""name":"c""#, r#""name":"c","name":"c""#),
            (r#""operation":"UPSERT""#, r#""operation":"CREATE","operation":"CREATE""#),
            (r#""request":{"#, r#""request":null,"request":{"#),
        ] {
            let body = body.replacen(once, twice, 1);
            let Undecodable::Malformed(malformed) = decoded(body.as_bytes()).unwrap_err() else {
                panic!("{body}");
            };
            assert_eq!(
                (malformed.uid.as_str(), malformed.subject.kind.as_str()),
                ("705ab4f5", "MultigresCluster")
            );
        }
    }

    /// The uid is found even if the object contains values that a `Value` cannot represent.
    #[test]
    fn the_uid_is_found_with_any_object() {
        let deep = format!("{}{}", "[".repeat(500), "]".repeat(500));
        let texts = [deep.as_bytes(), b"1e999", br#""\ud800""#, b"\"\xff\""];
        for (operation, malformed) in [("CREATE", false), ("UPSERT", true)] {
            let body = with("/request/operation", json!(operation));
            let at = body.windows(4).position(|window| window == b"null").unwrap();
            for text in texts {
                let body = [&body[..at], text, &body[at + 4..]].concat();
                let uid = match decoded(&body) {
                    Ok(uid) => uid,
                    Err(Undecodable::Malformed(answer)) => answer.uid,
                    Err(other @ Undecodable::NotAReview(_)) => panic!("{other:?}"),
                };
                assert_eq!(uid, "705ab4f5", "{}", body.escape_ascii());
                assert!(!malformed || decoded(&body).is_err());
            }
        }
    }

    #[test]
    fn other_bodies_are_not_reviews() {
        let truncated = &review().to_string().into_bytes()[..200];
        let bodies: [&[u8]; 9] = [
            b"",
            b"null",
            b"[]",
            b"not JSON",
            b"{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\"}",
            b"\xff\xfe",
            truncated,
            &with("/kind", json!("ConversionReview")),
            &with("/apiVersion", json!("admission.k8s.io/v1beta1")),
        ];
        for body in bodies {
            assert!(matches!(decoded(body), Err(Undecodable::NotAReview(_))), "{}", body.escape_ascii());
        }
    }
}
