//! Decides when the server of a backup volume gets another template.
//!
//! pgBackRest talks only to its own version, and only the primary archives. So the server follows the primary: it keeps its
//! template while the standbys are replaced, and until the former primary has archived its WAL and handed over. By then an
//! instance has proven the new template. The new primary keeps its WAL until the server is back.
//!
//! A new pod with another pgBackRest may need the repository earlier, to copy a backup or to catch up. The server is then
//! *lent* to it, and returns to the primary afterwards. That keeps its WAL meanwhile, and archives it before it hands over.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use crate::shard::{Pod, ShardState};
use crate::times::JOINS_WITHIN;
use crate::{Moment, Reason};

/// Longest time for which a pod that runs gets the server to catch up. Something else may keep it from following.
const CATCHES_UP_WITHIN: Duration = Duration::from_mins(30);
/// Time for which a loan outlasts its reason. The containers of a pod start some seconds after its copy has ended.
const GRACE: Duration = Duration::from_secs(30);

/// The images of the pgBackRest of PostgreSQL, and of that of the pooler.
pub type Images = [String; 2];

/// The observed server, and its clients.
#[derive(Clone, Debug, Default)]
pub struct Server {
    /// Its template. None if the Deployment does not exist.
    pub template: Option<Template>,
    /// The state of its pod.
    pub health: Health,
    /// The images that the spec has for it.
    pub wanted: Images,
    /// The pools that have the same ones.
    pub pools: BTreeSet<String>,
    /// True if the StatefulSets have the templates of the spec. Until then, outdated pods look up to date.
    pub is_spec_applied: bool,
    /// The instances that use this server, by the names of their pods.
    pub clients: BTreeMap<String, Client>,
    /// True if it refuses the primary's version of pgBackRest.
    pub refuses_primary: bool,
}

/// The template of a server's Deployment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Template {
    /// Its images.
    pub images: Images,
    /// True if the spec asks for another one.
    pub is_outdated: bool,
    /// True if it mounts another claim than the spec names.
    pub has_other_claim: bool,
}

/// The state of a server's pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Health {
    /// It serves, with the template of its Deployment.
    Ready,
    /// It does not.
    #[default]
    Away,
    /// Its node cannot pull one of its images.
    LacksImage,
}

/// An instance that uses a server.
#[derive(Clone, Debug, Default)]
pub struct Client {
    /// The images that it runs.
    pub images: Images,
    /// True while it copies a backup.
    pub is_copying: bool,
    /// True if its copy has failed, because the server has another version of pgBackRest.
    pub is_refused: bool,
}

/// What happens to the Deployment of a server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// It has the template of the spec already.
    Nothing,
    /// It gets the template of the spec, with these images.
    Replace(Images),
    /// It stays as it is.
    Keep(Awaited),
}

/// What an outdated server waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Awaited {
    /// The primary must run the new template first.
    Primary,
    /// This pod takes a backup.
    Backup(String),
}

/// The history of the pods that may need the server before the primary has their images.
#[derive(Clone, Debug, Default)]
pub struct Loan {
    /// The image of such a pod, and the moment since which it has not followed the primary. A restart does not end that.
    stranded: Option<(String, Moment)>,
    /// The pod that has last needed the server, and the moment.
    needed: Option<(String, Moment)>,
}

/// True if an error of pgBackRest says that the other side has another version.
pub fn is_other_version(error: &str) -> bool {
    error.contains("greeting key 'version'")
}

/// Decides the step of a server.
pub fn decide(shard: &ShardState, server: &Server, loan: &mut Loan) -> Step {
    let view = View { shard, server };
    let primary = view.primary().and_then(|pod| Some((pod, &server.clients.get(&pod.name)?.images)));
    let has_arrived = view.has_arrived();
    let Some(template) = &server.template else {
        *loan = Loan::default();
        let proven = primary.map(|(_, images)| images).filter(|_| !has_arrived);
        return Step::Replace(proven.unwrap_or(&server.wanted).clone());
    };
    let (present, wanted) = (&template.images, &server.wanted);
    let former = primary.filter(|(pod, _)| view.is_old(pod)).map(|(_, images)| images);
    loan.update(view, present[0] == wanted[0], has_arrived);
    let images = match former {
        _ if has_arrived => wanted.clone(),
        // Nothing has proven the image of the pooler yet.
        _ if loan.borrower().is_some() => [wanted[0].clone(), present[1].clone()],
        _ if server.health == Health::LacksImage && present != wanted => wanted.clone(),
        Some(former) if server.health == Health::LacksImage || server.refuses_primary => former.clone(),
        _ => present.clone(),
    };
    // A server that archives nothing has nothing to lose, and the change may be the remedy.
    let is_useless = server.health != Health::Ready || template.has_other_claim;
    if images == *present && !template.is_outdated {
        Step::Nothing
    } else if images == *present && !has_arrived && !is_useless {
        Step::Keep(Awaited::Primary)
    } else if let Some(pod) = shard.backups.source(shard.time).filter(|_| !is_useless) {
        Step::Keep(Awaited::Backup(pod.to_owned()))
    } else {
        Step::Replace(images)
    }
}

