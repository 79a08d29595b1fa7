//! Image layers: tar archives, named by their digests.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::UNIX_EPOCH;

use anyhow::Context;
use sha2::{Digest, Sha256};

use crate::cache::{self, hex};
use crate::command::run;
use crate::packages;
use crate::state::absent_is_fine;

/// A slim Debian.
#[derive(Debug)]
pub struct Debian {
    suite: &'static str,
    packages: &'static str,
    /// Script that runs in the root directory.
    setup: &'static str,
    /// Suite of the security archive with updates of PostgreSQL, or empty.
    updates: &'static str,
}

/// The base of the image with Multigres' components. It has no PostgreSQL, and user 999 has no name. The published one is
/// Debian 12, whose own pgBackRest is too old.
pub const MULTIGRES: Debian = Debian {
    suite: "trixie",
    packages: "pgbackrest,procps,ca-certificates",
    setup: include_str!("rootfs.sh"),
    updates: "",
};

/// The base of the image with pgctld: that of PostgreSQL, and pgBackRest.
pub const PGCTLD: Debian = Debian {
    packages: "postgresql-17,pgbackrest,procps,ca-certificates,locales",
    setup: concat!(include_str!("official.sh"), include_str!("rootfs.sh")),
    ..MULTIGRES
};

/// PostgreSQL 15 of Debian 12, with the directories of the official images.
pub const POSTGRES_15: Debian = Debian {
    suite: "bookworm",
    packages: "postgresql-15,locales",
    setup: include_str!("official.sh"),
    updates: "",
};

/// PostgreSQL 15 with security updates.
pub const POSTGRES_15_UPDATED: Debian = Debian { updates: "bookworm-security", ..POSTGRES_15 };

/// PostgreSQL 17 of Debian 13, with the directories of the official images.
pub const POSTGRES_17: Debian = Debian { suite: "trixie", packages: "postgresql-17,locales", ..POSTGRES_15 };

/// PostgreSQL 18, which only the unstable Debian has.
pub const POSTGRES_18: Debian = Debian {
    suite: "sid",
    packages: "postgresql-18,locales",
    // There, this group has the id that PostgreSQL's gets.
    setup: concat!("groupdel lpadmin\n", include_str!("official.sh")),
    ..POSTGRES_15
};

/// PostgreSQL 19, which only the experimental Debian has, and a pgBackRest that knows it. The packages of 18 bring its libraries.
pub const POSTGRES_19: Debian = Debian {
    packages: "postgresql-18,pgbackrest,locales",
    setup: concat!(
        "set -e
        groupdel lpadmin
        sed 's/ sid / experimental /' /etc/apt/sources.list >/etc/apt/sources.list.d/experimental.list
        # Like debootstrap, accept the signed lists of a mirror that is a snapshot.
        apt-get update --quiet --option=Acquire::Check-Valid-Until=false
        cd /tmp
        apt-get download --quiet postgresql-19/experimental postgresql-client-19/experimental libpq5/experimental
        for package in *.deb; do dpkg-deb --extract \"$package\" /; done
        rm -r /usr/lib/postgresql/18 /usr/share/postgresql/18
        ",
        include_str!("official.sh")
    ),
    ..POSTGRES_18
};

/// PgBouncer of Debian 13. That of Debian 12 is too old for prepared statements.
pub const PGBOUNCER: Debian = Debian {
    packages: "pgbouncer",
    setup: "rm -rf /var/cache/* /var/lib/apt/* /usr/share/doc/* /usr/share/locale/*",
    ..MULTIGRES
};

/// An image layer.
pub struct Layer {
    /// The uncompressed tar archive.
    pub tar: File,
    /// Size of the archive in bytes.
    pub size: u64,
    /// SHA-256 digest of the archive in hexadecimal.
    pub digest: String,
}

/// The layer with a Debian.
pub fn debian(base: &Debian) -> anyhow::Result<Layer> {
    let key = cache::key([base.suite, base.packages, base.setup, base.updates]);
    kept(&format!("debian-{key}"), &format!("Debian with {}", base.packages), |tar| {
        let rootfs = tar.with_extension("rootfs");
        absent_is_fine(fs::remove_dir_all(&rootfs))?; // of a process that was interrupted
        bootstrap(base, &rootfs)?;
        let digest = write_tar(File::create(tar)?, |archive| {
            archive.follow_symlinks(false);
            archive.append_dir_all(".", &rootfs)
        })?;
        fs::remove_dir_all(&rootfs)?;
        Ok(digest)
    })
}

/// A copy of the pgBackRest of a Debian, in which version 2.5x is 2.9x. Both sides of a connection compare that text.
pub fn other_pgbackrest(base: &Debian) -> anyhow::Result<PathBuf> {
    let is_version = |text: &[u8]| matches!(text, [b'2', b'.', b'5', b'0'..=b'9', b'.', b'0'..=b'9', ..]);
    other_version(base, "pgbackrest", is_version)
}

/// A copy of the C library of a Debian, in which version 2.4x is 2.9x. The versions of its symbols stay.
pub fn other_libc(base: &Debian) -> anyhow::Result<PathBuf> {
    other_version(base, "libc.so.6", |text| matches!(text, [b'2', b'.', b'4', b'0'..=b'9', 0, ..]))
}

