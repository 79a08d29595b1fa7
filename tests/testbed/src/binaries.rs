//! The programs of a control plane and of its clients.
//!
//! Go and a module proxy suffice: every program can be built from a module under `gomod/` whose `go.sum` pins all
//! of its sources. Where `micromamba` exists, the largest ones come from conda-forge instead. The programs are kept in
//! the cache. Those in `KUBEBUILDER_ASSETS` take precedence.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use crate::command::run;
use crate::components::GOGC;
use crate::{cache, conda};

/// Flags of every build. Go's cache shares a compiled package only between builds with the same flags. The programs
/// are linked without debug information, so none is generated.
const BUILD_FLAGS: [&str; 3] = ["-mod=readonly", "-trimpath", "-gcflags=all=-dwarf=false"];

/// A Go module that pins the sources of some programs, or contains sources of its own.
#[derive(Debug)]
struct Module {
    name: &'static str,
    go_mod: &'static str,
    go_sum: &'static str,
    ldflags: &'static str,
    /// Files with their contents, as far as the module has its own sources.
    sources: &'static [(&'static str, &'static str)],
}

/// The module in a directory under `gomod/`.
macro_rules! module {
    ($name:literal, $ldflags:expr $(, $source:literal)*) => {
        Module {
            name: $name,
            go_mod: include_str!(concat!("../gomod/", $name, "/go.mod")),
            go_sum: include_str!(concat!("../gomod/", $name, "/go.sum")),
            ldflags: $ldflags,
            sources: &[$(($source, include_str!(concat!("../gomod/", $name, "/", $source)))),*],
        }
    };
}

/// Flags that omit symbols, which makes the programs smaller by a third.
const STRIPPED: &str = "-s -w";

/// Flags that set the version of Kubernetes. Otherwise, clients would read version 0.0 and refuse to work.
macro_rules! kubernetes_version {
    ($minor:literal, $patch:literal) => {
        concat!(
            "-s -w -X k8s.io/component-base/version.gitVersion=v1.",
            $minor,
            ".",
            $patch,
            " -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=",
            $minor,
            " -X k8s.io/client-go/pkg/version.gitVersion=v1.",
            $minor,
            ".",
            $patch
        )
    };
}

static ETCD_MODULE: Module = module!("etcd", STRIPPED);
static KUBERNETES_MODULE: Module = module!("k8s", kubernetes_version!(34, 4));
static NEWEST_KUBERNETES_MODULE: Module = module!("k8s-newest", kubernetes_version!(37, 3));
static MULTIGRES_MODULE: Module = module!("multigres", STRIPPED);
static VERSITYGW_MODULE: Module = module!("versitygw", STRIPPED);
static EXPORTER_MODULE: Module = module!("exporter", STRIPPED);
static HELM_MODULE: Module = module!("helm", STRIPPED);
static ACTIONLINT_MODULE: Module = module!("actionlint", STRIPPED);
static CRON_MODULE: Module = module!("cron", STRIPPED, "main.go");
static POLICIES_MODULE: Module = module!("policies", STRIPPED, "main.go");
/// Programs that use the client libraries of Kubernetes share one module, so that these are compiled once.
static ADDONS_MODULE: Module = module!(
    "addons",
    STRIPPED,
    "coredns/main.go",
    "gitops/main.go",
    "gitops/argocd.go",
    "gitops/flux.go",
    "gitops/health.go",
    "stages/main.go"
);

/// Packages of conda-forge, in the same minor versions as the modules.
const KUBERNETES_SERVER: &str = "kubernetes-server=1.34.3";
const KUBERNETES_NODE: &str = "kubernetes-node=1.34.3";
const KUBERNETES_CLIENT: &str = "kubernetes-client=1.34.3";

/// The version of the servers of Kubernetes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kubernetes {
    Oldest,
    Usual,
    Newest,
}

impl Kubernetes {
    /// The version that the variable `KUBERNETES` names.
    pub fn chosen() -> anyhow::Result<Self> {
        match std::env::var("KUBERNETES").unwrap_or_default().as_str() {
            "" => Ok(Self::Usual),
            "newest" => Ok(Self::Newest),
            "oldest" => Ok(Self::Oldest),
            other => anyhow::bail!("KUBERNETES is {other:?}; use oldest or newest"),
        }
    }
}

/// The oldest Kubernetes that the operator supports. Only conda-forge has it.
const OLDEST_KUBERNETES: &str = "1.30.3";

/// A program that the testbed runs.
#[derive(Debug)]
pub struct Tool {
    name: &'static str,
    module: &'static Module,
    package: &'static str,
    /// A package of conda-forge that has the program, with its version.
    packaged: Option<&'static str>,
}

