//! Finds blocks that occur in many places, such as images or names of cells, in a cluster and in its children.
//!
//! A rule for such a block is written once. It applies to clusters and to standalone children, whose blocks are listed in
//! [`child`](crate::engine::child).

#[cfg(test)]
mod tests;

use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use multigres_crds::v1alpha1::{
    Backup, Container, DatabaseImages, GatewayService, GatewayTls, ImportFrom, LocalObjectReference,
    NetworkPolicySettings, Observability, Placement, PodObservability, PrimaryService, ResolvedContainer,
    ResourceRequirements, RestoreFrom, S3Backup, SecretKeyReference, SecretMetadata, StringMap, TopologyTls,
    Unit, VolumeClaimTemplate,
};

use crate::document::path::{Path, PathSet};
use crate::engine::contents::Contents;
use crate::engine::findings::{Findings, Reporter};
use crate::engine::pods::{Pods, pods};
use crate::engine::view::View;

/// A rule's check for a block and its path.
pub(crate) type Check<T> = fn(&Path<'_>, &T, &mut Reporter<'_>);

/// Declares the types of blocks.
macro_rules! blocks {
    ($($(#[doc = $doc:literal])+ $name:ident: $variant:ident($type:ty),)+) => {
        /// A block of any type.
        #[derive(Clone, Copy)]
        pub(crate) enum Field<'a> {
            $($(#[doc = $doc])+ $variant(&'a $type),)+
        }

        /// The checks of a rule, by type of block.
        #[derive(Clone, Copy)]
        pub(crate) struct FieldChecks {
            $($(#[doc = $doc])+ pub $name: Option<Check<$type>>,)+
        }

        impl FieldChecks {
            pub const NONE: Self = Self { $($name: None,)+ };
        }

        /// The checks of all rules, by type of block, so that each block is visited only once.
        #[derive(Default)]
        pub(crate) struct ChecksByField {
            $($name: Vec<(&'static str, Check<$type>)>,)+
        }

        impl ChecksByField {
            pub fn add(&mut self, rule: &'static str, checks: &FieldChecks) {
                $(self.$name.extend(checks.$name.map(|check| (rule, check)));)+
            }

            /// True if there are no checks.
            pub fn is_empty(&self) -> bool {
                $(self.$name.is_empty())&&+
            }

            /// Applies the checks to a block.
            pub fn check(&self, path: &Path<'_>, field: Field<'_>, unknown: &PathSet, findings: &mut Findings) {
                match field {
                    $(Field::$variant(it) => {
                        for (rule, check) in &self.$name {
                            check(path, it, &mut findings.of(rule, unknown));
                        }
                    })+
                }
            }
        }
    };
}

blocks! {
    /// The name of a cell.
    cell_name: CellName(str),
    /// The name of a pool.
    pool_name: PoolName(str),
    /// The name of a database.
    database_name: DatabaseName(str),
    /// The name of a table group.
    table_group_name: TableGroupName(str),
    /// A prefix of keys in an etcd.
    root_path: RootPath(str),
    /// The endpoints of an etcd.
    address: Address(str),
    /// An image.
    image: Image(str),
    /// CPU and memory of a container.
    resources: Resources(ResourceRequirements),
    /// A volume claim.
    claim: Claim(VolumeClaimTemplate),
    /// The name of a StorageClass.
    class: Class(str),
    /// Backups of a database.
    backup: Backup(Backup),
    /// A bucket with backups.
    bucket: Bucket(S3Backup),
    /// The backup from which a database is created.
    restore: Restore(RestoreFrom),
    /// Labels of pods or Secrets, in addition to the operator's own.
    labels: Labels(StringMap),
    /// Labels of a PodMonitor, in addition to the operator's own.
    monitor_labels: MonitorLabels(StringMap),
    /// Labels of all objects of a cluster, in addition to the operator's own.
    object_labels: ObjectLabels(StringMap),
    /// Annotations of created objects.
    annotations: Annotations(StringMap),
    /// A placement.
    placement: Placement(Placement),
    /// The Service of a gateway.
    service: Service(GatewayService),
    /// The Service of a primary.
    primary_service: PrimaryService(PrimaryService),
    /// The name of another object.
    name: Name(str),
    /// A key of a Secret.
    secret_key: SecretKey(str),
    /// Address ranges.
    ranges: Ranges([String]),
    /// Image pull secrets.
    pull_secrets: PullSecrets([LocalObjectReference]),
    /// Peers of a NetworkPolicy.
    peers: Peers([NetworkPolicyPeer]),
    /// Time between two scrapes.
    interval: Interval(str),
    /// Time after which a gateway cancels a statement.
    timeout: Timeout(str),
}

/// A callback for each block.
pub(crate) type Visit<'v> = &'v mut dyn FnMut(&Path<'_>, Field<'_>);
/// A callback for each set of pods.
pub(crate) type VisitPods<'v, 'a> = &'v mut dyn FnMut(&Path<'_>, Pods<'a>);

/// An object that contains blocks.
pub(crate) trait Fields<'a> {
    /// Calls `visit` with the fields of each set of pods, and their path.
    fn each_pods(&self, visit: VisitPods<'_, 'a>);

    /// Calls `visit` with each block that is set, and its path.
    fn each_field(&self, visit: Visit<'_>);
}

impl<'a> Fields<'a> for View<'a> {
    fn each_pods(&self, visit: VisitPods<'_, 'a>) {
        let spec = self.spec();
        if let Some(etcd) = &spec.global_topo_server.managed_spec {
            visit(&Path::new("spec.globalTopoServer.managedSpec"), pods!(etcd, &["etcd"]));
        }
        if let Some(admin) = spec.admin.as_ref().and_then(|admin| admin.spec.as_ref()) {
            visit(&Path::new("spec.admin.spec"), pods!(admin, &["multiadmin"]));
        }
        if let Some(orch) = spec.orchestrator.as_ref().and_then(|orch| orch.spec.as_ref()) {
            visit(&Path::new("spec.orchestrator.spec"), pods!(orch, &["multiorch"]));
        }
        self.each_cell(|path, cell| visit(&path.field("spec"), pods!(cell.spec, &["multigateway"])));
        self.each_written(|path, pool| visit(path, pool.pods));
    }

    fn each_field(&self, visit: Visit<'_>) {
        let spec = self.spec();
        // Etcd and the backups inherit this class, and are not blamed for it.
        let shared = spec.shared_class();
        let of_pools = visit;
        let visit: Visit<'_> = &mut |path, field| {
            if !matches!(field, Field::Class(class) if Some(class) == shared) {
                of_pools(path, field);
            }
        };
        let topology = &spec.global_topo_server;
        let path = Path::new("spec.globalTopoServer");
        visit(&path.field("rootPath"), Field::RootPath(&topology.root_path));
        if let Some(external) = &topology.external {
            let path = path.field("external");
            if let Some(address) = &external.address {
                visit(&path.field("address"), Field::Address(address));
            }
            topology_tls(&path, external.tls.as_ref(), visit);
        }
        pull_secrets(&Path::new("spec"), &spec.image_pull_secrets, visit);
        clients(&Path::new("spec"), spec.network_policy.as_deref(), visit);
        observability(&Path::new("spec"), spec.observability.as_deref(), visit);
        if let Some(etcd) = &topology.managed_spec {
            let path = path.field("managedSpec");
            container(&path, etcd.image.as_ref(), etcd.resources.as_ref(), visit);
            claim(&path, etcd.data_volume_claim_template.as_ref(), visit);
        }
        if let Some(admin) = spec.admin.as_ref().and_then(|admin| admin.spec.as_ref()) {
            container(&Path::new("spec.admin.spec"), admin.image.as_ref(), admin.resources.as_ref(), visit);
        }
        if let Some(orch) = spec.orchestrator.as_ref().and_then(|orch| orch.spec.as_ref()) {
            container(
                &Path::new("spec.orchestrator.spec"),
                orch.image.as_ref(),
                orch.resources.as_ref(),
                visit,
            );
        }
        backups(&Path::new("spec"), spec.backup.as_ref(), visit);
        cells(self, visit);
        databases(self, visit);
        pools(self, of_pools);
        self.each_pods(&mut |path, pods| pod_fields(path, pods, of_pools));
    }
}

// Each of the following functions calls `visit` with the blocks of one part of an object.

fn cells(view: &View<'_>, visit: Visit<'_>) {
    if let Some(image) = &view.spec().cells.multi_gateway_image {
        visit(&Path::new("spec.cells.multiGatewayImage"), Field::Image(image));
    }
    view.each_cell(|path, cell| {
        visit(&path.field("name"), Field::CellName(&cell.name));
        let path = path.field("spec");
        if let Some(gateway) = &cell.spec.multi_gateway {
            let path = path.field("multiGateway");
            container(&path, gateway.image.as_ref(), gateway.resources.as_ref(), visit);
            if let Some(service) = &gateway.service {
                gateway_service(&path.field("service"), service, visit);
            }
            gateway_tls(&path, gateway.tls.as_ref(), visit);
            if let Some(timeout) = &gateway.statement_timeout {
                visit(&path.field("statementTimeout"), Field::Timeout(timeout));
            }
        }
        if let Some(etcd) = cell.spec.topo_server.as_ref().and_then(|topology| topology.managed_spec.as_ref())
        {
            let path = path.field("topoServer.managedSpec");
            container(&path, etcd.image.as_ref(), etcd.resources.as_ref(), visit);
            claim(&path, etcd.data_volume_claim_template.as_ref(), visit);
        }
        if let Some(own) = cell.spec.topo_server.as_ref().and_then(|topology| topology.external.as_ref()) {
            let path = path.field("topoServer.external");
            visit(&path.field("address"), Field::Address(&own.address));
            visit(&path.field("rootPath"), Field::RootPath(&own.root_path));
            topology_tls(&path, own.tls.as_ref(), visit);
        }
    });
}

fn databases(view: &View<'_>, visit: Visit<'_>) {
    let shared = view.spec().databases.as_ref().and_then(|databases| databases.images.as_ref());
    images(&Path::new("spec.databases.images"), shared, visit);
    if let Some(class) = view.spec().databases.as_ref().and_then(|it| it.backup_storage_class_name.as_ref()) {
        visit(&Path::new("spec.databases.backupStorageClassName"), Field::Class(class));
    }
    view.each_database(|path, database| {
        visit(&path.field("name"), Field::DatabaseName(&database.template.name));
        database.each_group(path, |path, group| {
            visit(&path.field("name"), Field::TableGroupName(&group.name));
        });
        database.each_full_pool(path, |path, pool| {
            if let Some(name) = &pool.name {
                visit(&path.field("name"), Field::PoolName(name));
            }
        });
        let spec = &database.template.spec;
        let path = path.field("spec");
        images(&path.field("images"), spec.images.as_ref(), visit);
        if let Some(exporter) = &spec.postgres_exporter {
            let path = path.field("postgresExporter");
            container(&path, exporter.image.as_ref(), exporter.resources.as_ref(), visit);
        }
        if let Some(gateway) = &spec.gateway {
            let path = path.field("gateway");
            container(&path, None, gateway.resources.as_ref(), visit);
            // This Service has another default type, so rules check it as a whole when it is resolved.
            if let Some(service) = &gateway.service {
                service_fields(&path.field("service"), service, visit);
            }
        }
        primary_service(&path, spec.primary_service.as_deref(), visit);
        gateway_tls(&path, spec.tls.as_ref(), visit);
        backups(&path, spec.backup.as_ref(), visit);
        restore(&path, spec.restore_from.as_deref(), visit);
        import(&path, spec.import_from.as_deref(), visit);
        if let Some(password) = &spec.password_secret_ref {
            secret_key(&path.field("passwordSecretRef"), password, visit);
        }
        contents(&Contents::of(database.template), &path, visit);
    });
}

fn pools(view: &View<'_>, visit: Visit<'_>) {
    for database in &view.databases {
        let first = database.groups.first().and_then(|group| group.pools.first());
        let Some(pool) = first.filter(|pool| pool.is_short()) else { continue };
        let template = database.path();
        container(&template.field("spec"), None, pool.fields.postgres.resources, visit);
        volume(&template.field("spec"), pool.claim(), visit);
    }
    view.each_written(|path, pool| {
        let containers: [(&str, Option<&Container>); 3] = [
            ("postgres", pool.postgres),
            ("multiPooler", pool.multi_pooler),
            ("multipooler", pool.multipooler),
        ];
        for (field, written) in containers {
            if let Some(written) = written {
                container(&path.field(field), written.image.as_ref(), written.resources.as_ref(), visit);
            }
        }
        claim(path, pool.claim, visit);
    });
}

fn images(path: &Path<'_>, images: Option<&DatabaseImages>, visit: Visit<'_>) {
    let Some(images) = images else { return };
    for (field, image) in [
        ("postgres", &images.postgres),
        ("pgctld", &images.pgctld),
        ("multiPooler", &images.multi_pooler),
        ("multipooler", &images.multipooler),
        ("postgresExporter", &images.postgres_exporter),
    ] {
        if let Some(image) = image {
            visit(&path.field(field), Field::Image(image));
        }
    }
}

pub(super) fn resolved_container(path: &Path<'_>, of: &ResolvedContainer, visit: Visit<'_>) {
    container(path, Some(&of.image), Some(&of.resources), visit);
}

pub(super) fn container(
    path: &Path<'_>,
    image: Option<&String>,
    resources: Option<&ResourceRequirements>,
    visit: Visit<'_>,
) {
    if let Some(image) = image {
        visit(&path.field("image"), Field::Image(image));
    }
    if let Some(resources) = resources {
        visit(&path.field("resources"), Field::Resources(resources));
    }
}

pub(super) fn claim(path: &Path<'_>, claim: Option<&VolumeClaimTemplate>, visit: Visit<'_>) {
    volume(&path.field("dataVolumeClaimTemplate"), claim, visit);
}

fn volume(path: &Path<'_>, claim: Option<&VolumeClaimTemplate>, visit: Visit<'_>) {
    let Some(claim) = claim else { return };
    visit(path, Field::Claim(claim));
    class(path, claim, visit);
}

fn class(path: &Path<'_>, claim: &VolumeClaimTemplate, visit: Visit<'_>) {
    if let Some(class) = &claim.storage_class_name {
        visit(&path.field("storageClassName"), Field::Class(class));
    }
}

pub(super) fn backups(path: &Path<'_>, backup: Option<&Backup>, visit: Visit<'_>) {
    let Some(backup) = backup else { return };
    let path = path.field("backup");
    visit(&path, Field::Backup(backup));
    bucket(&path, backup.s3.as_ref(), visit);
    let Some(volume) = &backup.filesystem else { return };
    class(&path.field("filesystem.volumeClaimTemplate"), &volume.volume_claim_template, visit);
    if let Some(key) = volume.encryption_key_secret_ref.as_deref() {
        secret_key(&path.field("filesystem.encryptionKeySecretRef"), key, visit);
    }
}

pub(super) fn restore(path: &Path<'_>, from: Option<&RestoreFrom>, visit: Visit<'_>) {
    let Some(from) = from else { return };
    let path = path.field("restoreFrom");
    visit(&path, Field::Restore(from));
    let Some(repository) = &from.repository else { return };
    let path = path.field("repository");
    bucket(&path, repository.s3.as_ref(), visit);
    if let Some(claim) = &repository.claim {
        visit(&path.field("claim.name"), Field::Name(&claim.name));
        if let Some(key) = &claim.encryption_key_secret_ref {
            secret_key(&path.field("claim.encryptionKeySecretRef"), key, visit);
        }
    }
}

pub(super) fn import(path: &Path<'_>, from: Option<&ImportFrom>, visit: Visit<'_>) {
    if let Some(secret) = from.and_then(|from| from.secret_ref.as_ref()) {
        visit(&path.field("importFrom.secretRef.name"), Field::Name(&secret.name));
    }
}

fn bucket(path: &Path<'_>, s3: Option<&S3Backup>, visit: Visit<'_>) {
    let Some(s3) = s3 else { return };
    let path = path.field("s3");
    visit(&path, Field::Bucket(s3));
    if let Some(key) = &s3.encryption_key_secret_ref {
        secret_key(&path.field("encryptionKeySecretRef"), key, visit);
    }
    if let Some(keys) = &s3.credentials_keys {
        let path = path.field("credentialsKeys");
        for (field, key) in keys.fields().into_iter().filter_map(|(field, key)| Some((field, key?))) {
            visit(&path.field(field), Field::SecretKey(key));
        }
    }
    for (field, secret) in
        [("credentialsSecretRef.name", &s3.credentials_secret_ref), ("caSecretRef.name", &s3.ca_secret_ref)]
    {
        if let Some(secret) = secret {
            visit(&path.field(field), Field::Name(&secret.name));
        }
    }
}

pub(super) fn pod_fields(path: &Path<'_>, pods: Pods<'_>, visit: Visit<'_>) {
    if !pods.labels.is_empty() {
        visit(&path.field("podLabels"), Field::Labels(pods.labels));
    }
    if !pods.annotations.is_empty() {
        visit(&path.field("podAnnotations"), Field::Annotations(pods.annotations));
    }
    placement(path, pods.placement, visit);
    if let Some(account) = pods.service_account {
        visit(&path.field("serviceAccountName"), Field::Name(account));
    }
}

pub(super) fn placement(path: &Path<'_>, placement: Option<&Placement>, visit: Visit<'_>) {
    if let Some(placement) = placement {
        visit(&path.field("placement"), Field::Placement(placement));
    }
}

pub(super) fn gateway_service(path: &Path<'_>, service: &GatewayService, visit: Visit<'_>) {
    visit(path, Field::Service(service));
    service_fields(path, service, visit);
}

fn service_fields(path: &Path<'_>, service: &GatewayService, visit: Visit<'_>) {
    visit(&path.field("annotations"), Field::Annotations(&service.annotations));
    visit(&path.field("loadBalancerSourceRanges"), Field::Ranges(&service.load_balancer_source_ranges));
}

pub(super) fn primary_service(path: &Path<'_>, service: Option<&PrimaryService>, visit: Visit<'_>) {
    let Some(service) = service else { return };
    let path = path.field("primaryService");
    visit(&path, Field::PrimaryService(service));
    visit(&path.field("annotations"), Field::Annotations(&service.annotations));
    visit(&path.field("loadBalancerSourceRanges"), Field::Ranges(&service.load_balancer_source_ranges));
}

pub(super) fn unit(path: &Path<'_>, unit: Option<&Unit>, visit: Visit<'_>) {
    if let Some(unit) = unit {
        visit(&path.field("unit.database"), Field::DatabaseName(&unit.database));
        visit(&path.field("unit.tableGroup"), Field::TableGroupName(&unit.table_group));
    }
}

pub(super) fn gateway_tls(path: &Path<'_>, tls: Option<&GatewayTls>, visit: Visit<'_>) {
    if let Some(tls) = tls {
        visit(&path.field("tls.secretRef.name"), Field::Name(&tls.secret_ref.name));
    }
}

pub(super) fn topology_tls(path: &Path<'_>, tls: Option<&TopologyTls>, visit: Visit<'_>) {
    let Some(tls) = tls else { return };
    for (field, secret) in [
        ("tls.caSecretRef.name", &tls.ca_secret_ref),
        ("tls.clientCertSecretRef.name", &tls.client_cert_secret_ref),
    ] {
        if let Some(secret) = secret {
            visit(&path.field(field), Field::Name(&secret.name));
        }
    }
}

pub(super) fn pull_secrets(path: &Path<'_>, secrets: &[LocalObjectReference], visit: Visit<'_>) {
    let list = path.field("imagePullSecrets");
    visit(&list, Field::PullSecrets(secrets));
    for (index, secret) in secrets.iter().enumerate() {
        visit(&list.item(index, &secret.name).field("name"), Field::Name(&secret.name));
    }
}

pub(super) fn clients(path: &Path<'_>, policy: Option<&NetworkPolicySettings>, visit: Visit<'_>) {
    if let Some(policy) = policy {
        visit(&path.field("networkPolicy.clients"), Field::Peers(&policy.clients));
    }
}

fn observability(path: &Path<'_>, settings: Option<&Observability>, visit: Visit<'_>) {
    let Some(settings) = settings else { return };
    let path = path.field("observability");
    visit(&path.field("clients"), Field::Peers(&settings.clients));
    visit(&path.field("objectLabels"), Field::ObjectLabels(&settings.object_labels));
    let Some(monitor) = &settings.pod_monitor else { return };
    let path = path.field("podMonitor");
    visit(&path.field("labels"), Field::MonitorLabels(&monitor.labels));
    if let Some(interval) = &monitor.interval {
        visit(&path.field("interval"), Field::Interval(interval));
    }
}

pub(super) fn pod_observability(path: &Path<'_>, settings: Option<&PodObservability>, visit: Visit<'_>) {
    if let Some(settings) = settings {
        visit(&path.field("observability.clients"), Field::Peers(&settings.clients));
    }
}

pub(super) fn contents(of: &Contents<'_>, spec: &Path<'_>, visit: Visit<'_>) {
    metadata(spec, of.secret, visit);
    of.each_further(spec, |path, further| visit(&path.field("name"), Field::DatabaseName(&further.name)));
    of.each_role(spec, |path, role, _| {
        metadata(path, role.connection_secret.as_deref(), visit);
        if let Some(password) = &role.password_secret_ref {
            secret_key(&path.field("passwordSecretRef"), password, visit);
        }
    });
}

fn metadata(parent: &Path<'_>, secret: Option<&SecretMetadata>, visit: Visit<'_>) {
    if let Some(secret) = secret {
        visit(&parent.field("connectionSecret.labels"), Field::Labels(&secret.labels));
        visit(&parent.field("connectionSecret.annotations"), Field::Annotations(&secret.annotations));
    }
}

pub(super) fn secret_key(path: &Path<'_>, secret: &SecretKeyReference, visit: Visit<'_>) {
    visit(&path.field("name"), Field::Name(&secret.name));
    visit(&path.field("key"), Field::SecretKey(&secret.key));
}
