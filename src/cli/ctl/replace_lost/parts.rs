//! Decides which lost volumes of a shard or an etcd can be replaced. Pure.

use std::collections::{BTreeMap, BTreeSet};

use kube::ResourceExt;
use multigres_crds::names;
use multigres_crds::v1alpha1::{MultiShard, TopoServer};
use multigres_planner::etcd::quorum;

use crate::build::data_claim_name;
use crate::cli::ctl::pods::instances;
use crate::cli::ctl::shards::about;

/// A claim whose volume is gone with its node.
#[derive(Clone, Debug)]
pub struct Lost {
    pub claim: String,
    pub uid: Option<String>,
    pub node: String,
}

/// A lost claim that the operator can replace.
#[derive(Clone, Debug)]
pub struct Replacement {
    pub lost: Lost,
    /// What the operator will do.
    pub effect: String,
    /// The MultiShard whose backups the claim had. None for the claim of a pod.
    pub backups_of: Option<String>,
}

/// A child of a cluster that has volumes.
#[derive(Clone, Copy, Debug)]
pub enum Part<'a> {
    Shard(&'a MultiShard),
    Etcd(&'a TopoServer),
}

impl Part<'_> {
    fn pods(&self) -> Vec<String> {
        match self {
            Self::Shard(shard) => instances(&shard.spec).map(|(pod, _)| pod).collect(),
            Self::Etcd(etcd) => {
                let members = etcd.status.as_ref().and_then(|status| status.members);
                let ordinals = 0..members.unwrap_or(etcd.spec.replicas);
                ordinals.map(|ordinal| names::instance(etcd.spec.names().name(), ordinal)).collect()
            }
        }
    }

    /// Names of the claims that it uses now.
    pub fn claims(&self) -> Vec<String> {
        let backups = match self {
            Self::Shard(shard) if shard.spec.backup.s3.is_none() => Some(backup_claim(shard)),
            _ => None,
        };
        self.pods().iter().map(|pod| data_claim_name(pod)).chain(backups).collect()
    }

    /// The replacements of its claims among the `lost` ones, or the reason why none of them may be touched.
    pub fn replacements(&self, lost: &BTreeMap<String, Lost>) -> Result<Vec<Replacement>, String> {
        let own: Vec<&Lost> = self.claims().iter().filter_map(|claim| lost.get(claim)).collect();
        let pods = self.pods();
        let is_left = |pod: &str| !lost.contains_key(&data_claim_name(pod));
        let (name, obstacle) = match self {
            _ if own.is_empty() => return Ok(Vec::new()),
            Self::Shard(shard) => (
                about(&shard.spec),
                obstacle_of_shard(shard, is_left, lost.contains_key(&backup_claim(shard))),
            ),
            Self::Etcd(etcd) => {
                let left = pods.iter().filter(|pod| is_left(pod)).count();
                (format!("etcd {}", etcd.name_any()), obstacle_of_etcd(left, pods.len()))
            }
        };
        if let Some(obstacle) = obstacle {
            let claims: Vec<String> =
                own.iter().map(|it| format!("{} (node {})", it.claim, it.node)).collect();
            return Err(format!("cannot replace {} of {name}: {obstacle}", claims.join(", ")));
        }
        let replacement = |lost: &Lost| {
            let pod = pods.iter().find(|pod| data_claim_name(pod) == lost.claim);
            let (effect, backups_of) = match (self, pod) {
                (Self::Etcd(_), _) if pods.len() == 1 => ("it is deleted, and etcd starts anew", None),
                (Self::Etcd(_), _) => {
                    ("it is deleted, and a new member of etcd joins with a new volume", None)
                }
                (Self::Shard(_), Some(_)) => {
                    ("it is deleted, and its instance is copied to a new volume", None)
                }
                (Self::Shard(shard), None) => (
                    "it is kept, and a new repository without the former backups begins on a new PVC",
                    Some(shard.name_any()),
                ),
            };
            Replacement { lost: lost.clone(), effect: effect.to_owned(), backups_of }
        };
        Ok(own.into_iter().map(replacement).collect())
    }
}

/// The claim that has the backups of a shard now.
pub fn backup_claim(shard: &MultiShard) -> String {
    let first = shard.spec.first_backup_claim();
    let replaced = shard.status.as_ref().and_then(|status| status.backup_claim.clone());
    replaced.filter(|claim| names::backup_claim_number(&first, claim).is_some()).unwrap_or(first)
}

