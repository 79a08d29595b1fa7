//! Compares the files that a backup has stored itself with the checksums of its manifest.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use sha1::{Digest, Sha1};

use crate::repository::{Repository, succeeded};
use crate::system::in_parallel;
use crate::system::programs::{Ended, Run, code, content, in_memory};

pub const MANIFEST: &str = "backup.manifest";
/// The beginning of a warning about its settings, which pgBackRest writes before a file at any log level.
const WARNING: &[u8] = b"P00   WARN: ";

/// A file has other content than was written.
#[derive(Debug, thiserror::Error)]
#[error("a file is damaged")]
pub struct Mismatch;

/// A line of the manifest.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct File {
    /// The backup that has the file, unless it is this one.
    reference: Option<String>,
    size: u64,
    checksum: Option<String>,
    /// Its size and its checksum in the repository, if they differ.
    repo_size: Option<u64>,
    rck: Option<String>,
    /// The number of its bundle, and its offset there.
    bni: Option<u64>,
    bno: Option<u64>,
    /// The size of its map, if it is stored in blocks.
    bim: Option<u64>,
}

/// The offset, the size and the checksum of a part of a stored file.
pub type Part = (u64, u64, String);

/// Fails unless each file is sound.
pub fn check(repository: &Repository, label: &str) -> Result<()> {
    let stored: Vec<_> = list(repository, label)?.into_iter().collect();
    ensure!(!stored.is_empty(), "the manifest has no files");
    in_parallel(&stored, |(path, parts)| check_file(repository, label, path, parts)).map(drop)
}

/// The files that a backup has stored itself.
pub fn list(repository: &Repository, label: &str) -> Result<BTreeMap<String, Vec<Part>>> {
    let [manifest, copy] =
        [MANIFEST, "backup.manifest.copy"].map(|name| succeeded(get(repository, label, name, &[]).ended()?));
    let manifest = manifest?;
    ensure!(manifest.output == copy?.output, Mismatch);
    stored_files(&manifest.text()).context(Mismatch)
}

/// Reads one of these files. The manifest has the checksums of its encrypted form.
pub fn check_file(repository: &Repository, label: &str, path: &str, parts: &[Part]) -> Result<()> {
    let errors = in_memory()?;
    let mut reader = get(repository, label, path, &["--raw"])
        .stdout(Stdio::piped())
        .stderr(errors.try_clone()?)
        .start()?;
    let mut output = BufReader::new(reader.stdout.take().context("pgBackRest has no output")?);
    while output.fill_buf()?.starts_with(WARNING) {
        output.skip_until(b'\n')?;
    }
    let has_all = has_parts(&mut output, parts)?;
    std::io::copy(&mut output, &mut std::io::sink())?;
    succeeded(Ended { code: code(reader.wait()?), output: Vec::new(), errors: content(errors)? })?;
    ensure!(has_all, Mismatch);
    Ok(())
}

fn get(repository: &Repository, label: &str, path: &str, options: &[&str]) -> Command {
    let path = format!("backup/multigres/{label}/{path}");
    repository.command(
        &[options, &["--log-level-console=off", "--log-level-stderr=error", "repo-get", &path]].concat(),
    )
}

/// The files of a backup in the repository, each with its parts in their order.
fn stored_files(manifest: &str) -> Result<BTreeMap<String, Vec<Part>>> {
    ensure!(
        manifest.lines().any(|line| line.starts_with("backrest-checksum=")),
        "the manifest is incomplete"
    );
    let compression = manifest
        .lines()
        .find_map(|line| line.strip_prefix("option-compress-type="))
        .map(|it| it.trim_matches('"'));
    let suffix = compression.filter(|name| *name != "none").map_or_default(|name| format!(".{name}"));
    let mut stored = BTreeMap::<String, Vec<Part>>::new();
    for line in manifest
        .lines()
        .skip_while(|line| *line != "[target:file]")
        .skip(1)
        .take_while(|line| !line.is_empty())
    {
        let (name, fields) = line.split_at(line.rfind("={").context("a line of the manifest has no fields")?);
        let file: File = serde_json::from_str(&fields[1..])?;
        // A copy of archived WAL has only the checksum of its unpacked content.
        if file.reference.is_some() || file.size == 0 || name.starts_with("pg_data/pg_wal/") {
            continue;
        }
        let path = match (file.bni, file.bim) {
            (Some(bundle), _) => format!("bundle/{bundle}"),
            (None, Some(_)) => format!("{name}.pgbi"),
            (None, None) => format!("{name}{suffix}"),
        };
        // Before version 2.44, pgBackRest has kept no checksum of a packed file either.
        let Some(checksum) =
            file.rck.or(file.checksum.filter(|_| file.repo_size.is_none_or(|size| size == file.size)))
        else {
            continue;
        };
        stored.entry(path).or_default().push((
            file.bno.unwrap_or(0),
            file.repo_size.unwrap_or(file.size),
            checksum,
        ));
    }
    for parts in stored.values_mut() {
        parts.sort_unstable();
    }
    Ok(stored)
}

fn has_parts(mut file: impl Read, parts: &[Part]) -> std::io::Result<bool> {
    let mut piece = vec![0; 1 << 16];
    for (_, size, checksum) in parts {
        let (mut part, mut digest) = (file.by_ref().take(*size), Sha1::new());
        while let length @ 1.. = part.read(&mut piece)? {
            digest.update(&piece[..length]);
        }
        if hex::encode(digest.finalize()) != *checksum {
            return Ok(false);
        }
    }
    Ok(file.read(&mut piece)? == 0)
}