/// A copy of a program, with a 9 as the third character of each version that no underscore precedes.
fn other_version(base: &Debian, name: &str, is_version: fn(&[u8]) -> bool) -> anyhow::Result<PathBuf> {
    let layer = debian(base)?;
    let path = cache::directory()?.join("layers").join(format!("{name}-{}", layer.digest)).join(name);
    cache::make(&path, &format!("another version of {name}"), |unfinished| {
        let (mut archive, mut program) = (tar::Archive::new(&layer.tar), Vec::new());
        let mut entries = archive.entries_with_seek()?.flatten();
        let found =
            entries.find(|entry| entry.size() > 0 && entry.path().is_ok_and(|path| path.ends_with(name)));
        io::copy(&mut found.with_context(|| format!("the image has no {name}"))?, &mut program)?;
        let places: Vec<usize> =
            (1..program.len()).filter(|&at| program[at - 1] != b'_' && is_version(&program[at..])).collect();
        anyhow::ensure!(!places.is_empty(), "{name} has none of the expected versions");
        for at in places {
            program[at + 2] = b'9';
        }
        Ok(fs::write(unfinished, program)?)
    })?;
    Ok(path)
}

/// A cached layer with programs at these paths. A changed size or time of a file leads to a new layer.
pub fn cached(image: &str, files: &[(PathBuf, &'static str)]) -> anyhow::Result<Layer> {
    let mut inputs = Vec::new();
    for (source, destination) in files {
        let metadata = fs::metadata(source)?;
        let modified = metadata.modified()?.duration_since(UNIX_EPOCH)?.as_nanos();
        inputs.push(format!("{} {} {modified} {destination}\n", source.display(), metadata.len()));
    }
    kept(&format!("{image}-{}", cache::key(inputs)), &format!("the image layer of {image}"), |tar| {
        write_tar(File::create(tar)?, |archive| append_files(archive, files))
    })
}

/// A temporary layer with programs at these paths.
pub fn passing(files: &[(PathBuf, &'static str)]) -> anyhow::Result<Layer> {
    let tar = tempfile::tempfile()?;
    let digest = write_tar(tar.try_clone()?, |archive| append_files(archive, files))?;
    open(tar, digest)
}

/// A cached layer. If it does not exist, `make` writes it and returns its digest.
fn kept(name: &str, what: &str, make: impl FnOnce(&Path) -> anyhow::Result<String>) -> anyhow::Result<Layer> {
    let directory = cache::directory()?.join("layers").join(name);
    let (tar, digest) = (directory.join("layer.tar"), directory.join("digest"));
    cache::make(&tar, what, |unfinished| Ok(fs::write(&digest, make(unfinished)?)?))?;
    open(File::open(&tar)?, fs::read_to_string(&digest)?)
}

fn open(tar: File, digest: String) -> anyhow::Result<Layer> {
    Ok(Layer { size: tar.metadata()?.len(), tar, digest })
}

/// The address of Debian's security updates: that of apt, or else the one beside the archive that debootstrap has used.
fn security_mirror(rootfs: &Path) -> anyhow::Result<String> {
    if let Some(mirror) = packages::mirror("Debian-Security")? {
        return Ok(mirror);
    }
    let sources = fs::read_to_string(rootfs.join("etc/apt/sources.list"))?;
    let archive = sources.split_whitespace().find(|word| word.contains("://"));
    Ok(format!("{}-security", archive.context("debootstrap has named no archive")?.trim_end_matches('/')))
}

/// Installs a Debian in its own mount namespace, because the installation mounts file systems and may be
/// interrupted.
fn bootstrap(base: &Debian, rootfs: &Path) -> anyhow::Result<()> {
    let Debian { suite, packages, setup, updates } = *base;
    let mut isolated = Command::new("nice");
    isolated.args(["-n", "10", "unshare", "--mount", "--propagation=private", "--"]);
    isolated
        .args([
            "debootstrap",
            "--variant=minbase",
            "--keyring=/usr/share/keyrings/debian-archive-keyring.gpg",
        ])
        .arg(format!("--include={packages}"))
        .arg(suite)
        .arg(rootfs)
        .args(packages::mirror("Debian")?);
    run(&mut isolated)?;
    let updates =
        if updates.is_empty() { String::new() } else { format!("{} {updates}", security_mirror(rootfs)?) };
    let mut configured = Command::new("chroot");
    configured.arg(rootfs).args(["sh", "-c", setup]).env("LANG", "C.UTF-8").env("UPDATES", updates);
    run(&mut configured)?;
    // Containers get devices of their own.
    fs::remove_dir_all(rootfs.join("dev"))?;
    fs::create_dir(rootfs.join("dev"))?;
    Ok(())
}

/// Appends files with fixed metadata, so that the same files always give the same archive. Directories keep theirs.
fn append_files<W: Write>(
    archive: &mut tar::Builder<W>,
    files: &[(PathBuf, &'static str)],
) -> io::Result<()> {
    for (source, destination) in files {
        if source.is_dir() {
            archive.append_dir_all(destination, source)?;
            continue;
        }
        let file = File::open(source)?;
        let mut header = tar::Header::new_gnu();
        header.set_size(file.metadata()?.len());
        header.set_mode(0o755);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(0);
        archive.append_data(&mut header, destination, file)?;
    }
    Ok(())
}

/// Writes a tar archive, and returns its digest.
fn write_tar(
    file: File,
    append: impl FnOnce(&mut tar::Builder<Digesting<BufWriter<File>>>) -> io::Result<()>,
) -> anyhow::Result<String> {
    let digesting = Digesting { writer: BufWriter::new(file), digest: Sha256::new() };
    let mut archive = tar::Builder::new(digesting);
    archive.sparse(false); // which container runtimes do not understand
    append(&mut archive)?;
    let mut finished = archive.into_inner()?;
    finished.flush()?;
    Ok(hex(&finished.digest.finalize()))
}

struct Digesting<W> {
    writer: W,
    digest: Sha256,
}

impl<W: Write> Write for Digesting<W> {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        let written = self.writer.write(buffer)?;
        self.digest.update(&buffer[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}
