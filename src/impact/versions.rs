//! Announces an exchange of data versions, and a hibernation.

use multigres_crds::quantity::Quantity;
use multigres_crds::resolve::{self, Children};
use multigres_crds::v1alpha1::{
    DatabaseTemplate, MultiShard, MultiShardSpec, MultigresCluster, Retention, Unit,
};
use multigres_webhooks::knowledge::versions::{Exchange, Way, major};

use super::{Consequence, DELETED, Disruption, KEPT};

/// Takes the children of the databases whose version changes out of both sides, and lists the consequences for them.
pub fn exchanged(
    before: &mut Children,
    after: &mut Children,
    old: &MultigresCluster,
    new: &MultigresCluster,
) -> Vec<Consequence> {
    let is_later = |unit: &Option<Box<Unit>>| unit.as_ref().is_some_and(|unit| unit.data_version.is_some());
    let (mut lines, mut databases) = (Vec::new(), Vec::<String>::new());
    for was in before.shards.iter().map(|shard| &shard.spec).filter(|spec| spec.is_published()) {
        let name = &was.database;
        if new.spec.database(name).is_none_or(|it| it.spec.version() == was.version())
            || databases.contains(name)
        {
            continue;
        }
        let shards: Vec<_> = resolve::shards(new).filter(|it| it.spec.database == *name).collect();
        if let Some(first) = shards.first()
            && let Some(exchange) = Exchange::between(old, was, &first.spec)
        {
            let of_database = |(kind, text)| (kind, format!("database {name:?}: {text}"));
            lines.extend(told(&exchange, &first.spec, &shards).into_iter().map(of_database));
            databases.push(name.clone());
        }
    }
    for side in [before, after] {
        side.shards.retain(|shard| shard.spec.is_published() && !databases.contains(&shard.spec.database));
        side.cells.retain(|cell| !is_later(&cell.spec.unit));
        side.unit_orchs.retain(|orch| !orch.spec.databases.iter().any(|name| databases.contains(name)));
        side.orch.take_if(|_| {
            resolve::default_database(&old.spec).is_some_and(|name| databases.iter().any(|it| it == name))
        });
    }
    lines
}

fn told(exchange: &Exchange, new: &MultiShardSpec, shards: &[MultiShard]) -> Vec<Consequence> {
    let (from, to) = (exchange.serving.number, new.version());
    let replaced =
        |how: &str| (Disruption::Stopped, format!("its data is replaced: dataVersion {from} → {to}, {how}"));
    let pause = |text: &str| {
        (Disruption::ClientsRestricted, format!("{text}; sessions end, and logical slots are lost"))
    };
    let room = || {
        (
            Disruption::ClientsRestricted,
            format!("needs room for {}; only these get other changes", room(shards)),
        )
    };
    match exchange.way {
        Way::Restore => vec![
            replaced("restored from a backup"),
            (Disruption::Stopped, format!("{} left behind in version {from}", left_behind(new))),
            pause("writes stop for about 10 s once the new data is ready"),
            room(),
        ],
        Way::Upgrade => vec![
            replaced(&format!(
                "a copy of all commits in {}",
                major(new.image())
                    .map_or_else(|| "the new image".to_owned(), |it| format!("PostgreSQL {it}"))
            )),
            pause("writes stop for some seconds after the copy"),
            (
                Disruption::ClientsRestricted,
                "do not change the schema until the upgrade has ended".to_owned(),
            ),
            room(),
        ],
        Way::Return | Way::Spent => vec![
            replaced("as that was when it stopped"),
            (Disruption::Stopped, format!("all commits since then are left behind in version {from}")),
            pause("writes stop for about a minute"),
            (Disruption::Stopped, "it gets the present spec, and loses the parts that this lacks".to_owned()),
        ],
        Way::Withdrawal => Vec::new(),
    }
}

