//! The control groups of a node's pods.
//!
//! All nodes of a machine have their groups below [`SHARED`], which limits their memory together. The last node to
//! end removes that group, and undoes the changes to the root.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use anyhow::Context;

/// Name of the group that contains those of all nodes.
pub const SHARED: &str = "multigres-testbed";
/// File with the controllers that nodes have enabled in the root of version 2. Its lock guards [`SHARED`].
const RECORD: &str = "/run/multigres-testbed.controllers";
/// Files with a group's limit on memory, in version 1 and 2.
const MEMORY_LIMITS: [&str; 2] = ["memory.limit_in_bytes", "memory.max"];

/// Number of attempts to remove a group, which fails while a process in it is still ending.
const REMOVAL_ATTEMPTS: usize = 50;
const REMOVAL_INTERVAL: Duration = Duration::from_millis(100);

/// The division of the machine's memory, in bytes.
pub struct Memory {
    /// The limit for the pods of all nodes.
    pub pods: u64,
    /// The rest, for the host and the programs of Kubernetes.
    pub reserved: u64,
}

impl Memory {
    pub fn of_machine() -> anyhow::Result<Self> {
        Self::parse(&fs::read_to_string("/proc/meminfo")?).context("/proc/meminfo has no MemTotal")
    }

    /// Gives pods two thirds, in whole MiB because the kernel rounds to pages.
    fn parse(meminfo: &str) -> Option<Self> {
        let total = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
        let mebibytes = total.trim_end_matches("kB").trim().parse::<u64>().ok()? >> 10;
        let reserved = mebibytes / 3;
        Some(Self { pods: (mebibytes - reserved) << 20, reserved: reserved << 20 })
    }
}

/// One group in every hierarchy. They are removed with their children when this value is dropped.
pub struct Cgroups {
    roots: Vec<PathBuf>,
    groups: Vec<PathBuf>,
}

impl Cgroups {
    /// Creates the groups. Their parent is [`SHARED`], or a group below it that exists.
    pub fn create(name: &str) -> anyhow::Result<Self> {
        let roots: Vec<_> =
            hierarchies(&fs::read_to_string("/proc/self/mounts")?).map(PathBuf::from).collect();
        let created = Self { groups: roots.iter().map(|root| root.join(name)).collect(), roots };
        // After an error, this lock is released before `created` takes it again to clean up.
        let mut record = lock_record()?;
        for (root, group) in created.roots.iter().zip(&created.groups) {
            record.write_all(disabled_controllers(root).as_bytes())?;
            for group in [&root.join(SHARED), group] {
                create(group).with_context(|| format!("creating the control group {}", group.display()))?;
            }
        }
        limit_memory(&created.roots, Memory::of_machine()?.pods)?;
        Ok(created)
    }

    /// Removes their children, as a reboot does. A kubelet would spend ten seconds on each one without a container.
    pub fn empty(&self) -> io::Result<()> {
        remove_all(&self.groups);
        self.groups.iter().try_for_each(|group| create(group))
    }

    /// Paths of the groups.
    pub fn paths(&self) -> &[PathBuf] {
        &self.groups
    }
}

impl Drop for Cgroups {
    fn drop(&mut self) {
        remove_all(&self.groups);
        if let Err(error) = lock_record().and_then(|record| leave(&self.roots, &record)) {
            tracing::warn!("restoring the root of the control groups: {error}");
        }
    }
}

fn lock_record() -> io::Result<File> {
    let record = File::options().read(true).append(true).create(true).open(RECORD)?;
    record.lock()?;
    Ok(record)
}

/// The controllers that a group of version 2 has and does not pass on to its children, one on each line.
fn disabled_controllers(group: &Path) -> String {
    let [available, enabled] = ["cgroup.controllers", "cgroup.subtree_control"]
        .map(|file| fs::read_to_string(group.join(file)).unwrap_or_default());
    let is_disabled = |name: &&str| !enabled.split_whitespace().any(|other| other == *name);
    available.split_whitespace().filter(is_disabled).flat_map(|name| [name, "\n"]).collect()
}

