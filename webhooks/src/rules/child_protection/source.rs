//! Maps a field of a child to the field of the cluster from which it is derived.

use std::fmt;

use multigres_crds::kind::ChildKind;
use multigres_crds::names;
use multigres_crds::resolve::{Origin, table_groups};
use multigres_crds::v1alpha1::{Backup, CellTemplate, DatabaseTemplate, MultigresCluster};
use serde_json::Value;

use super::edits::FieldStep::{self, Field, Item};
use super::edits::Steps;

const CELLS: &str = "spec.cells.templates";

/// A child, and its cluster if it is known.
#[derive(Clone, Copy, Debug)]
pub struct FieldSource<'a> {
    /// Kind of the child.
    pub kind: ChildKind,
    /// The current spec of the child.
    pub spec: &'a Value,
    /// The cluster. None while the caches are incomplete; paths then contain names instead of indices.
    pub cluster: Option<&'a MultigresCluster>,
}

/// The item of a list in the cluster from which a child is derived.
#[derive(Clone, Copy, Debug)]
pub struct TemplateItem<'a> {
    /// Path of the list.
    pub list: &'static str,
    /// Index in the list. None if the cluster is unknown.
    pub index: Option<usize>,
    /// Name of the item.
    pub name: &'a str,
}

impl fmt::Display for TemplateItem<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { list, index, name } = self;
        match index {
            Some(index) => write!(f, "{list}[{index}]"),
            None => write!(f, "{list}[{name}]"),
        }
    }
}

