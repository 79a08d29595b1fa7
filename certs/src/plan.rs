//! Plans how to get a serving certificate that every API server trusts, for any number of replicas.
//!
//! An authority is replaced in three steps:
//!
//! 1. The next authority is stored and added to the bundles that API servers trust.
//! 2. After [`Timing::settle`], it becomes the current one and signs.
//! 3. Each replica presents a new certificate once it has seen that API servers trust it.
//!
//! Certificates stay in the bundles until they expire. So no replica needs to know which certificates the others
//! present.

use std::fmt;
use std::time::SystemTime;

use crate::{Anchor, Bundle, Credentials, Keyring, Sightings, Timing};

/// A serving certificate, and the certificates through which API servers trust it.
#[derive(Clone, Debug)]
pub struct Leaf {
    /// The certificate and its key.
    pub credentials: Credentials,
    /// The certificates through which API servers trust it.
    pub anchors: Bundle,
}

impl Leaf {
    fn is_valid(&self, now: SystemTime) -> bool {
        self.credentials.is_valid(now) && self.anchors.iter().any(|anchor| anchor.is_valid(now))
    }
}

/// State of a Secret.
#[derive(Clone, Debug)]
pub enum Stored<T> {
    /// The Secret does not exist.
    Missing,
    /// The Secret is unreadable for this reason.
    Malformed(String),
    /// The content of the Secret.
    Kept(T),
}

/// The state that a replica knows.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    /// The time now.
    pub now: SystemTime,
    /// True if this replica leads.
    pub leads: bool,
    /// The bundles of all webhooks. Empty if there is no webhook configuration.
    pub live: &'a [Bundle],
    /// The time for which each certificate has been in all bundles.
    pub sightings: &'a Sightings,
    /// The certificate that this replica presents.
    pub leaf: Option<&'a Leaf>,
    /// Lifetimes.
    pub timing: &'a Timing,
}

/// The next step of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Recreate the Secret from memory.
    Restore,
    /// Create the Secret with a new authority.
    Create,
    /// Replace an unreadable Secret, from memory or with a new authority.
    Recover,
    /// Store the next authority.
    Stage,
    /// Make the next authority the current one. If there is none and the current one is not valid, create a new one.
    Promote,
    /// Add these certificates to every bundle.
    Inject(Bundle),
    /// Present a new certificate of the current authority, or the provided one.
    Present,
    /// Do nothing.
    Wait,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Restore => "restore the deleted Secret",
            Self::Create => "create the first authority",
            Self::Recover => "replace the unreadable Secret",
            Self::Stage => "store the next authority",
            Self::Promote => "sign with the next authority",
            Self::Inject(_) => "add certificates to the webhook configurations",
            Self::Present => "present a new certificate",
            Self::Wait => "do nothing",
        })
    }
}

/// Plans the next step of a replica with the operator's own authority. `memory` is the last keyring that this replica
/// has read.
pub fn plan(view: &View<'_>, stored: &Stored<Keyring>, memory: Option<&Keyring>) -> Step {
    let keyring = match (stored, memory) {
        (Stored::Missing, Some(_)) => return Step::Restore,
        (Stored::Missing, None) if view.leads => return Step::Create,
        (Stored::Malformed(_), _) if view.leads => return Step::Recover,
        (Stored::Kept(keyring), _) | (Stored::Malformed(_), Some(keyring)) => keyring,
        (Stored::Missing | Stored::Malformed(_), None) => return Step::Wait,
    };
    if view.leads
        && let Some(step) = rotate(view, keyring)
    {
        return step;
    }
    let signing: Bundle = [keyring.current().anchor().clone()].into_iter().collect();
    deliver(view, &keyring.anchors(), &signing, |leaf| {
        leaf.credentials.remaining(view.now) < view.timing.leaf / 3 * 2
    })
}

/// Plans the next step of a replica whose certificate comes from another program, such as cert-manager.
pub fn plan_provided(view: &View<'_>, provided: Option<&Leaf>) -> Step {
    let Some(provided) = provided else { return Step::Wait };
    let is_another = |leaf: &Leaf| leaf.credentials.certificates() != provided.credentials.certificates();
    deliver(view, &provided.anchors, &provided.anchors, is_another)
}

/// True if every API server trusts the presented certificate.
pub fn is_trusted(view: &View<'_>) -> bool {
    view.leaf.is_some_and(|leaf| {
        // A replica that has just started does not know for how long a certificate has been in the bundles. But
        // authorities are added soon after their creation.
        let settled = |anchor: &Anchor| {
            view.sightings.settled(anchor, view.timing.settle)
                || (view.sightings.was_there_from_start(anchor) && anchor.is_old(view.now))
        };
        // If the bundles contain nothing else, nothing was trusted before, so waiting has no benefit.
        let is_only = || view.live.iter().all(|bundle| *bundle == leaf.anchors);
        leaf.is_valid(view.now)
            && is_covered(view, &leaf.anchors)
            && (leaf.anchors.iter().all(settled) || is_only())
    })
}

fn rotate(view: &View<'_>, keyring: &Keyring) -> Option<Step> {
    let current = keyring.current().anchor();
    if !current.is_valid(view.now) {
        return Some(Step::Promote);
    }
    let left = current.not_after().duration_since(view.now).unwrap_or_default();
    match keyring.next().filter(|next| next.is_valid(view.now)) {
        Some(next) if view.sightings.settled(next, view.timing.settle) => Some(Step::Promote),
        None if keyring.next().is_some() || left < view.timing.authority / 3 => Some(Step::Stage),
        _ => None,
    }
}

/// Adds the required certificates to the bundles, and then presents the wanted certificate.
fn deliver(view: &View<'_>, all: &Bundle, wanted: &Bundle, is_due: impl FnOnce(&Leaf) -> bool) -> Step {
    let presented = view.leaf.map_or_default(|leaf| leaf.anchors.clone());
    let needed = all.union(&presented);
    let is_amendable = |bundle: &Bundle| bundle.amended(&needed, view.now).is_some();
    // The leader maintains the bundles. Other replicas change them only if their own certificate would be refused.
    if view.live.iter().any(is_amendable) && (view.leads || !is_covered(view, &presented)) {
        return Step::Inject(needed);
    }
    let Some(leaf) = view.leaf else { return Step::Present };
    let settled = || wanted.iter().all(|anchor| view.sightings.settled(anchor, view.timing.settle));
    let is_refused = || !leaf.is_valid(view.now) || !is_covered(view, &leaf.anchors);
    let present = if leaf.anchors == *wanted { is_due(leaf) } else { settled() || is_refused() };
    if present { Step::Present } else { Step::Wait }
}

fn is_covered(view: &View<'_>, anchors: &Bundle) -> bool {
    !view.live.is_empty() && view.live.iter().all(|bundle| bundle.covers(anchors))
}