fn obstacle_of_shard(
    shard: &MultiShard,
    is_left: impl Fn(&str) -> bool,
    lacks_backups: bool,
) -> Option<String> {
    let (spec, policy) = (&shard.spec, shard.spec.durability_policy);
    let voters = instances(spec).filter(|(pod, pool)| !pool.has_readers() && is_left(pod));
    let cells: Vec<&String> = voters.map(|(_, pool)| &pool.cell).collect();
    // The standbys that a single instance is getting are no copies yet.
    let first = shard.status.as_ref().and_then(|status| status.first_standbys.as_ref());
    let first = first.filter(|first| first.step != multigres_crds::v1alpha1::FirstStandbysStep::Done);
    let has_copies = first
        .is_none_or(|first| is_left(&multigres_crds::names::instance(&spec.names().pool(&first.pool), 0)))
        && i32::try_from(cells.len()).is_ok_and(|left| left >= policy.copies())
        && cells.iter().collect::<BTreeSet<_>>().len() >= policy.cells();
    if has_copies {
        let is_mounted = lacks_backups && !spec.backup.is_served();
        return is_mounted.then(|| {
            "its instances mount the backup volume themselves; move the backups to another location (docs/backups.md)"
                .to_owned()
        });
    }
    let problem =
        if policy.is_single() { "it has only one instance" } else { "too few copies of its data are left" };
    if shard.status.as_ref().and_then(|status| status.primary.as_deref()).is_some_and(is_left) {
        return Some(format!(
            "{problem}; its primary has all commits, so bring the node back, or recreate the standbys by hand \
             (docs/troubleshooting.md#an-instance-does-not-follow-its-primary)"
        ));
    }
    let restore = format!("kubectl multigres restore {}/{} --to NAME", spec.cluster, spec.database);
    let way = if lacks_backups {
        "its backups are lost too, so bring the node back, or restore from a copy of them".to_owned()
    } else {
        format!("bring the node back, or restore from the backups with {restore}")
    };
    Some(format!("{problem}; {way} (docs/disasters.md)"))
}

fn obstacle_of_etcd(left: usize, members: usize) -> Option<String> {
    (members > 1 && left < quorum(members)).then(|| {
        "too few members are left for a quorum; bring the node back, or start a new etcd \
         (docs/troubleshooting.md#etcd-has-lost-members)"
            .to_owned()
    })
}

#[cfg(test)]
mod tests {
    use multigres_crds::resolve;
    use multigres_crds::v1alpha1::{DurabilityPolicy, MultiShardStatus, MultigresCluster};

    use super::*;

    fn cluster() -> MultigresCluster {
        serde_saphyr::from_str(include_str!("../../../../tests/samples/short.yaml")).unwrap()
    }

    /// Fails unless the loss of the claims with these indices is refused with this text, or each is replaced.
    #[track_caller]
    fn check(part: Part<'_>, indices: &[usize], refusal: Option<&str>) {
        let claims: Vec<String> = indices.iter().map(|index| part.claims()[*index].clone()).collect();
        let lost =
            |claim: &String| (claim.clone(), Lost { claim: claim.clone(), uid: None, node: "n".to_owned() });
        match (part.replacements(&claims.iter().map(lost).collect()), refusal) {
            (Ok(found), None) => {
                assert_eq!(found.into_iter().map(|it| it.lost.claim).collect::<Vec<_>>(), claims);
            }
            (Err(error), Some(text)) => assert!(error.contains(text), "{error}"),
            (found, _) => panic!("{claims:?}: {found:?}"),
        }
    }

    #[test]
    fn a_shard_needs_the_copies_of_its_policy() {
        let [mut three, single] = <[_; 2]>::try_from(resolve::children(&cluster()).shards).unwrap();
        for (shard, lost, refusal) in [
            (&three, &[][..], None),
            (&three, &[1], None),
            (&three, &[3], None),
            (&three, &[0, 3], None),
            (&three, &[0, 2], Some("are left; bring the node back, or restore from the backups with")),
            (&three, &[0, 2, 3], Some("are left; its backups are lost too")),
            (&single, &[0], Some("it has only one instance")),
            (&single, &[1], Some("mount the backup volume themselves")),
        ] {
            check(Part::Shard(shard), lost, refusal);
        }
        let primary = Some(Part::Shard(&three).pods().remove(1));
        three.status = Some(MultiShardStatus { primary, ..MultiShardStatus::default() });
        check(Part::Shard(&three), &[0, 2], Some("recreate the standbys"));
        check(Part::Shard(&three), &[0, 1], Some("restore from the backups"));
        let mut other = three.spec.pools[0].clone();
        (other.name, other.cell, other.replicas) = ("b".to_owned(), "b".to_owned(), 1);
        three.spec.pools.push(other);
        three.spec.durability_policy = DurabilityPolicy::MultiCellAtLeast2;
        check(Part::Shard(&three), &[0], None);
        check(Part::Shard(&three), &[3], Some("too few copies"));
    }

    #[test]
    fn an_etcd_needs_its_quorum() {
        let mut etcd = resolve::children(&cluster()).topo_server.unwrap();
        check(Part::Etcd(&etcd), &[2], None);
        check(Part::Etcd(&etcd), &[0, 2], Some("too few members"));
        etcd.spec.replicas = 1;
        check(Part::Etcd(&etcd), &[0], None);
    }

    #[test]
    fn only_the_current_backup_claim_counts() {
        let mut shard = resolve::shards(&cluster()).next().unwrap();
        let first = shard.spec.first_backup_claim();
        let second = names::backup_claim(&first, 1);
        for (recorded, current) in [(&second[..], &second), ("elsewhere-backup.1", &first)] {
            shard.status =
                Some(MultiShardStatus { backup_claim: Some(recorded.to_owned()), ..Default::default() });
            assert_eq!(Part::Shard(&shard).claims()[3..], [current.as_str()]);
        }
    }
}
