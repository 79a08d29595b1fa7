//! Checks a single document, and adds the positions of the findings.

use std::rc::Rc;

use kube::Resource;
use multigres_crds::kind::Kind;
use multigres_crds::v1alpha1::{MultigresBackup, MultigresCluster};
use multigres_crds::with_child_type;
use multigres_webhooks::document::schema::{Schema, Strictness, UNKNOWN_FIELD};
use multigres_webhooks::engine::child::ChildObject;
use multigres_webhooks::report::{self, Cause, Reason, Report};
use multigres_webhooks::{document, judge};
use serde::Serialize;
use serde_json::Value;

use super::{cluster, metadata, rules};
use crate::cli::documents::{Document, File, Unusable};
use crate::yaml::source::Span;

/// The result of checking a document.
#[derive(Debug, Serialize)]
pub struct Judgment {
    #[serde(serialize_with = "name_of")]
    pub file: Rc<File>,
    pub kind: String,
    pub namespace: String,
    pub name: String,
    pub valid: bool,
    pub errors: Vec<LocatedError>,
    pub warnings: Vec<Warning>,
}

#[derive(Debug, Serialize)]
pub struct LocatedError {
    field: String,
    reason: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    rule: Option<&'static str>,
    message: String,
    #[serde(flatten)]
    span: Option<Span>,
}

#[derive(Debug, Serialize)]
pub struct Warning {
    #[serde(skip_serializing_if = "Option::is_none")]
    rule: Option<&'static str>,
    message: String,
    #[serde(flatten)]
    span: Option<Span>,
}

/// An error or a warning, for all output formats.
#[derive(Clone, Debug)]
pub struct Remark<'j> {
    pub level: Severity,
    /// Identifier of the rule.
    pub id: &'static str,
    /// Text of the finding, including the field.
    pub message: String,
    pub span: Option<&'j Span>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Error,
    Warning,
}

fn name_of<S: serde::Serializer>(file: &Rc<File>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&file.name)
}

impl Severity {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warning => "warning",
        }
    }
}

impl Judgment {
    /// The result for an object.
    fn new(file: &Rc<File>, object: &Value, errors: Vec<LocatedError>, warnings: Vec<Warning>) -> Self {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        Self {
            file: Rc::clone(file),
            kind: text(&object["kind"]),
            namespace: text(&object["metadata"]["namespace"]),
            name: text(&object["metadata"]["name"]),
            valid: errors.is_empty(),
            errors,
            warnings,
        }
    }

    /// The result for a document, without its check.
    pub fn reported(document: &Document, Report { errors, warnings }: Report) -> Self {
        let errors = errors.into_iter().map(|cause| problem(cause, document)).collect();
        let warnings = warnings.into_iter().map(|warning| located(warning, document)).collect();
        Self::new(&document.file, &document.object, errors, warnings)
    }

    /// The result for a file that cannot be used.
    pub fn unusable(Unusable { file, message, span, .. }: &Unusable) -> Self {
        let (message, span) = (message.clone(), span.clone());
        let error = LocatedError { field: String::new(), reason: rules::UNUSABLE, rule: None, message, span };
        Self::new(file, &Value::Null, vec![error], Vec::new())
    }

    /// The result for an old file that cannot be used. The new manifests are still checked.
    pub fn unusable_before(Unusable { file, message, span, .. }: &Unusable) -> Self {
        let warning = Warning { rule: Some(rules::UNUSABLE), message: message.clone(), span: span.clone() };
        Self::new(file, &Value::Null, Vec::new(), vec![warning])
    }

    /// The result from the answer of an API server, which does not name the rules. They are taken from `own`, the
    /// findings of this program.
    pub fn answered(document: &Document, answer: Report, own: &Report) -> Self {
        let error = |cause: Cause| {
            let is_same = |known: &&Cause| known.field == cause.field && known.message == cause.message;
            let known = own.errors.iter().find(is_same);
            problem(Cause { rule: known.and_then(|known| known.rule), ..cause }, document)
        };
        let warning = |warning: report::Warning| {
            let known = own.warnings.iter().find(|known| known.message == warning.message);
            located(known.cloned().unwrap_or(warning), document)
        };
        let errors = answer.errors.into_iter().map(error).collect();
        let warnings = answer.warnings.into_iter().map(warning).collect();
        Self::new(&document.file, &document.object, errors, warnings)
    }

