//! Files whose absence is an answer, while any other failure is an error. So no guard takes a failure for "no".

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, Result};
use multigres_agent::reports::Space;

pub trait Files {
    fn has(&self) -> Result<bool>;
    /// True if the file exists, and is not empty.
    fn has_content(&self) -> Result<bool>;
    /// The content, which is empty for a missing file.
    fn bytes(&self) -> Result<Vec<u8>>;
    fn text(&self) -> Result<String>;
    fn has_line(&self, line: &str) -> Result<bool>;
    /// At most so many bytes from the end.
    fn tail(&self, bytes: u64) -> Result<String>;
    /// The sorted names in a directory, which may be missing.
    fn names(&self) -> Result<Vec<String>>;
    fn modified(&self) -> Result<Option<SystemTime>>;
    /// True if the file was written in the last seconds.
    fn is_newer(&self, seconds: u64) -> Result<bool>;
    fn space(&self) -> Result<Space>;
    /// The path with a further extension.
    fn with(&self, extension: &str) -> PathBuf;

    /// Opens a file that only this user can read, to append to it.
    fn appender(&self) -> Result<File>;
    fn append(&self, content: impl AsRef<[u8]>) -> Result<()>;
    fn put(&self, content: impl AsRef<[u8]>) -> Result<()>;
    /// Replaces the content as a whole, also across a crash.
    fn replace(&self, content: impl AsRef<[u8]>) -> Result<()>;
    /// Creates the file or gives it the present time.
    fn touch(&self) -> Result<()>;
    /// Makes the content and the name outlast a crash.
    fn sync(&self) -> Result<()>;
    fn make_directory(&self) -> Result<()>;
    fn rename(&self, to: &Path) -> Result<()>;
    /// Removes a file, or a directory with all that is in it. It may be missing.
    fn remove(&self) -> Result<()>;
}

impl Files for Path {
    fn has(&self) -> Result<bool> {
        Ok(reading(self, self.metadata())?.is_some())
    }

    fn has_content(&self) -> Result<bool> {
        Ok(reading(self, self.metadata())?.is_some_and(|file| file.len() > 0))
    }

    fn bytes(&self) -> Result<Vec<u8>> {
        Ok(reading(self, fs::read(self))?.unwrap_or_default())
    }

    fn text(&self) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.bytes()?).into_owned())
    }

    fn has_line(&self, line: &str) -> Result<bool> {
        Ok(self.text()?.lines().any(|found| found == line))
    }

    fn tail(&self, bytes: u64) -> Result<String> {
        let read = |mut file: File| {
            let mut end = Vec::new();
            file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(bytes)))?;
            file.read_to_end(&mut end).map(|_| String::from_utf8_lossy(&end).into_owned())
        };
        Ok(reading(self, File::open(self).and_then(read))?.unwrap_or_default())
    }

    fn names(&self) -> Result<Vec<String>> {
        let name = |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
        let names = fs::read_dir(self).and_then(|entries| entries.map(name).collect());
        let mut names: Vec<String> = reading(self, names)?.unwrap_or_default();
        names.sort_unstable();
        Ok(names)
    }

    fn modified(&self) -> Result<Option<SystemTime>> {
        reading(self, self.metadata().and_then(|file| file.modified()))
    }

    fn is_newer(&self, seconds: u64) -> Result<bool> {
        // The clock of a volume may be ahead.
        let age = |time: SystemTime| time.elapsed().unwrap_or_else(|ahead| ahead.duration());
        Ok(self.modified()?.is_some_and(|time| age(time).as_secs() < seconds))
    }

    fn space(&self) -> Result<Space> {
        let found =
            rustix::fs::statvfs(self).with_context(|| format!("cannot measure {}", self.display()))?;
        let [block, all, free, available] =
            [found.f_frsize, found.f_blocks, found.f_bfree, found.f_bavail].map(u64::cast_signed);
        Ok(Space { block, all, free, available })
    }

    fn with(&self, extension: &str) -> PathBuf {
        self.with_added_extension(extension)
    }

    fn appender(&self) -> Result<File> {
        writing(self, private().append(true).open(self))
    }

    fn append(&self, content: impl AsRef<[u8]>) -> Result<()> {
        writing(self, self.appender()?.write_all(content.as_ref()))
    }

    fn put(&self, content: impl AsRef<[u8]>) -> Result<()> {
        writing(
            self,
            private().truncate(true).open(self).and_then(|mut file| file.write_all(content.as_ref())),
        )
    }

    fn replace(&self, content: impl AsRef<[u8]>) -> Result<()> {
        let next = self.with("new");
        // The kubelet may have opened a leftover to its group, and libpq ignores such a file of passwords.
        optional(fs::remove_file(&next)).with_context(|| format!("cannot remove {}", next.display()))?;
        next.put(content)?;
        writing(&next, File::open(&next).and_then(|file| file.sync_all()))?;
        next.rename(self)
    }

    fn touch(&self) -> Result<()> {
        let now = rustix::fs::Timespec { tv_sec: 0, tv_nsec: rustix::fs::UTIME_NOW };
        let times = rustix::fs::Timestamps { last_access: now, last_modification: now };
        writing(self, rustix::fs::futimens(self.appender()?, &times).map_err(io::Error::from))
    }

    fn sync(&self) -> Result<()> {
        writing(self, self.ancestors().take(2).try_for_each(|path| File::open(path)?.sync_all()))
    }

    fn make_directory(&self) -> Result<()> {
        writing(self, fs::create_dir_all(self))
    }

    fn rename(&self, to: &Path) -> Result<()> {
        writing(to, fs::rename(self, to))
    }

    fn remove(&self) -> Result<()> {
        let removed = match fs::remove_file(self) {
            Err(error) if error.kind() == ErrorKind::IsADirectory => fs::remove_dir_all(self),
            removed => removed,
        };
        optional(removed).map(drop).with_context(|| format!("cannot remove {}", self.display()))
    }
}

/// Waits for a lock, such as [`File::try_lock`]. False if another process keeps it for that long.
pub fn lock(file: &File, attempt: fn(&File) -> Result<(), TryLockError>, patience: Duration) -> Result<bool> {
    let began = Instant::now();
    loop {
        match attempt(file) {
            Err(TryLockError::WouldBlock) if began.elapsed() < patience => super::pause(5),
            Err(TryLockError::WouldBlock) => return Ok(false),
            locked => return locked.map(|()| true).context("cannot lock a file"),
        }
    }
}

fn private() -> OpenOptions {
    OpenOptions::new().create(true).write(true).mode(0o600).clone()
}

fn optional<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    result.map(Some).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(None) } else { Err(error) })
}

fn reading<T>(path: &Path, result: io::Result<T>) -> Result<Option<T>> {
    optional(result).with_context(|| format!("cannot read {}", path.display()))
}

fn writing<T>(path: &Path, result: io::Result<T>) -> Result<T> {
    result.with_context(|| format!("cannot write {}", path.display()))
}