#[derive(Clone, Copy)]
struct View<'a> {
    shard: &'a ShardState,
    server: &'a Server,
}

impl<'a> View<'a> {
    fn primary(self) -> Option<&'a Pod> {
        self.shard.pods.iter().find(|pod| self.shard.roles.primary.as_ref() == Some(&pod.name))
    }

    fn clients(self) -> impl Iterator<Item = (&'a Pod, &'a Client)> {
        self.shard.pods.iter().filter_map(|pod| Some((pod, self.server.clients.get(&pod.name)?)))
    }

    /// True if a pod is known to be replaced or removed.
    fn is_old(self, pod: &Pod) -> bool {
        pod.outdated.is_some() || self.shard.pools.iter().any(|pool| pool.name == pod.pool && pool.leftover)
    }

    /// True if a pod is known to have the template of the spec.
    fn is_new(self, pod: &Pod) -> bool {
        let has_set = self.shard.pools.iter().any(|pool| pool.name == pod.pool && pool.current.is_some());
        self.server.is_spec_applied && !self.shard.is_stale && has_set && !self.is_old(pod)
    }

    /// The clients that have the template of the spec, with the images that it has for the server.
    fn pioneers(self) -> impl Iterator<Item = (&'a Pod, &'a Client)> {
        self.clients().filter(move |(pod, _)| self.is_new(pod) && self.server.pools.contains(&pod.pool))
    }

    /// True if no pod needs the former template to archive, and one has proven the new one.
    fn has_arrived(self) -> bool {
        // Without a primary, any instance may become it.
        let may_archive = |pod: &&Pod| self.primary().is_none_or(|primary| primary.name == pod.name);
        let writers: Vec<&Pod> = self.clients().map(|(pod, _)| pod).filter(may_archive).collect();
        let can_prove =
            self.shard.pools.iter().any(|pool| pool.desired > 0 && self.server.pools.contains(&pool.name));
        let is_proven = !can_prove || self.pioneers().any(|(pod, _)| pod.serving);
        writers.is_empty()
            || (is_proven && !self.shard.handovers.is_under_way && writers.iter().all(|pod| self.is_new(pod)))
    }
}

impl Loan {
    /// The pod to which the server is lent.
    pub fn borrower(&self) -> Option<&str> {
        self.needed.as_ref().map(|(pod, _)| pod.as_str())
    }

    /// `is_served` is true if the server has the image of the new pods already.
    fn update(&mut self, view: View<'_>, is_served: bool, has_arrived: bool) {
        let (roles, now) = (&view.shard.roles, view.shard.now);
        let follows = |pod: &Pod| {
            roles.has_joined(&pod.name) || roles.members.get(&pod.name).is_some_and(|member| member.streaming)
        };
        let waiting: Vec<_> =
            view.pioneers().filter(|(pod, _)| !has_arrived && !pod.terminating && !follows(pod)).collect();
        // No repository helps a PostgreSQL that does not start. But a new copy counts as stopped until it has its first WAL.
        let starts =
            |pod: &Pod| is_served || roles.members.get(&pod.name).is_none_or(|member| !member.stopped);
        let running = waiting.iter().find(|(pod, _)| pod.running && roles.is_led() && starts(pod));
        let all_follow =
            view.shard.pod_names().iter().all(|name| view.shard.living(name).is_some_and(follows));
        let wanted = &view.server.wanted[0];
        self.stranded.take_if(|(image, _)| has_arrived || all_follow || image != wanted);
        self.stranded = self.stranded.take().or_else(|| running.map(|_| (wanted.clone(), now)));
        let patience = if is_served { Duration::ZERO } else { JOINS_WITHIN };
        let lags = self
            .stranded
            .as_ref()
            .is_some_and(|(_, since)| (patience..CATCHES_UP_WITHIN).contains(&now.since(*since)));
        let copying =
            waiting.iter().find(|(_, client)| client.is_refused || (is_served && client.is_copying));
        if let Some((pod, _)) = copying.or(running.filter(|_| lags)) {
            self.needed = Some((pod.name.clone(), now));
        }
        self.needed.take_if(|(_, at)| waiting.is_empty() || now.since(*at) >= GRACE);
    }
}

impl Awaited {
    /// The reason of the condition.
    pub fn reason(&self) -> Reason {
        match self {
            Self::Primary => Reason::RollingOut,
            Self::Backup(_) => Reason::AwaitingBackup,
        }
    }
}

impl fmt::Display for Awaited {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the server of the backups is replaced once ")?;
        match self {
            Self::Primary => f.write_str("the primary runs the new template"),
            Self::Backup(pod) => write!(f, "pod {pod} has taken its backup"),
        }
    }
}
