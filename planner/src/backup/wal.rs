//! Positions in the WAL, and the names of its files.

use std::collections::BTreeMap;
use std::fmt;

/// A position in the WAL, such as `0/3000028`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position(pub u64);

impl Position {
    /// Reads PostgreSQL's notation.
    pub fn parse(text: &str) -> Option<Self> {
        let (high, low) = text.split_once('/')?;
        Some(Self(u64::from(hexadecimal(high)?) << 32 | u64::from(hexadecimal(low)?)))
    }

    /// Number of its segment. Segments have 16 MiB.
    pub fn segment(self) -> u64 {
        self.0 >> 24
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 & 0xFFFF_FFFF)
    }
}

/// A file that PostgreSQL archives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct WalFile {
    /// Its timeline.
    pub timeline: u32,
    /// Number of the segment. None for the history of the timeline.
    pub segment: Option<u64>,
}

impl WalFile {
    /// The history of a timeline.
    pub fn history(timeline: u32) -> Self {
        Self { timeline, segment: None }
    }

    /// Reads the name of a file.
    pub fn parse(name: &str) -> Option<Self> {
        let (timeline, rest) = name.split_at_checked(8)?;
        let segment = match rest.split_at_checked(8)? {
            (".history", "") => None,
            (high, low) => Some(u64::from(hexadecimal(high)?) << 8 | u64::from(hexadecimal(low)?)),
        };
        Some(Self { timeline: hexadecimal(timeline)?, segment })
    }
}

impl fmt::Display for WalFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.segment {
            Some(segment) => write!(f, "{:08X}{:08X}{:08X}", self.timeline, segment >> 8, segment & 0xFF),
            None => write!(f, "{:08X}.history", self.timeline),
        }
    }
}

/// A set of files, as the first and the last one of each run of consecutive ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WalFiles(pub BTreeMap<WalFile, WalFile>);

impl WalFiles {
    /// True if the set has the file.
    pub fn contains(&self, file: WalFile) -> bool {
        self.0.range(..=file).next_back().is_some_and(|(_, last)| file <= *last)
    }
}

fn hexadecimal(text: &str) -> Option<u32> {
    u32::from_str_radix(text, 16).ok()
}
