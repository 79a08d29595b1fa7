//! Container images without an image builder.
//!
//! A real node has no access to registries. So its images are built from the testbed's own programs, on top of a
//! slim Debian if necessary, and passed to the container runtime as an archive. Their layers are cached.

mod archive;
mod layer;

use std::io::Write;
use std::path::PathBuf;

use anyhow::Context;
use serde::Serialize;

use crate::binaries::{
    ETCD, MULTIADMIN, MULTIGATEWAY, MULTIGRES, MULTIORCH, MULTIPOOLER, PGCTLD, POSTGRES_EXPORTER, Tool,
    VERSITYGW,
};
use crate::conda;
pub use archive::{MANIFEST, digest};
use layer::{Debian, Layer};

/// The image whose process holds the namespaces of a pod, and does nothing else.
pub const PAUSE: &str = "localhost/multigres/pause:1";

/// Source of an image.
#[derive(Debug, Clone)]
pub struct Image {
    name: &'static str,
    /// All full names of the image.
    references: Vec<String>,
    settings: Settings,
    base: Option<&'static Debian>,
    files: Vec<(Source, &'static str)>,
}

/// A program, and its origin.
#[derive(Debug, Clone)]
enum Source {
    Tool(&'static Tool),
    Package(&'static str),
    Binary(PathBuf),
    /// The pgBackRest of a Debian, with another version number.
    OtherPgBackRest(&'static Debian),
    /// The same for its C library.
    OtherLibc(&'static Debian),
}

/// Settings of an image's containers: `config` in the OCI image specification.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(rename_all = "PascalCase")]
struct Settings {
    #[serde(skip_serializing_if = "String::is_empty")]
    user: String,
    env: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    entrypoint: Vec<String>,
    #[serde(skip_serializing_if = "String::is_empty")]
    stop_signal: String,
}

/// Images whose layers are built.
pub struct BuiltImages(Vec<BuiltImage>);

struct BuiltImage {
    names: Vec<String>,
    settings: Settings,
    layers: Vec<Layer>,
}

impl Image {
    /// `localhost/multigres/etcd:v3.6.18`. The tag `v3.6.6` is the same image, for upgrades.
    pub fn etcd() -> Self {
        Self::new("etcd", ["v3.6.18", "v3.6.6"]).with(Source::Tool(&ETCD), "usr/local/bin/etcd")
    }

    /// `localhost/multigres/multigres:v0.1.0`. The tag `v0.1.0-b` is the same image, for upgrades.
    pub fn multigres() -> Self {
        Self::new("multigres", ["v0.1.0", "v0.1.0-b"])
            .on_debian(&layer::MULTIGRES, "65532")
            .with(Source::Tool(&MULTIADMIN), "multigres/bin/multiadmin")
            .with(Source::Tool(&MULTIGATEWAY), "multigres/bin/multigateway")
            .with(Source::Tool(&MULTIGRES), "multigres/bin/multigres")
            .with(Source::Tool(&MULTIORCH), "multigres/bin/multiorch")
            .with(Source::Tool(&MULTIPOOLER), "multigres/bin/multipooler")
    }

    /// `localhost/multigres/pgctld:v0.1.0`. The tag `v0.1.0-b` is the same image, for upgrades.
    pub fn pgctld() -> Self {
        Self::new("pgctld", ["v0.1.0", "v0.1.0-b"])
            .on_debian(&layer::PGCTLD, "postgres")
            .like_official("17")
            .with(Source::Tool(&PGCTLD), "usr/local/bin/pgctld")
    }

    /// `localhost/multigres/pgctld:other-pgbackrest`, whose pgBackRest talks to that of no other image.
    pub fn pgctld_with_other_pgbackrest() -> Self {
        Self::pgctld()
            .tagged("other-pgbackrest")
            .with(Source::OtherPgBackRest(&layer::PGCTLD), "usr/bin/pgbackrest")
    }

    /// [`Self::pgctld`] as after a new release of Debian: its C library has another version, and sorts text in another order.
    pub fn pgctld_with_other_libc() -> Self {
        let is_arm = cfg!(target_arch = "aarch64");
        let path =
            if is_arm { "usr/lib/aarch64-linux-gnu/libc.so.6" } else { "usr/lib/x86_64-linux-gnu/libc.so.6" };
        Self::pgctld().with_other_order_of_text().with(Source::OtherLibc(&layer::PGCTLD), path)
    }

    /// `localhost/multigres/versitygw:v1.8.0`, which serves S3 buckets from a directory.
    pub fn versitygw() -> Self {
        Self::new("versitygw", ["v1.8.0"])
            .on_debian(&layer::MULTIGRES, "999")
            .with(Source::Tool(&VERSITYGW), "usr/local/bin/versitygw")
    }

    /// `localhost/multigres/minio:2025` with `minio` and `mc`, for buckets with versions. It needs `micromamba`.
    pub fn minio() -> anyhow::Result<Self> {
        let program = |package, name| {
            conda::program(package, name).map(Source::Binary).context("MinIO needs micromamba")
        };
        Ok(Self::new("minio", ["2025"])
            .on_debian(&layer::MULTIGRES, "999")
            .with(program("minio-server=2025.01.20.14.49.07", "minio")?, "usr/local/bin/minio")
            .with(program("minio-client=2025.08.13.08.35.41", "mc")?, "usr/local/bin/mc"))
    }

    /// `localhost/multigres/exporter:v0.19.0`, which serves metrics of a PostgreSQL instance.
    pub fn exporter() -> Self {
        let program = Source::Tool(&POSTGRES_EXPORTER);
        let mut image = Self::new("exporter", ["v0.19.0"]).with(program, "postgres_exporter");
        image.settings.entrypoint = vec!["/postgres_exporter".to_owned()];
        image
    }

    /// `localhost/multigres/pgbouncer:debian`.
    pub fn pgbouncer() -> Self {
        Self::new("pgbouncer", ["debian"]).on_debian(&layer::PGBOUNCER, "")
    }

    /// `localhost/multigres/multigres-operator:dev` with a binary that may be dynamically linked. It also has the
    /// agent that `make agent-program` has put beside that binary. Earlier releases have none.
    pub fn operator(binary: PathBuf) -> Self {
        let agent = binary.with_file_name("multigres-agent-static");
        let mut image = Self::new("multigres-operator", ["dev"])
            .on_debian(&layer::MULTIGRES, "65532")
            .with(Source::Binary(binary), "usr/local/bin/multigres-operator");
        image.settings.entrypoint = vec!["/usr/local/bin/multigres-operator".to_owned()];
        if agent.exists() {
            image.with(Source::Binary(agent), "usr/local/bin/multigres-agent")
        } else {
            image
        }
    }

    /// PostgreSQL 15 of Debian 12 with the directories of the official image: `docker.io/library/postgres:TAG`.
    pub fn postgres_15(tag: &str) -> Self {
        Self::postgres(&layer::POSTGRES_15, "15", tag)
    }

    /// PostgreSQL 15 with security updates, if there are any.
    pub fn postgres_15_updated(tag: &str) -> Self {
        Self::postgres(&layer::POSTGRES_15_UPDATED, "15", tag)
    }

    /// PostgreSQL 17 of Debian 13 with the directories of the official image: `docker.io/library/postgres:TAG`.
    pub fn postgres_17(tag: &str) -> Self {
        Self::postgres(&layer::POSTGRES_17, "17", tag)
    }

    /// The official image on which [`Self::pgctld`] is built, without what that adds. Both share their Debian, so this one
    /// needs no build.
    pub fn base_of_pgctld(tag: &str) -> Self {
        let added = [
            "usr/local/bin/.wh.pgbackrest",
            "usr/bin/.wh.pgbackrest",
            "usr/bin/.wh.ps",
            "usr/bin/.wh.pgrep",
            "usr/bin/.wh.pkill",
            "etc/ssl/.wh.certs",
        ];
        added.into_iter().fold(Self::postgres(&layer::PGCTLD, "17", tag), Self::without)
    }

    /// PostgreSQL 18 of the unstable Debian, like [`Self::postgres_17`].
    pub fn postgres_18(tag: &str) -> Self {
        Self::postgres(&layer::POSTGRES_18, "18", tag)
    }

    /// `localhost/multigres/pgctld:v0.1.0-pg19` with PostgreSQL 19, pgctld and multipooler. Both need a pgBackRest that knows 19.
    pub fn pgctld_19() -> Self {
        Self::new("pgctld", ["v0.1.0-pg19"])
            .on_debian(&layer::POSTGRES_19, "postgres")
            .like_official("19")
            .with(Source::Tool(&PGCTLD), "usr/local/bin/pgctld")
            .with(Source::Tool(&MULTIPOOLER), "multigres/bin/multipooler")
            .with(Source::Tool(&MULTIPOOLER), "usr/local/bin/multipooler")
    }

    /// PostgreSQL 15, laid out like the images of CloudNativePG: with user 26, only `PATH`, and no stop signal. The id 999
    /// has neither a name nor the directories of `postgres`.
    pub fn cloudnative_15(tag: &str) -> Self {
        let file =
            |name: &str| Source::Binary([env!("CARGO_MANIFEST_DIR"), "src/images", name].iter().collect());
        let mut image = Self::postgres_15(tag)
            .named(&format!("ghcr.io/cloudnative-pg/postgresql:{tag}"))
            .with(file("passwd"), "etc/passwd")
            .with(file("group"), "etc/group")
            .without("run/.wh.postgresql")
            .without("var/lib/.wh.postgresql");
        image.settings.env.retain(|variable| variable.starts_with("PATH="));
        image.settings.stop_signal.clear();
        "26".clone_into(&mut image.settings.user);
        image
    }

    /// Replaces the compiled locale with this machine's sources of locales, like CloudNativePG's type `minimal`.
    #[must_use]
    pub fn without_compiled_locale(self) -> Self {
        self.without("usr/lib/locale/.wh.locale-archive")
            .with(Source::Package("/usr/share/i18n"), "usr/share/i18n")
    }

    /// Lets the locale `en_US.UTF-8` sort by code points.
    #[must_use]
    pub fn with_other_order_of_text(self) -> Self {
        self.without("usr/lib/locale/.wh.locale-archive")
            .with(Source::Package("/usr/lib/locale/C.utf8"), "usr/lib/locale/en_US.utf8")
    }

    fn postgres(base: &'static Debian, major: &str, tag: &str) -> Self {
        let image = Self::new("postgres", []).named(&format!("docker.io/library/postgres:{tag}"));
        image.on_debian(base, "").like_official(major)
    }

    /// Adds the settings of the official images of PostgreSQL.
    fn like_official(mut self, major: &str) -> Self {
        let path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
        self.settings.env = vec![
            format!("PATH={path}:/usr/lib/postgresql/{major}/bin"),
            "LANG=en_US.utf8".to_owned(),
            "PGDATA=/var/lib/postgresql/data".to_owned(),
        ];
        "SIGINT".clone_into(&mut self.settings.stop_signal);
        self
    }

    /// Removes a file from the image. Its path has `.wh.` before the name, which hides the file in lower layers.
    #[must_use]
    pub fn without(self, whiteout: &'static str) -> Self {
        self.with(Source::Binary("/dev/null".into()), whiteout)
    }

    /// Replaces all tags of the image.
    #[must_use]
    pub fn tagged(self, tag: &str) -> Self {
        let reference = local(self.name, tag);
        self.named(&reference)
    }

    /// Replaces all full names of the image.
    #[must_use]
    pub fn named(self, reference: &str) -> Self {
        Self { references: vec![reference.to_owned()], ..self }
    }

    /// All images of a Multigres cluster.
    pub fn cluster() -> Vec<Self> {
        vec![Self::etcd(), Self::multigres(), Self::pgctld()]
    }

    pub(crate) fn pause() -> Self {
        let mut image = Self::new("pause", ["1"]).with(Source::Package("/usr/bin/catatonit"), "catatonit");
        image.settings.entrypoint = vec!["/catatonit".to_owned(), "-P".to_owned()];
        image
    }

    fn new<const N: usize>(name: &'static str, tags: [&'static str; N]) -> Self {
        let path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/multigres/bin";
        Self {
            name,
            references: tags.map(|tag| local(name, tag)).into(),
            settings: Settings { env: vec![path.to_owned()], ..Settings::default() },
            base: None,
            files: Vec::new(),
        }
    }

    fn on_debian(mut self, base: &'static Debian, user: &str) -> Self {
        self.base = Some(base);
        user.clone_into(&mut self.settings.user);
        self
    }

    fn with(mut self, source: Source, destination: &'static str) -> Self {
        self.files.push((source, destination));
        self
    }

    fn build(&self) -> anyhow::Result<BuiltImage> {
        let base = self.base.map(layer::debian).transpose()?;
        let files = self.files.iter().map(|(source, destination)| Ok((source.path()?, *destination)));
        let files = files.collect::<anyhow::Result<Vec<_>>>()?;
        let own = if self.files.iter().all(|(source, _)| source.is_pinned()) {
            layer::cached(self.name, &files)?
        } else {
            layer::passing(&files)?
        };
        Ok(BuiltImage {
            names: self.references.clone(),
            settings: self.settings.clone(),
            layers: base.into_iter().chain([own]).collect(),
        })
    }
}

/// Full name of an image of the testbed.
fn local(name: &str, tag: &str) -> String {
    format!("localhost/multigres/{name}:{tag}")
}

impl Source {
    fn path(&self) -> anyhow::Result<PathBuf> {
        match self {
            Self::Tool(tool) => tool.path(),
            Self::Package(path) => Ok(path.into()),
            Self::Binary(path) => Ok(path.clone()),
            Self::OtherPgBackRest(base) => layer::other_pgbackrest(base),
            Self::OtherLibc(base) => layer::other_libc(base),
        }
    }

    /// True if the image can be cached. Images under development change too often.
    fn is_pinned(&self) -> bool {
        !matches!(self, Self::Binary(_))
    }
}

impl BuiltImages {
    /// Builds missing images. Blocks until they are built, which takes minutes the first time.
    pub fn build(images: &[Image]) -> anyhow::Result<Self> {
        Ok(Self(images.iter().map(Image::build).collect::<anyhow::Result<_>>()?))
    }

    /// The full names of the images, with their manifests in a registry.
    pub fn manifests(&self) -> anyhow::Result<Vec<(String, String)>> {
        let mut manifests = Vec::new();
        for image in &self.0 {
            let (_, manifest) = archive::documents(image)?;
            manifests.extend(image.names.iter().map(|name| (name.clone(), manifest.clone())));
        }
        Ok(manifests)
    }

    /// Writes the images to one archive, which contains shared layers only once.
    pub fn write(&self, archive: impl Write) -> anyhow::Result<()> {
        archive::write(&self.0, archive)
    }
}
