//! The control groups of a node's pods.
//!
//! All nodes share one tree of control groups. So each node has a unique name in it, and its groups must be removed
//! explicitly.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use anyhow::Context;

/// Number of attempts to remove a group, which fails while a process in it is still ending.
const REMOVAL_ATTEMPTS: usize = 50;
const REMOVAL_INTERVAL: Duration = Duration::from_millis(100);

/// One group in every hierarchy. They are removed with their children when this value is dropped.
pub struct Cgroups(Vec<PathBuf>);

impl Cgroups {
    /// Creates the groups.
    pub fn create(name: &str) -> anyhow::Result<Self> {
        let mounts = fs::read_to_string("/proc/self/mounts")?;
        let created = Self(hierarchies(&mounts).map(|hierarchy| Path::new(hierarchy).join(name)).collect());
        for group in &created.0 {
            create(group).with_context(|| format!("creating the control group {}", group.display()))?;
        }
        Ok(created)
    }

    /// Removes their children, as a reboot does. A kubelet would spend ten seconds on each one without a container.
    pub fn empty(&self) -> io::Result<()> {
        drop(Self(self.0.clone()));
        self.0.iter().try_for_each(|group| create(group))
    }

    /// Paths of the groups.
    pub fn paths(&self) -> &[PathBuf] {
        &self.0
    }
}

impl Drop for Cgroups {
    fn drop(&mut self) {
        for group in &self.0 {
            let removed = (0..REMOVAL_ATTEMPTS).any(|attempt| {
                if attempt > 0 {
                    thread::sleep(REMOVAL_INTERVAL);
                }
                remove(group).is_ok()
            });
            if !removed {
                tracing::warn!("the control group {} is still in use", group.display());
            }
        }
    }
}

/// Mount points of the cgroup hierarchies, of version 1 or 2.
fn hierarchies(mounts: &str) -> impl Iterator<Item = &str> {
    mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(1);
        let (path, kind) = (fields.next()?, fields.next()?);
        matches!(kind, "cgroup" | "cgroup2").then_some(path)
    })
}

fn create(group: &Path) -> io::Result<()> {
    let root = group.parent().unwrap_or(group);
    // Version 2: a group can use only the controllers that its parent enables for its children.
    if let Ok(controllers) = fs::read_to_string(root.join("cgroup.controllers")) {
        for controller in controllers.split_whitespace() {
            fs::write(root.join("cgroup.subtree_control"), format!("+{controller}"))?;
        }
    }
    fs::create_dir_all(group)?;
    // Version 1: a new group accepts no process until its processors and memory nodes are set.
    for file in ["cpuset.cpus", "cpuset.mems"] {
        let parameter = group.join(file);
        if parameter.exists() && !root.join("cgroup.controllers").exists() {
            fs::write(parameter, fs::read_to_string(root.join(file))?)?;
        }
    }
    Ok(())
}

/// Removes a group with its children. The kernel removes the files in it.
fn remove(group: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(group) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove(&entry.path())?;
        }
    }
    fs::remove_dir(group)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cgroup_hierarchies_of_both_versions_are_found() {
        let mounts = "tmpfs /sys/fs/cgroup tmpfs rw,relatime,mode=755 0 0\n\
                      cgroup /sys/fs/cgroup/cpu cgroup rw,relatime,cpu 0 0\n\
                      cgroup2 /sys/fs/cgroup/unified cgroup2 rw,relatime 0 0\n";
        let found: Vec<_> = hierarchies(mounts).collect();
        assert_eq!(found, ["/sys/fs/cgroup/cpu", "/sys/fs/cgroup/unified"]);
    }

    #[test]
    fn cgroups_are_removed_with_their_children() {
        let directory = tempfile::tempdir().unwrap();
        let group = directory.path().join("node");
        fs::create_dir_all(group.join("kubepods/pod")).unwrap();
        drop(Cgroups(vec![group.clone()]));
        assert!(!group.exists());
    }
}