/// Removes the shared groups and disables the recorded controllers, unless another node remains.
fn leave(roots: &[PathBuf], record: &File) -> io::Result<()> {
    for root in roots {
        // The kernel refuses this while the group has children.
        let _ = fs::remove_dir(root.join(SHARED));
    }
    if roots.iter().any(|root| root.join(SHARED).exists()) {
        return Ok(());
    }
    let controllers = io::read_to_string(record)?;
    record.set_len(0)?;
    for file in roots.iter().map(|root| root.join("cgroup.subtree_control")).filter(|file| file.exists()) {
        for controller in controllers.lines() {
            // The kernel refuses this if a group of the host has begun to pass the controller on.
            let _ = fs::write(&file, format!("-{controller}"));
        }
    }
    Ok(())
}

fn limit_memory(roots: &[PathBuf], bytes: u64) -> anyhow::Result<()> {
    let mut files = roots.iter().flat_map(|root| MEMORY_LIMITS.map(|file| root.join(SHARED).join(file)));
    let file =
        files.find(|file| file.exists()).context("a real node needs the memory controller of cgroups")?;
    fs::write(&file, bytes.to_string()).with_context(|| format!("writing {}", file.display()))
}

fn remove_all(groups: &[PathBuf]) {
    for group in groups {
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
        remove_all(std::slice::from_ref(&group));
        assert!(!group.exists());
    }

    #[test]
    fn pods_get_two_thirds_of_the_memory() {
        let memory = Memory::parse("MemTotal:       25165900 kB\nMemFree:  7 kB\n").unwrap();
        assert_eq!((memory.pods, memory.reserved), (16 << 30, 8 << 30));
    }

    #[test]
    fn memory_is_limited_in_both_versions_or_no_node_starts() {
        for file in ["memory.limit_in_bytes", "memory.max"] {
            let root = tempfile::tempdir().unwrap();
            let (roots, shared) = ([root.path().to_owned()], root.path().join(SHARED));
            fs::create_dir(&shared).unwrap();
            limit_memory(&roots, 4096).unwrap_err();
            fs::write(shared.join(file), "max").unwrap();
            limit_memory(&roots, 4096).unwrap();
            assert_eq!(fs::read_to_string(shared.join(file)).unwrap(), "4096");
        }
    }

    #[test]
    fn the_last_node_disables_only_the_controllers_that_nodes_have_enabled() {
        let root = tempfile::tempdir().unwrap();
        let (roots, node) = ([root.path().to_owned()], root.path().join(SHARED).join("node"));
        let [control, record] = ["cgroup.subtree_control", "record"].map(|file| root.path().join(file));
        fs::write(root.path().join("cgroup.controllers"), "cpu cpuset memory\n").unwrap();
        fs::write(&control, "cpuset memory\n").unwrap();
        fs::write(&record, disabled_controllers(root.path())).unwrap();
        let last_write = || {
            leave(&roots, &File::options().read(true).append(true).open(&record).unwrap()).unwrap();
            fs::read_to_string(&control).unwrap()
        };

        fs::create_dir_all(&node).unwrap();
        assert_eq!(last_write(), "cpuset memory\n");
        fs::remove_dir(&node).unwrap();
        assert_eq!(last_write(), "-cpu");
        assert_eq!(fs::read_to_string(&record).unwrap(), "");
    }

    #[test]
    fn nodes_share_one_limit_and_leave_the_roots_as_they_were() {
        if !crate::node::is_wanted() {
            return;
        }
        let mounts = fs::read_to_string("/proc/self/mounts").unwrap();
        let roots = || hierarchies(&mounts).map(Path::new);
        let state = || -> Vec<_> {
            roots().map(|root| (root.join(SHARED).exists(), disabled_controllers(root))).collect()
        };
        let before = state();
        let create = |node| Cgroups::create(&format!("{SHARED}/{node}-{}", std::process::id())).unwrap();
        let (first, last) = (create("first"), create("last"));
        drop(first);
        let files =
            last.paths().iter().flat_map(|group| MEMORY_LIMITS.map(|file| group.with_file_name(file)));
        let limits: Vec<_> = files.filter_map(|file| fs::read_to_string(file).ok()).collect();
        assert_eq!(limits, [format!("{}\n", Memory::of_machine().unwrap().pods)]);

        drop(last);
        // Another node may run, or a killed one may have left the shared groups.
        if before.iter().all(|(is_shared, _)| !is_shared) {
            assert_eq!(state(), before);
        }
    }
}