fn left_behind(new: &MultiShardSpec) -> String {
    let from = new.restore_from.clone().unwrap_or_default();
    if from.source(&new.cluster, &new.database) != (&new.cluster, &new.database)
        || from.repository.is_some()
        || from.data_version.is_some()
    {
        return "its own commits are".to_owned();
    }
    match from.target {
        Some(target) => target.time.map_or_else(
            || "commits after the target are".to_owned(),
            |time| format!("commits from {} on are", time.0),
        ),
        None => "commits during the restore are".to_owned(),
    }
}

fn room(shards: &[MultiShard]) -> String {
    let pools = || shards.iter().flat_map(|shard| &shard.spec.pools);
    let bytes = |size: &Option<Quantity>| size.as_ref().and_then(Quantity::bytes).unwrap_or_default();
    let data = pools().map(|it| {
        i64::from(it.replicas)
            .saturating_mul(bytes(&it.data_volume_claim_template.resources.requests.storage))
    });
    // A restore has a volume of its own, which is as large as that of an instance.
    let of_jobs =
        shards.iter().filter(|it| it.spec.restore_from.is_some()).filter_map(|it| it.spec.pools.first());
    let others = of_jobs.map(|it| &it.data_volume_claim_template).chain(
        shards.iter().filter_map(|it| Some(&it.spec.backup.filesystem.as_ref()?.volume_claim_template)),
    );
    let all = data.chain(others.map(|it| bytes(&it.resources.requests.storage))).fold(0, i64::saturating_add);
    format!(
        "{} further instances and {}Gi of volumes",
        pools().map(|it| it.replicas).sum::<i32>(),
        all.unsigned_abs().div_ceil(1 << 30)
    )
}

/// Lists the versions that an update removes, and a hibernation. The wanted children show neither.
pub fn given_up(old: &MultigresCluster, new: &MultigresCluster) -> Vec<Consequence> {
    let mut lines = Vec::new();
    if new.spec.is_hibernated() != old.spec.is_hibernated() {
        lines.push(if new.spec.is_hibernated() {
            (
                Disruption::GivenUp,
                "hibernated: all pods stop at once, and no client is served; the data is kept".to_owned(),
            )
        } else {
            (Disruption::ScaledUp, "all pods start again".to_owned())
        });
    }
    let fate = if resolve::retention(&new.spec).deleted() == Retention::Delete { DELETED } else { KEPT };
    for DatabaseTemplate { name, spec } in new.spec.databases.iter().flat_map(|it| &it.templates) {
        let Some(before) = old.spec.database(name) else { continue };
        let exchange = Exchange::of(old, new, name).map(|(exchange, _)| exchange);
        let mut tell = |kind, what: String| {
            lines.push((kind, format!("database {name:?}: {what}; its volumes are {fate}")));
        };
        if let Some(version) = exchange.as_ref().and_then(|it| it.given_up) {
            tell(Disruption::Released, format!("dataVersion {version} has never served, and is removed"));
        }
        let exchange = exchange.filter(|it| it.way != Way::Withdrawal);
        let is_protected = |cluster: &MultigresCluster| cluster.spec.deletion_protection == Some(true);
        if is_protected(new)
            || (exchange.is_none()
                && spec.kept_versions() >= before.spec.kept_versions()
                && !is_protected(old))
        {
            continue;
        }
        let status = old.status.as_ref().and_then(|status| status.databases.get(name));
        if status.is_none() && before.spec.version() > 1 {
            tell(
                Disruption::GivenUp,
                format!("any former version but the last {} is removed", spec.kept_versions()),
            );
        }
        let known = status
            .into_iter()
            .flat_map(|it| &it.data_versions)
            .filter(|it| it.standing == Some(multigres_crds::v1alpha1::Standing::Former));
        let replaced = exchange.map(|it| it.serving.number);
        let former = replaced
            .into_iter()
            .chain(known.map(|it| it.number).filter(|it| *it != spec.version() && Some(*it) != replaced));
        for version in former.skip(spec.kept_versions()) {
            tell(Disruption::GivenUp, format!("dataVersion {version} is removed (keptDataVersions)"));
        }
    }
    lines
}
