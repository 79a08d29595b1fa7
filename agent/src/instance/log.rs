//! Copies the log of PostgreSQL to the log of the container and to the data volume, without passwords.

mod filter;

use std::fs::{File, OpenOptions};
use std::io::{Read, Write};

use anyhow::Result;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{CWD, FileType, Mode, mknodat};

use self::filter::{Filter, LONGEST};
use crate::paths::{LOG, LOG_PIPE};
use crate::system::files::Files;

/// Bytes at which the file is moved aside.
const LIMIT: u64 = 16 << 20;

/// Creates the pipe into which a server writes, and reads it from now on.
pub fn start() -> Result<()> {
    LOG_PIPE.remove()?;
    mknodat(CWD, &*LOG_PIPE, FileType::Fifo, Mode::RUSR | Mode::WUSR, 0)?;
    // With a writer of its own, the pipe does not end with a server.
    let mut pipe = OpenOptions::new().read(true).write(true).open(&*LOG_PIPE)?;
    // The long messages of two sessions mix only in a full pipe.
    let _ = rustix::pipe::fcntl_setpipe_size(&pipe, LONGEST);
    let mut filter = Filter::new()?;
    std::thread::spawn(move || {
        let mut piece = vec![0; LONGEST];
        keep(&[]);
        loop {
            let length = pipe.read(&mut piece).unwrap_or_default();
            let lines = filter.pass(&piece[..length], || !has_more(&pipe));
            for line in lines.split_inclusive(|byte| *byte == b'\n') {
                // Whole lines do not mix with those of pgctld.
                let _ = std::io::stdout().write_all(&[b"postgresql:", line].concat());
            }
            keep(&lines);
        }
    });
    Ok(())
}

fn has_more(pipe: &File) -> bool {
    let moment = Timespec { tv_sec: 0, tv_nsec: 10_000_000 };
    poll(&mut [PollFd::new(pipe, PollFlags::IN)], Some(&moment)) != Ok(0)
}

/// Appends to the file. The volume may be full.
fn keep(lines: &[u8]) {
    let Ok(mut file) = LOG.appender() else { return };
    if file.metadata().is_ok_and(|found| found.len() >= LIMIT) {
        let _ = LOG.rename(&LOG.with("1"));
        let Ok(next) = LOG.appender() else { return };
        file = next;
    }
    let _ = file.write_all(lines);
}