impl FieldSource<'_> {
    /// The field of the cluster to change instead. None for fields that identify the child.
    pub fn of(&self, path: &[FieldStep<'_>]) -> Option<String> {
        match path {
            [Field("cluster" | "cell" | "database" | "tableGroup" | "shard" | "unit"), ..] => None,
            [
                Field(
                    "paused"
                    | "forceRolloutAt"
                    | "drillAt"
                    | "switchover"
                    | "persistentVolumeClaimRetentionPolicy",
                ),
                ..,
            ] => Some(join("spec", path)),
            [Field("pods"), Field("internalTlsSecretRef"), ..]
            | [Field("acceptsPlainText" | "plainTopology")] => Some("spec.tls.internal".to_owned()),
            [Field("pods"), Field("replaceLostMembers" | "replacedBackupClaims")] => {
                Some("spec.databases.replaceLostInstances".to_owned())
            }
            [Field("pods"), Field("singleInstancePool")] => Some("spec.databases.templates".to_owned()),
            [Field("pods"), Field("rehearsals"), ..] => Some("spec.changes.rehearse".to_owned()),
            [Field("pods"), Field("objectLabels"), ..] => Some(join("spec.observability", &path[1..])),
            [Field("pods"), rest @ ..] => Some(join("spec", rest)),
            [Field("globalTopology"), Field("rootPath")] => Some("spec.globalTopoServer.rootPath".to_owned()),
            [Field("globalTopology"), rest @ ..] => Some(join("spec.globalTopoServer.external", rest)),
            _ => Some(match self.kind {
                ChildKind::TopoServer if self.has("cell") => self.cell_etcd(path),
                ChildKind::TopoServer => join("spec.globalTopoServer.managedSpec", path),
                ChildKind::MultiCell => self.cell(path),
                ChildKind::MultiShard => self.shard(path),
                kind => component(kind, path),
            }),
        }
    }

    /// Describes what to change in the cluster in order to remove the child.
    pub fn removal(&self) -> String {
        match (self.template(), self.kind) {
            (Some(template), ChildKind::TopoServer) => format!("remove {template}.spec.topoServer there"),
            (Some(template), _) => format!("remove {template} there"),
            (None, ChildKind::TopoServer) => release("set spec.globalTopoServer.external"),
            (None, kind) => release(&format!("set spec.{}.managed to false", kind.section())),
        }
    }

    /// The item from which the child is derived. None if its section has only one child.
    pub fn template(&self) -> Option<TemplateItem<'_>> {
        match self.kind {
            ChildKind::MultiCell | ChildKind::MultiOrch if self.has("unit") => Some(self.database_template()),
            ChildKind::MultiCell | ChildKind::TopoServer if self.has("cell") => Some(self.cell_template()),
            ChildKind::MultiShard => Some(self.database_template()),
            _ => None,
        }
    }

    fn cell(&self, path: &[FieldStep<'_>]) -> String {
        let template = format!("{}.spec", self.cell_template());
        match path {
            [Field("readersCell")] => "spec.databases.templates".to_owned(),
            [Field("topology"), rest @ ..] => join(&(template + ".topoServer.external"), rest),
            [Field("multiGateway"), rest @ ..] if self.has("unit") => match rest {
                [Field("replicas" | "resources" | "service"), ..] => {
                    join(&format!("{}.spec.gateway", self.database_template()), rest)
                }
                _ => join(&template, path),
            },
            _ => join(&template, path),
        }
    }

    fn cell_etcd(&self, path: &[FieldStep<'_>]) -> String {
        let template = format!("{}.spec", self.cell_template());
        match path {
            [Field("placement"), ..] => join(&template, path),
            [Field("image" | "replicas" | "dataVolumeClaimTemplate" | "resources"), ..] => {
                join(&(template + ".topoServer.managedSpec"), path)
            }
            _ => template + ".topoServer.managedSpec",
        }
    }

    fn shard(&self, path: &[FieldStep<'_>]) -> String {
        let template = format!("{}.spec", self.database_template());
        let service = || {
            if self.has("unit") {
                format!("{template}.gateway.service")
            } else {
                self.gateway_template() + ".spec.multiGateway.service"
            }
        };
        match path {
            [Field("password"), Field("secretKeyRef"), rest @ ..] => {
                join(&(template + ".passwordSecretRef"), rest)
            }
            [Field("password"), ..] => template + ".passwordSecretRef",
            [Field("standing")] => template + ".dataVersion",
            [Field("directAccess"), Field("tls"), ..] => template + ".tls",
            [Field("directAccess"), ..] => template + ".directAccess",
            [Field("parameters"), ..] => join(&(template + ".postgresql"), path),
            [Field("pools"), Item(_), Field("pgctldImage")] => self.pgctld_image(&template),
            [Field("pools"), Item(_), Field("slotFailover")] => template + ".slotFailover",
            [Field("pools"), Item(index), rest @ ..] => self.pool(&template, *index, rest),
            [Field("databaseRecord"), ..] if !self.has("databaseRecord") => self.pools(&template),
            [Field("databaseRecord"), Field("port")] => service() + ".port",
            [Field("databaseRecord"), Field("readsPort")] => service() + ".reads",
            [Field("databaseRecord"), Field("tls")] => self.gateway_template() + ".spec.multiGateway.tls",
            [Field("databaseRecord"), Field("roles"), rest @ ..] => join(&(template + ".roles"), rest),
            [Field("pools" | "databaseRecord"), ..] => self.pools(&template),
            [Field("backup"), setting @ ..] if self.inherits_backup(setting) => join("spec", path),
            _ => join(&template, path),
        }
    }

    /// Path of the image with pgctld: that of the database, or of all databases.
    fn pgctld_image(&self, template: &str) -> String {
        let own = self.database().and_then(|database| database.spec.images.as_ref()?.pgctld.as_ref());
        own.map_or_else(|| "spec.databases.images.pgctld".to_owned(), |_| format!("{template}.images.pgctld"))
    }

    /// Path of the list with the shard's pools.
    fn pools(&self, template: &str) -> String {
        let group = self.text("/tableGroup");
        let groups = self.database().map_or_else(Vec::new, |database| table_groups(&database.spec));
        match groups.iter().find(|source| source.name == group).and_then(|source| source.index) {
            Some(index) => format!("{template}.tableGroups[{index}].shardTemplate.pools"),
            None if self.database().is_some_and(|it| it.spec.is_short()) => format!("{template}.instances"),
            None => format!("{template}.pools"),
        }
    }

    fn pool(&self, template: &str, index: usize, path: &[FieldStep<'_>]) -> String {
        let Some(origin) = self.pool_origin(index) else { return self.pools(template) };
        let (entry, member) = match origin {
            Origin::Short { .. } => {
                let is_reader = self.text(&format!("/pools/{index}/type")) == "readOnly";
                return match path {
                    [Field("replicas")] if is_reader => format!("{template}.readReplicas"),
                    [Field("replicas")] => format!("{template}.instances"),
                    [Field("dataVolumeClaimTemplate"), Field("resources"), ..] => {
                        format!("{template}.storage")
                    }
                    [Field("dataVolumeClaimTemplate"), Field("storageClassName" | "growUpTo")]
                    | [Field("postgres"), Field("resources"), ..] => join(template, &path[1..]),
                    [Field(name), Field("image")] => format!("{template}.images.{name}"),
                    [Field("placement" | "podLabels" | "podAnnotations" | "serviceAccountName"), ..] => {
                        join(template, path)
                    }
                    _ => template.to_owned(),
                };
            }
            Origin::Primary { entry } => (entry, "primary"),
            Origin::Replica { entry } => (entry, "replica"),
            Origin::Pool { group, pool } => {
                let pool = format!("{template}.tableGroups[{group}].shardTemplate.pools[{pool}]");
                return match path {
                    [Field("primaryPreferred"), ..] => pool,
                    _ => self.member(&pool, origin, path),
                };
            }
        };
        let entry = format!("{template}.pools[{entry}]");
        match path {
            [Field("name" | "type" | "primaryPreferred"), ..] => entry,
            [Field("cell"), ..] => join(&entry, path),
            _ => self.member(&format!("{entry}.{member}"), origin, path),
        }
    }

    /// Path of a pool's field, with the spelling of the pooler that the cluster uses.
    fn member(&self, pool: &str, origin: Origin, path: &[FieldStep<'_>]) -> String {
        match path {
            [Field("multiPooler"), rest @ ..] if self.spells_multipooler(origin) => {
                join(&format!("{pool}.multipooler"), rest)
            }
            _ => join(pool, path),
        }
    }

    fn spells_multipooler(&self, origin: Origin) -> bool {
        let Some(database) = self.database() else { return false };
        let spec = &database.spec;
        match origin {
            Origin::Short { .. } => None,
            Origin::Primary { entry } => spec.pools[entry].primary.as_ref().map(|member| &member.multipooler),
            Origin::Replica { entry } => spec.pools[entry].replica.as_ref().map(|member| &member.multipooler),
            Origin::Pool { group, pool } => {
                Some(&spec.table_groups[group].shard_template.pools[pool].multipooler)
            }
        }
        .is_some_and(Option::is_some)
    }

    fn pool_origin(&self, index: usize) -> Option<Origin> {
        let (group, name) = (self.text("/tableGroup"), self.text(&format!("/pools/{index}/name")));
        let groups = table_groups(&self.database()?.spec);
        let pools = &groups.iter().find(|source| source.name == group)?.pools;
        pools.iter().find(|pool| *pool.name == *name).map(|pool| pool.origin)
    }

    /// True if the database inherits a backup setting from the cluster.
    fn inherits_backup(&self, setting: &[FieldStep<'_>]) -> bool {
        let sets = |backup: Option<&Backup>| {
            backup.is_some_and(|backup| match setting {
                [Field("schedules"), ..] => backup.schedules.is_some(),
                [Field("retention"), ..] => backup.retention.is_some(),
                [Field("drill"), ..] => backup.drill.is_some(),
                [Field("compression"), ..] => backup.compression.is_some(),
                [Field("ifExists"), ..] => backup.if_exists.is_some(),
                [Field("takeOverFrom"), ..] => backup.take_over_from.is_some(),
                [Field("acceptGapAt"), ..] => backup.accept_gap_at.is_some(),
                _ => backup.has_location(),
            })
        };
        self.cluster.is_some_and(|cluster| sets(cluster.spec.backup.as_ref()))
            && self.database().is_some_and(|database| !sets(database.spec.backup.as_ref()))
    }

    fn cell_template(&self) -> TemplateItem<'_> {
        let name = self.text("/cell");
        let index = self.cells().iter().position(|template| template.name == name);
        TemplateItem { list: CELLS, index, name }
    }

    /// Path of the cell whose gateway is in the connection settings of the database.
    fn gateway_template(&self) -> String {
        let (cluster, host) = (self.text("/cluster"), self.text("/databaseRecord/host"));
        let service = host.split('.').next().unwrap_or_default();
        let (database, table_group, shard) =
            (self.database_name(), self.text("/tableGroup"), self.text("/shard"));
        let unit = names::Shard { cluster, database, table_group, shard, version: 1 };
        let gateway = |cell: &str| {
            if self.has("unit") { unit.multigateway(cell) } else { names::multigateway(cluster, cell) }
        };
        let index = self.cells().iter().position(|cell| gateway(&cell.name) == service);
        TemplateItem { list: CELLS, index, name: service }.to_string()
    }

    fn cells(&self) -> &[CellTemplate] {
        self.cluster.map_or(&[], |cluster| &cluster.spec.cells.templates)
    }

    fn database_template(&self) -> TemplateItem<'_> {
        let name = self.database_name();
        let index = self.databases().iter().position(|database| database.name == name);
        TemplateItem { list: "spec.databases.templates", index, name }
    }

    fn database(&self) -> Option<&DatabaseTemplate> {
        self.cluster?.spec.database(self.database_name())
    }

    fn databases(&self) -> &[DatabaseTemplate] {
        let databases = self.cluster.and_then(|cluster| cluster.spec.databases.as_ref());
        databases.map_or(&[], |databases| &databases.templates)
    }

    fn database_name(&self) -> &str {
        self.text(if self.kind == ChildKind::MultiShard { "/database" } else { "/unit/database" })
    }

    /// True if the child has an optional field.
    fn has(&self, field: &str) -> bool {
        !matches!(self.spec[field], Value::Null | Value::Bool(false))
    }

    fn text(&self, pointer: &str) -> &str {
        self.spec.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }
}

/// Path of the cluster's field for a field of a component. Most fields have the same name in the section of the
/// component. A test checks that the paths for all fields of all kinds exist.
fn component(kind: ChildKind, path: &[FieldStep<'_>]) -> String {
    let template = format!("spec.{}.spec", kind.section());
    match path {
        [Field("cells"), Item(_), Field("placement"), rest @ ..] => join(&(template + ".placement"), rest),
        [Field("cells" | "bringUpCell"), ..] => CELLS.to_owned(),
        [Field("databases"), ..] => "spec.databases.templates".to_owned(),
        _ => join(&template, path),
    }
}

fn join(base: &str, path: &[FieldStep<'_>]) -> String {
    format!("{base}{}", Steps(path))
}

fn release(how: &str) -> String {
    format!("{how} there first, which releases it")
}

#[cfg(test)]
mod tests {
    use multigres_crds::schema::crds;
    use serde_json::{json, to_value};

    use super::*;
    use crate::document::path::FieldPath;
    use crate::testing::reviews::{children, cluster, sharded_cluster};
    use crate::testing::{cell_etcd, edited, with_databases};

    /// The schema of a kind.
    fn schema(kind: &str) -> Value {
        let crd = crds().into_iter().find(|crd| crd.spec.names.kind == kind).unwrap();
        to_value(&crd.spec.versions[0]).unwrap().pointer("/schema/openAPIV3Schema").unwrap().clone()
    }

    /// Calls `f` with every scalar, list and map of a schema, and with one key of each map.
    fn each_leaf<'s>(schema: &'s Value, at: &mut Vec<FieldStep<'s>>, f: &mut dyn FnMut(&[FieldStep<'s>])) {
        let (properties, items) = (schema["properties"].as_object(), schema.get("items"));
        let values = schema.get("additionalProperties").filter(|values| values.is_object());
        if properties.is_none() {
            f(at);
        }
        let of_map = values.map(|values| (Field("key"), values));
        let of_list = items.map(|items| (Item(0), items));
        let of_object = properties.into_iter().flatten().map(|(name, field)| (Field(name.as_str()), field));
        for (step, field) in of_object.chain(of_list).chain(of_map) {
            at.push(step);
            each_leaf(field, at, f);
            at.pop();
        }
    }

    /// True if a schema has a field at this path.
    fn has_field(schema: &Value, path: &str) -> bool {
        let path = FieldPath::parse(path);
        let found = path.names().iter().try_fold(schema, |schema, name| {
            if name.parse::<usize>().is_ok() { schema.get("items") } else { None }
                .or_else(|| schema.get("properties")?.get(&**name))
                .or_else(|| schema.get("additionalProperties").filter(|values| values.is_object()))
        });
        found.is_some()
    }

    #[test]
    fn every_field_of_a_child_has_a_source_in_the_cluster() {
        let cluster_schema = schema("MultigresCluster");
        let units =
            serde_json::from_value(edited(with_databases("*a a b"), &[cell_etcd(&json!({}))])).unwrap();
        for (cluster, kind) in [cluster(), sharded_cluster(), units]
            .iter()
            .flat_map(|cluster| ChildKind::ALL.map(|kind| (cluster, kind)))
        {
            let (child, schema) = (children(kind, cluster).pop().unwrap(), schema(kind.as_str()));
            let source = FieldSource { kind, spec: &child["spec"], cluster: Some(cluster) };
            let mut leaves = 0;
            each_leaf(&schema["properties"]["spec"], &mut Vec::new(), &mut |path| {
                leaves += 1;
                let field = format!("{} spec{}", kind.as_str(), Steps(path));
                match source.of(path) {
                    Some(found) => assert!(has_field(&cluster_schema, &found), "{field}: {found}"),
                    None => assert!(
                        ["cluster", "cell", "database", "tableGroup", "shard", "unit"]
                            .map(Field)
                            .contains(&path[0]),
                        "{field}"
                    ),
                }
            });
            assert!(leaves > 20, "{kind:?}: {leaves}");
        }
        assert!(!has_field(&cluster_schema, "spec.cells.templates[0].spec.nothing"));
    }

    #[test]
    fn a_unit_comes_from_its_database_and_an_etcd_from_its_cell() {
        let cluster =
            serde_json::from_value(edited(with_databases("*a a b"), &[cell_etcd(&json!({}))])).unwrap();
        let (database, etcd) = ("spec.databases.templates[1]", "spec.cells.templates[0].spec.topoServer");
        let gateway = |field| [Field("multiGateway"), Field(field)];
        let record = |field| [Field("databaseRecord"), Field(field)];
        for (kind, path, field, removed) in [
            (
                ChildKind::MultiCell,
                &gateway("replicas")[..],
                format!("{database}.spec.gateway.replicas"),
                database,
            ),
            (
                ChildKind::MultiCell,
                &gateway("image"),
                "spec.cells.templates[1].spec.multiGateway.image".into(),
                database,
            ),
            (ChildKind::MultiOrch, &[Field("image")], "spec.orchestrator.spec.image".into(), database),
            (
                ChildKind::MultiShard,
                &record("port"),
                format!("{database}.spec.gateway.service.port"),
                database,
            ),
            (
                ChildKind::MultiShard,
                &record("tls"),
                "spec.cells.templates[0].spec.multiGateway.tls".into(),
                database,
            ),
            (ChildKind::TopoServer, &[Field("image")], format!("{etcd}.managedSpec.image"), etcd),
        ] {
            let child = children(kind, &cluster).pop().unwrap();
            let source = FieldSource { kind, spec: &child["spec"], cluster: Some(&cluster) };
            assert_eq!((source.of(path), source.removal()), (Some(field), format!("remove {removed} there")));
        }
    }

    #[test]
    fn the_source_of_a_field_is_the_one_that_is_set() {
        let mut cluster = cluster();
        cluster.spec.backup = serde_json::from_value(json!({"s3": {"bucket": "b", "region": "r"}})).unwrap();
        let shard = &children(ChildKind::MultiShard, &cluster)[0];
        let source =
            FieldSource { kind: ChildKind::MultiShard, spec: &shard["spec"], cluster: Some(&cluster) };
        let of = |path: &[FieldStep<'_>]| source.of(path).unwrap();
        assert_eq!(of(&[Field("backup"), Field("s3"), Field("bucket")]), "spec.backup.s3.bucket");
        assert_eq!(of(&[Field("databaseRecord"), Field("cells")]), "spec.databases.templates[0].spec.pools");
        assert_eq!(
            of(&[Field("parameters"), Field("work_mem")]),
            "spec.databases.templates[0].spec.postgresql.parameters.work_mem"
        );
        let role = [Field("databaseRecord"), Field("roles"), Item(1), Field("access")];
        assert_eq!(of(&role), "spec.databases.templates[0].spec.roles[1].access");
        let pgctld = [Field("pools"), Item(0), Field("pgctldImage")];
        assert_eq!(of(&pgctld), "spec.databases.images.pgctld");
        assert_eq!(
            of(&[Field("databaseRecord"), Field("port")]),
            "spec.cells.templates[0].spec.multiGateway.service.port"
        );
    }
}