    /// Turns warnings into errors.
    #[must_use]
    pub fn strict(mut self) -> Self {
        self.errors.extend(self.warnings.drain(..).map(LocatedError::from));
        self.valid = self.errors.is_empty();
        self
    }

    /// True if this is about a file that cannot be used.
    pub fn is_unusable(&self) -> bool {
        self.errors.iter().any(|error| error.reason == rules::UNUSABLE)
    }

    /// All findings, errors first.
    pub fn findings(&self) -> impl Iterator<Item = Remark<'_>> {
        let errors = self.errors.iter().map(|LocatedError { field, reason, rule, message, span }| Remark {
            level: Severity::Error,
            id: rule.unwrap_or(reason),
            message: if field.is_empty() { message.clone() } else { format!("{field}: {message}") },
            span: span.as_ref(),
        });
        let warnings = self.warnings.iter().map(|Warning { rule, message, span }| Remark {
            level: Severity::Warning,
            id: rule.unwrap_or(rules::NOTICE),
            message: message.clone(),
            span: span.as_ref(),
        });
        errors.chain(warnings)
    }
}

impl From<Warning> for LocatedError {
    fn from(Warning { rule, message, span }: Warning) -> Self {
        Self { field: String::new(), reason: rules::NOTICE, rule, message, span }
    }
}

/// Checks a document of one of the operator's kinds. `before` are the earlier documents of the input, which may
/// contain the same object. `old` are the previous manifests.
pub fn judge(document: &Document, before: &[Document], old: &[Document]) -> Option<Judgment> {
    if !document.is_of_api() {
        return None;
    }
    let new = &document.object;
    let is_same = |other: &&Document| is_same(document, other);
    // Several old objects may have this name, for different Kubernetes clusters.
    let old = old.iter().filter(is_same).max_by_key(|old| old.file.similarity(&document.file));
    let report = kind(new)
        .and_then(|kind| report_of(kind, new, old.map(|old| &old.object)))
        .unwrap_or_else(|cause| Report { errors: vec![cause], warnings: Vec::new() });
    let errors: Vec<LocatedError> = report.errors.into_iter().map(|cause| problem(cause, document)).collect();
    let mut warnings: Vec<Warning> =
        report.warnings.into_iter().map(|warning| located(warning, document)).collect();
    // In another file, it may be the same object for another Kubernetes cluster.
    let in_same_file = |other: &&Document| Rc::ptr_eq(&other.file, &document.file) && is_same(other);
    warnings.extend(before.iter().rfind(in_same_file).map(|first| repeated(first, document)));
    warnings.extend(exported(document));
    warnings.extend(null(document));
    Some(Judgment::new(&document.file, new, errors, warnings))
}

/// A warning for a skipped document that probably has the wrong API group by mistake.
pub fn skipped(document: &Document) -> Option<Judgment> {
    let Document { file, object, .. } = document;
    object["kind"].as_str().and_then(Kind::named)?;
    let message = format!("is skipped; did you mean {:?}?", MultigresCluster::api_version(&()));
    let span = Some(document.locate("apiVersion"));
    let warning = Warning { rule: Some(rules::SKIPPED), message, span };
    Some(Judgment::new(file, object, Vec::new(), vec![warning]))
}

pub fn is_same(one: &Document, another: &Document) -> bool {
    let identity = identity(&one.object);
    one.is_of_api()
        && another.is_of_api()
        && identity.is_some()
        && identity == self::identity(&another.object)
}

/// Kind, namespace and name of an object. None if it has no name yet.
fn identity(object: &Value) -> Option<[&Value; 3]> {
    let name = &object["metadata"]["name"];
    name.is_string().then(|| [&object["kind"], &object["metadata"]["namespace"], name])
}

