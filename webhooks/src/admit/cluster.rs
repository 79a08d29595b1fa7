//! Handles requests about MultigresClusters.

use json_patch::jsonptr::PointerBuf;
use json_patch::{AddOperation, PatchOperation};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use multigres_crds::v1alpha1::MultigresCluster;

use super::{Admission, Phase, checked_documents, defaulted, documents, invalid};
use crate::defaulting::{self, Defaults};
use crate::document::object::{Metadata, Object};
use crate::document::schema::Strictness;
use crate::document::{Document, metadata_errors};
use crate::json::{self, Json};
use crate::judge::{self, anew};
use crate::report::Report;
use crate::rules::deletion_protection;
use crate::verdict::{RuleGroup, Verdict};
use crate::wire::review::Request;

/// Decides an update of a cluster from an earlier release as if its former values were stored already. So writing them is
/// no change, and an update that comes first gets them too.
pub fn migrated(request: &Request<'_>, decide: impl Fn(&Request<'_>) -> Verdict) -> Verdict {
    match request.old_object.and_then(defaulting::with_former_values) {
        Some(old) => json::of(&old, |old| decide(&Request { old_object: Some(old), ..*request })),
        None => decide(request),
    }
}

/// Adds defaults. Refuses only objects that the API server would refuse before it calls the validating webhook, in
/// order to report all errors at once.
pub fn mutate(request: &Request<'_>, admission: &Admission) -> Verdict {
    let (new, old) = match documents::<MultigresCluster>(request) {
        Ok(documents) => documents,
        Err(cause) => return invalid(cause),
    };
    let [spec, stored] = [request.parts().spec, request.old_parts().spec].map(|it| it.unwrap_or(Json::NULL));
    let mut defaults = defaulting::cluster(spec, stored);
    // The API server merges a manifest with the stored defaults, so this one is not absent.
    let members = new.object.spec.global_topo_server.managed_spec.as_ref().and_then(|etcd| etcd.replicas);
    if let Some(wanted) =
        defaulting::changed_members(spec, stored).filter(|wanted| members.is_some_and(|it| it != *wanted))
        && anew::is_unwritten(&new, anew::MEMBERS)
    {
        let path = PointerBuf::parse(format!("/spec{}", anew::MEMBERS)).unwrap_or_default();
        defaults.patch.0.push(PatchOperation::Add(AddOperation { path, value: wanted.into() }));
    }
    if judge::reaches_validation(&new, old.as_ref()) {
        // Only here is it known which fields the update has removed.
        let warnings = old.iter().flat_map(|old| anew::warnings(&new, old, [None; 2]));
        return Verdict {
            warnings: warnings.map(|warning| warning.message).collect(),
            ..defaulted(defaults)
        };
    }
    judge_with(&defaults, request, old.as_ref(), admission)
}

/// Checks a cluster with its defaults, as the validating webhook would see it. Without them, an update that omits a
/// stored default would seem to remove it.
fn judge_with(
    defaults: &Defaults,
    request: &Request<'_>,
    old: Option<&Document<'_, MultigresCluster>>,
    admission: &Admission,
) -> Verdict {
    let mut object = request.object.and_then(|object| object.value().ok()).unwrap_or_default();
    // Defaults are only added to maps that exist, so this does not fail.
    let _ = json_patch::patch(&mut object, &defaults.patch);
    json::of(&object, |object| match Document::decode(object, Strictness::Server) {
        Ok(new) => Verdict::judge(RuleGroup::Cluster, judge::cluster(&new, old, &admission.rules())),
        Err(cause) => invalid(cause),
    })
}

/// Checks the cluster.
pub fn validate(request: &Request<'_>, admission: &Admission) -> Verdict {
    match checked_documents::<MultigresCluster>(request) {
        Ok((new, old)) => {
            let report = judge::cluster(&new, old.as_ref(), &admission.rules());
            Verdict::judge(RuleGroup::Cluster, report)
        }
        Err(cause) => invalid(cause),
    }
}

/// Checks an update that keeps the spec. The API server would refuse an invalid label too, but in a way that makes some
/// clients delete the cluster.
pub fn metadata(phase: Phase, new: &Object<'_>) -> Verdict {
    let metadata = match new.metadata() {
        Ok(Metadata { labels, annotations, .. }) => {
            ObjectMeta { labels, annotations, ..ObjectMeta::default() }
        }
        Err(cause) => return invalid(cause),
    };
    let report = match phase {
        Phase::Mutate => Report { errors: metadata_errors(&metadata), warnings: Vec::new() },
        Phase::Validate => Report { errors: Vec::new(), warnings: judge::metadata_warnings(&metadata) },
    };
    Verdict::judge(RuleGroup::Metadata, report)
}

/// Refuses to delete a protected cluster.
pub fn delete(old: &Object<'_>) -> Verdict {
    match deletion_protection::protect(old) {
        Ok(()) => Verdict::allow(RuleGroup::DeletionProtection),
        Err(denial) => Verdict::deny(RuleGroup::DeletionProtection, denial),
    }
}
