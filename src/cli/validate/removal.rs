//! Finds the clusters of the old manifests that the new ones lack, also under another name or namespace.

use std::path::Path;

use multigres_crds::kind::Kind;
use multigres_webhooks::report::{Cause, Reason, Report, Warning, quote};

use super::judgment::{Judgment, is_same};
use super::rules;
use crate::cli::documents::Document;

/// A result for each removed cluster.
pub fn removed(new: &[Document], old: &[Document]) -> Vec<Judgment> {
    let is_same_directory = old.iter().any(|old| new.iter().any(|new| new.file.is_at_place_of(&old.file)));
    let is_known = |old: &Document| {
        (is_same_directory && old.file.within.is_some()) || new.iter().any(|new| is_version_of(new, old))
    };
    let added: Vec<&Document> = clusters_without(new, old).collect();
    let gone = clusters_without(old, new).filter(|old| is_known(old));
    gone.map(|old| Judgment::reported(old, report(old, &added))).collect()
}

/// True if the file of a document replaces that of an old one: both were given as files, or they have the same name.
fn is_version_of(new: &Document, old: &Document) -> bool {
    let [one, other] = [new, old].map(|it| Path::new(&it.file.name).file_name());
    match [new, old].map(|it| it.file.within.is_some()) {
        [false, false] => true,
        [true, true] => false,
        _ => one == other,
    }
}

fn clusters_without<'d>(all: &'d [Document], others: &'d [Document]) -> impl Iterator<Item = &'d Document> {
    let clusters = all.iter().filter(|it| it.is_of_api() && it.object["kind"] == Kind::Cluster.as_str());
    clusters.filter(|it| part(it, "name").is_some() && !others.iter().any(|other| is_same(it, other)))
}

fn part<'d>(document: &'d Document, field: &str) -> Option<&'d str> {
    document.object["metadata"][field].as_str()
}

fn name(document: &Document) -> String {
    let parts: Vec<&str> = ["namespace", "name"].iter().filter_map(|field| part(document, field)).collect();
    quote(&parts.join("/"))
}

fn report(old: &Document, added: &[&Document]) -> Report {
    let namesake = added.iter().find(|new| part(new, "name") == part(old, "name"));
    let is_unplaced = |new: &Document| [new, old].iter().any(|it| part(it, "namespace").is_none());
    let (gone, mut errors) = (name(old), Vec::new());
    let message = match namesake.or(added.first()) {
        Some(new) if namesake.is_some() && is_unplaced(new) => {
            format!(
                "cluster {gone} is not compared with {}, which may be another one; set --namespace",
                name(new)
            )
        }
        _ if old.object["spec"]["deletionProtection"] == true => {
            let message = "is true, but the cluster was removed: set it to false in an earlier change";
            let cause = Cause::new(Reason::Forbidden, "spec.deletionProtection", message);
            errors.push(Cause { rule: Some(rules::PROTECTED), ..cause });
            return Report { errors, warnings: Vec::new() };
        }
        Some(new) => format!(
            "cluster {gone} is removed, and {} starts without its data; to keep the data, keep the name and the namespace",
            name(new)
        ),
        None => format!("cluster {gone} is removed: a sync that prunes deletes it"),
    };
    Report { errors, warnings: vec![Warning { rule: Some(rules::REMOVED), field: None, message }] }
}