/// The database of the control plane.
pub static ETCD: Tool = Tool::new("etcd", &ETCD_MODULE, "go.etcd.io/etcd/server/v3");
/// The API server.
pub static KUBE_APISERVER: Tool =
    Tool::kubernetes("kube-apiserver", "k8s.io/kubernetes/cmd/kube-apiserver", KUBERNETES_SERVER);
/// The built-in controllers.
pub static KUBE_CONTROLLER_MANAGER: Tool = Tool::kubernetes(
    "kube-controller-manager",
    "k8s.io/kubernetes/cmd/kube-controller-manager",
    KUBERNETES_SERVER,
);
/// The scheduler.
pub static KUBE_SCHEDULER: Tool =
    Tool::kubernetes("kube-scheduler", "k8s.io/kubernetes/cmd/kube-scheduler", KUBERNETES_SERVER);
/// The command line client.
pub static KUBECTL: Tool = Tool::kubernetes("kubectl", "k8s.io/kubernetes/cmd/kubectl", KUBERNETES_CLIENT);
/// Simulates the kubelets of fake nodes.
pub static KWOK: Tool = Tool::new("kwok", &ADDONS_MODULE, "sigs.k8s.io/kwok/cmd/kwok");
/// Prints the configuration of KWOK.
pub static KWOK_STAGES: Tool = Tool::new("kwok-stages", &ADDONS_MODULE, "multigres-testbed/addons/stages");

/// Installs charts.
pub static HELM: Tool =
    Tool::new("helm", &HELM_MODULE, "helm.sh/helm/v4/cmd/helm").packaged_in("kubernetes-helm=4.2.0");

/// Checks GitHub workflows.
pub static ACTIONLINT: Tool =
    Tool::new("actionlint", &ACTIONLINT_MODULE, "github.com/rhysd/actionlint/cmd/actionlint")
        .packaged_in("actionlint=1.7.12");

/// Applies and compares objects like Argo CD and Flux, and computes their health, with the libraries of these
/// tools.
pub static GITOPS: Tool = Tool::new("gitops", &ADDONS_MODULE, "multigres-testbed/addons/gitops");

/// Computes the runs of schedules with the library of Kubernetes.
pub static CRON: Tool = Tool::new("cron", &CRON_MODULE, "multigres-testbed/cron");

/// Runs the pods of a real node.
pub static KUBELET: Tool = Tool::kubernetes("kubelet", "k8s.io/kubernetes/cmd/kubelet", KUBERNETES_NODE);
/// Routes connections to Services to their pods.
pub static KUBE_PROXY: Tool =
    Tool::kubernetes("kube-proxy", "k8s.io/kubernetes/cmd/kube-proxy", KUBERNETES_NODE);
/// Resolves the names of Services and pods.
pub static COREDNS: Tool = Tool::new("coredns", &ADDONS_MODULE, "multigres-testbed/addons/coredns");
/// Enforces network policies. It is built only for tests that need it.
pub static POLICIES: Tool = Tool::new("policies", &POLICIES_MODULE, "multigres-testbed/policies");
/// Serves the state of a Multigres cluster to its administrators.
pub static MULTIADMIN: Tool =
    Tool::multigres("multiadmin", "github.com/multigres/multigres/go/cmd/multiadmin");
/// Speaks the PostgreSQL protocol to clients.
pub static MULTIGATEWAY: Tool =
    Tool::multigres("multigateway", "github.com/multigres/multigres/go/cmd/multigateway");
/// Elects primaries.
pub static MULTIORCH: Tool = Tool::multigres("multiorch", "github.com/multigres/multigres/go/cmd/multiorch");
/// Pools the connections to one PostgreSQL instance.
pub static MULTIPOOLER: Tool =
    Tool::multigres("multipooler", "github.com/multigres/multigres/go/cmd/multipooler");
/// The command line client of Multigres.
pub static MULTIGRES: Tool = Tool::multigres("multigres", "github.com/multigres/multigres/go/cmd/multigres");
/// Runs a PostgreSQL instance.
pub static PGCTLD: Tool = Tool::multigres("pgctld", "github.com/multigres/multigres/go/cmd/pgctld");

/// Serves the S3 protocol.
pub static VERSITYGW: Tool =
    Tool::new("versitygw", &VERSITYGW_MODULE, "github.com/versity/versitygw/cmd/versitygw");

/// Serves metrics of a PostgreSQL instance.
pub static POSTGRES_EXPORTER: Tool = Tool::new(
    "postgres_exporter",
    &EXPORTER_MODULE,
    "github.com/prometheus-community/postgres_exporter/cmd/postgres_exporter",
);

/// Programs of control planes with fake nodes, in build order.
pub static CONTROL_PLANE: [&Tool; 7] =
    [&ETCD, &KUBE_APISERVER, &KUBE_CONTROLLER_MANAGER, &KUBE_SCHEDULER, &KUBECTL, &KWOK, &KWOK_STAGES];

