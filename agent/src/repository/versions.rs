//! The marks that tell which data version of a shard has served last.
//!
//! They are directories `serving/COUNT-VERSION` in the repository of the first version. The highest count is the latest.

use anyhow::Result;
use multigres_agent::calls::Versions;

use super::Repository;
use super::bucket::{Bucket, unreadable};
use super::marks::Prefix;

const DIRECTORY: &str = "serving";

/// The repository of a version, in the same bucket.
pub fn repository_of(repository: &Repository, versions: &Versions, version: i32) -> Repository {
    repository.clone().with("REPO1_PATH", versions.path(version))
}

fn first(repository: &Repository, versions: &Versions) -> Bucket {
    Bucket::at(repository_of(repository, versions, 1), versions.path(1))
}

/// The count and the version of the latest mark.
fn latest(names: &[String]) -> Option<(u32, i32)> {
    let parse = |name: &String| {
        let (count, version) = name.split_once('-')?;
        count.parse().ok().zip(version.parse().ok())
    };
    names.iter().filter_map(parse).max()
}

/// The version that has served last. None if no version has left anything.
pub fn served(repository: &Repository, versions: &Versions) -> Result<Option<i32>> {
    match latest(&first(repository, versions).used(DIRECTORY)?) {
        Some((_, version)) => Ok(Some(version)),
        None => Ok(repository_of(repository, versions, 1)
            .is_used()
            .map_err(|error| unreadable(&error))?
            .then_some(1)),
    }
}

/// Makes a version the one that has served last.
pub fn mark(repository: &Repository, versions: &Versions, version: i32) -> Result<()> {
    let bucket = first(repository, versions);
    match latest(&bucket.used(DIRECTORY)?) {
        Some((_, latest)) if latest == version => Ok(()),
        latest => {
            let count = latest.map_or(1, |(count, _)| count.saturating_add(1));
            bucket.create(&format!("{DIRECTORY}/{count}-{version}"), "").map(drop)
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_highest_count_is_the_latest() {
        let names = ["9-7", "10-2", "11", "x-3", "1-2"].map(str::to_owned);
        assert_eq!((super::latest(&names), super::latest(&[])), (Some((10, 2)), None));
    }
}