/// The kind of a document.
pub fn kind(object: &Value) -> Result<Kind, Cause> {
    let version = MultigresCluster::api_version(&());
    if object["apiVersion"] != *version {
        return Err(unsupported("apiVersion", &object["apiVersion"], std::iter::once(&*version)));
    }
    let kind = object["kind"].as_str().and_then(Kind::named);
    kind.ok_or_else(|| unsupported("kind", &object["kind"], Kind::ALL.into_iter().map(Kind::as_str)))
}

fn unsupported<'n>(field: &str, value: &Value, supported: impl Iterator<Item = &'n str>) -> Cause {
    let supported: Vec<String> = supported.map(report::quote).collect();
    let (value, supported) = (report::display(value), supported.join(", "));
    let message = format!("Unsupported value: {value}: supported values: {supported}");
    Cause::new(Reason::NotSupported, field, message)
}

/// Checks an object, and the transition from an old one. An error means that it cannot be decoded.
pub fn report_of(kind: Kind, new: &Value, old: Option<&Value>) -> Result<Report, Cause> {
    let new = &*metadata::present(new);
    let mut report = match kind {
        Kind::Cluster => cluster::report(new, old),
        Kind::Backup => backup(new, old),
        Kind::Child(kind) => with_child_type!(kind, K => child::<K>(new, old)),
    }?;
    metadata::judge(&mut report, kind, new, old);
    Ok(report)
}

fn backup(new: &Value, old: Option<&Value>) -> Result<Report, Cause> {
    document::decode::<MultigresBackup, _>(new, old, Strictness::Offline, |new, old| {
        judge::object(new, old, &judge::Context::OFFLINE)
    })
}

fn child<K: ChildObject>(new: &Value, old: Option<&Value>) -> Result<Report, Cause> {
    document::decode::<K, _>(new, old, Strictness::Offline, |new, old| {
        judge::object(new, old, &judge::Context::OFFLINE)
    })
}

fn problem(Cause { reason, field, message, rule }: Cause, document: &Document) -> LocatedError {
    let span = if message.starts_with(UNKNOWN_FIELD) {
        document.locate_name(&field)
    } else {
        document.locate(&field)
    };
    LocatedError { field, reason: reason.as_str(), rule, message, span: Some(span) }
}

/// Finds the position of a warning. If it has no field, but a word of its text is a field of the document, uses this
/// field, and otherwise the name of the object.
fn located(report::Warning { rule, field, message }: report::Warning, document: &Document) -> Warning {
    let named = || message.split_whitespace().find_map(|word| field_of(word, document));
    let field = field.or_else(named);
    Warning { rule, span: Some(document.locate(field.as_deref().unwrap_or("metadata.name"))), message }
}

fn field_of(word: &str, document: &Document) -> Option<String> {
    let word = word.trim_start_matches('(').trim_end_matches([':', ',', ';', ')']);
    let is_path = word.contains('.') && !word.starts_with('.');
    let mut paths = [word.to_owned(), format!("spec.{word}")].into_iter();
    paths.find(|path| is_path && document.has(path))
}

/// Warns about fields that `kubectl get -o yaml` adds, and that belong to the exported object only.
fn exported(document: &Document) -> Option<Warning> {
    let field = ["metadata.resourceVersion", "metadata.uid"].into_iter().find(|field| document.has(field))?;
    let message = format!("{field} was copied from an exported object; remove it");
    Some(Warning { rule: Some(rules::EXPORTED), message, span: Some(document.locate(field)) })
}

/// Warns about the first null field. Only some commands of kubectl omit such fields.
fn null(document: &Document) -> Option<Warning> {
    let schema = Schema::of(kind(&document.object).ok()?)?;
    let field = schema.nulls(&document.object).first()?.to_string();
    let message = format!("{field} is null, which kubectl apply --server-side refuses; leave it out");
    Some(Warning { rule: Some(rules::NULL), message, span: Some(document.locate_name(&field)) })
}

fn repeated(first: &Document, document: &Document) -> Warning {
    let message = format!(
        "is the same object as the one in line {}, and replaces it; remove one of them",
        first.locate("").line
    );
    Warning { rule: Some(rules::REPEATED), message, span: Some(document.locate("metadata.name")) }
}