/// Clients for tests, in addition to `kubectl`.
pub static CLIENTS: [&Tool; 4] = [&GITOPS, &HELM, &ACTIONLINT, &CRON];

/// Programs of a real node, in addition to those of a control plane.
pub static NODE: [&Tool; 3] = [&KUBELET, &KUBE_PROXY, &COREDNS];

/// Builds missing programs. Blocks until they are built.
pub fn build<'a>(tools: impl IntoIterator<Item = &'a Tool>) -> anyhow::Result<()> {
    tools.into_iter().try_for_each(|tool| tool.path().map(drop))
}

/// A program in `KUBEBUILDER_ASSETS`, which takes precedence over the cache.
pub(crate) fn supplied(name: &str) -> Option<PathBuf> {
    let path = Path::new(&std::env::var_os("KUBEBUILDER_ASSETS")?).join(name);
    path.is_file().then_some(path)
}

impl Tool {
    const fn new(name: &'static str, module: &'static Module, package: &'static str) -> Self {
        Self { name, module, package, packaged: None }
    }

    const fn packaged_in(self, package: &'static str) -> Self {
        Self { packaged: Some(package), ..self }
    }

    const fn kubernetes(name: &'static str, package: &'static str, packaged: &'static str) -> Self {
        Self::new(name, &KUBERNETES_MODULE, package).packaged_in(packaged)
    }

    const fn multigres(name: &'static str, package: &'static str) -> Self {
        Self::new(name, &MULTIGRES_MODULE, package)
    }

    /// Name of the program's file.
    pub const fn name(&self) -> &'static str {
        self.name
    }

    /// Path of the program. Blocks while it is being built.
    pub fn path(&self) -> anyhow::Result<PathBuf> {
        if let Some(supplied) = supplied(self.name) {
            return Ok(supplied);
        }
        let is_server = self.module.name == KUBERNETES_MODULE.name && self.name != KUBECTL.name;
        match if is_server { Kubernetes::chosen()? } else { Kubernetes::Usual } {
            Kubernetes::Usual => self.pinned(),
            Kubernetes::Newest => {
                Self { module: &NEWEST_KUBERNETES_MODULE, packaged: None, ..*self }.pinned()
            }
            Kubernetes::Oldest => {
                let (package, _) = self.packaged.and_then(|it| it.split_once('=')).unwrap_or_default();
                conda::program(&format!("{package}={OLDEST_KUBERNETES}"), self.name)
                    .context("the oldest Kubernetes comes from conda-forge: install micromamba")
            }
        }
    }

    fn pinned(&self) -> anyhow::Result<PathBuf> {
        let directory = cache::directory()?.join("bin").join(self.module.key());
        let path = directory.join(self.name);
        if path.is_file() {
            return Ok(path);
        }
        if let Some(packaged) = self.packaged.and_then(|package| conda::program(package, self.name)) {
            return Ok(packaged);
        }
        let what = format!("{} ({})", self.name, self.package);
        cache::make(&path, &what, |unfinished| self.build(&directory.join("module"), unfinished))
            .with_context(|| self.remedy())?;
        Ok(path)
    }

    /// Builds the program with low priority, because other processes may have more urgent work.
    fn build(&self, module: &Path, output: &Path) -> anyhow::Result<()> {
        self.module.write_to(module)?;
        let mut build = Command::new("nice");
        build
            .args(["-n", "10", "go", "build", "-ldflags", self.module.ldflags])
            .args(BUILD_FLAGS)
            .arg("-o")
            .arg(output)
            .arg(self.package)
            .current_dir(module)
            .env("CGO_ENABLED", "0")
            .env("GOGC", GOGC)
            .env("GOWORK", "off");
        run(&mut build).map(drop)
    }

    fn remedy(&self) -> String {
        format!(
            "{name} is missing and could not be built: `make testbed` builds it and needs Go 1.27 \
             or later and a Go module proxy; or set KUBEBUILDER_ASSETS to a directory that holds {name}",
            name = self.name
        )
    }
}

impl Module {
    /// Key of the cache for the programs of this module, which covers everything that they are built from.
    fn key(&self) -> String {
        let files = self.sources.iter().flat_map(|(name, contents)| [*name, *contents]);
        let inputs = [self.go_mod, self.go_sum, self.ldflags].into_iter().chain(files);
        format!("{}-{}", self.name, cache::key(inputs))
    }

    /// Writes the module to a directory, because Go needs `go.mod` and `go.sum` there. The checkout stays
    /// unchanged.
    fn write_to(&self, directory: &Path) -> io::Result<()> {
        let pins = [("go.mod", self.go_mod), ("go.sum", self.go_sum)];
        let mut files = pins.iter().chain(self.sources);
        files.try_for_each(|(name, contents)| {
            let path = directory.join(name);
            fs::create_dir_all(path.parent().unwrap_or(directory))?;
            fs::write(path, contents)
        })
    }
}
