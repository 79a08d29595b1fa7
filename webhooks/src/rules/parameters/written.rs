//! Visits each written parameter, with the servers that read it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use multigres_crds::defaults;
use multigres_crds::parameter::{canonical, find};
use multigres_crds::v1alpha1::{ResourceRequirements, StringMap};

use super::value::Parameter;
use super::{OF_SHARD, SHARED, Server};
use crate::document::path::Path;
use crate::engine::child::ChildSpec;
use crate::engine::findings::Reporter;
use crate::engine::rule::{ChildContext, ClusterContext};
use crate::engine::view::Database;
use crate::rules::images::PostgresImage;

/// A written parameter.
pub(super) struct Written<'a> {
    /// The name as PostgreSQL lists it.
    pub name: Cow<'a, str>,
    /// The name as it is written.
    pub spelling: &'a str,
    pub value: &'a str,
    /// The parameters among which it is written.
    pub beside: &'a StringMap,
    inherited: Option<&'a StringMap>,
    pub servers: &'a [OfServer<'a>],
}

impl Written<'_> {
    /// The parameter in each server that knows it.
    pub fn parameters(&self) -> impl Iterator<Item = &'static Parameter> {
        self.servers.iter().filter_map(|of| of.server.parameter(self.spelling))
    }

    /// The value of another parameter of the same servers.
    pub fn other(&self, name: &str) -> Option<&str> {
        find(self.beside, name).or_else(|| find(self.inherited?, name)).map(|(_, value)| value.as_str())
    }
}

/// The servers with one image.
pub(super) struct OfServer<'a> {
    pub image: PostgresImage<'a>,
    pub server: &'static Server,
    /// True if all of their pods ask for huge pages.
    pub has_huge_pages: bool,
}

/// The image and the resources of PostgreSQL in a pool.
type Pool<'a> = (PostgresImage<'a>, Option<&'a ResourceRequirements>);

fn servers<'a>(pools: impl Iterator<Item = Pool<'a>>) -> Vec<OfServer<'a>> {
    let mut images = BTreeMap::new();
    for (image, resources) in pools {
        let mut limits = resources.into_iter().flat_map(|resources| resources.limits.iter());
        *images.entry(image).or_insert(true) &= limits.any(|(name, _)| name.starts_with("hugepages-"));
    }
    if images.is_empty() {
        images.insert(PostgresImage::named(defaults::POSTGRES_IMAGE), false);
    }
    let of = |(image, has_huge_pages): (PostgresImage<'a>, bool)| OfServer {
        image,
        server: Server::of(image.major()),
        has_huge_pages,
    };
    images.into_iter().map(of).collect()
}

fn pools<'a>(cx: &ClusterContext<'a>, database: &Database<'a>) -> Vec<Pool<'a>> {
    let pools = database.groups.iter().flat_map(|group| &group.pools);
    let spec = &database.template.spec;
    pools.map(|pool| (PostgresImage::of(cx.new.spec(), spec, pool), pool.fields.postgres.resources)).collect()
}

type Check = fn(&Path<'_>, &Written<'_>, &mut Reporter<'_>);

/// Checks all written parameters of a cluster.
pub(super) fn in_cluster(cx: &ClusterContext<'_>, report: &mut Reporter<'_>, check: Check) {
    let shared = cx.new.spec().databases.as_ref().and_then(|databases| databases.postgresql.as_ref());
    let shared = shared.map(|shared| &shared.parameters).filter(|shared| !shared.is_empty());
    if let Some(shared) = shared {
        let servers = servers(cx.new.databases.iter().flat_map(|database| pools(cx, database)));
        each(&SHARED, (shared, None), &servers, report, check);
    }
    cx.new.each_database(|path, database| {
        let own = database.template.spec.postgresql.as_ref();
        if let Some(own) = own.filter(|own| !own.parameters.is_empty()) {
            let (path, servers) =
                (path.field("spec.postgresql.parameters"), servers(pools(cx, database).into_iter()));
            each(&path, (&own.parameters, shared), &servers, report, check);
        }
    });
}

/// Checks all parameters of a standalone MultiShard.
pub(super) fn in_shard(cx: &ChildContext<'_>, report: &mut Reporter<'_>, check: Check) {
    let ChildSpec::MultiShard(shard) = cx.new.spec else { return };
    let containers = shard.pools.iter().map(|pool| &pool.postgres);
    let servers = servers(
        containers.map(|postgres| (PostgresImage::named(&postgres.image), Some(&postgres.resources))),
    );
    each(&OF_SHARD, (&shard.parameters, None), &servers, report, check);
}

fn each(
    path: &Path<'_>,
    (beside, inherited): (&StringMap, Option<&StringMap>),
    servers: &[OfServer<'_>],
    report: &mut Reporter<'_>,
    check: Check,
) {
    for (spelling, value) in beside {
        let written = Written { name: canonical(spelling), spelling, value, beside, inherited, servers };
        check(&path.key(spelling), &written, report);
    }
}

/// Declares the functions that apply a check to the parameters of a cluster and to those of a child.
macro_rules! checks {
    ($cluster:ident, $child:ident = $check:ident) => {
        fn $cluster(cx: &$crate::engine::rule::ClusterContext<'_>, report: &mut Reporter<'_>) {
            $crate::rules::parameters::written::in_cluster(cx, report, $check);
        }

        fn $child(cx: &$crate::engine::rule::ChildContext<'_>, report: &mut Reporter<'_>) {
            $crate::rules::parameters::written::in_shard(cx, report, $check);
        }
    };
}
pub(super) use checks;
