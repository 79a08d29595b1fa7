//! Compares the files that a backup has stored itself with the checksums of its manifest.

use std::collections::BTreeMap;
use std::io::Read;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use sha1::{Digest, Sha1};

use crate::repository::{Repository, succeeded};
use crate::system::in_parallel;
use crate::system::programs::Run;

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
type Part = (u64, u64, String);

/// Fails unless each file is sound.
pub fn check(repository: &Repository, label: &str) -> Result<()> {
    let get = |path: &str| {
        repository.command(&[
            "--log-level-console=off",
            "repo-get",
            &format!("backup/multigres/{label}/{path}"),
        ])
    };
    let [manifest, copy] =
        ["backup.manifest", "backup.manifest.copy"].map(|name| succeeded(get(name).ended()?));
    let manifest = manifest?;
    ensure!(manifest.output == copy?.output, "the manifest differs from its copy");
    let stored: Vec<_> = stored_files(&manifest.text())?.into_iter().collect();
    ensure!(!stored.is_empty(), "the manifest has no files");
    let check_one = |(path, parts): &(String, Vec<Part>)| {
        let mut reader = get(path).stdout(Stdio::piped()).start()?;
        let is_sound = reader.stdout.take().is_some_and(|output| has_parts(output, parts).unwrap_or(false));
        ensure!(reader.wait()?.success() && is_sound, "{path} is damaged");
        Ok(())
    };
    in_parallel(&stored, check_one).map(drop)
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
        if file.reference.is_some() || file.size == 0 {
            continue;
        }
        let path = match (file.bni, file.bim) {
            (Some(bundle), _) => format!("bundle/{bundle}"),
            (None, Some(_)) => format!("{name}.pgbi"),
            (None, None) => format!("{name}{suffix}"),
        };
        let checksum = file.rck.or(file.checksum).context("a file has no checksum")?;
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
