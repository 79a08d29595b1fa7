//! Positions in the WAL, and the names of its files.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// Bytes of a segment.
pub const SEGMENT: u64 = 1 << 24;

/// A position in the WAL, such as `0/3000028`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position(pub u64);

impl Position {
    /// Reads PostgreSQL's notation.
    pub fn parse(text: &str) -> Option<Self> {
        let (high, low) = text.split_once('/')?;
        Some(Self(u64::from(hexadecimal(high)?) << 32 | u64::from(hexadecimal(low)?)))
    }

    /// Number of its segment.
    pub fn segment(self) -> u64 {
        self.0 / SEGMENT
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:X}/{:X}", self.0 >> 32, self.0 & 0xFFFF_FFFF)
    }
}

/// A file that PostgreSQL archives.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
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
            (high, low) if low.len() == 8 => {
                Some(u64::from(hexadecimal(high)?) << 8 | u64::from(hexadecimal(low)?))
            }
            _ => return None,
        };
        Some(Self { timeline: hexadecimal(timeline)?, segment })
    }

    /// Reads the name of a segment.
    pub fn parse_segment(name: &str) -> Option<Self> {
        Self::parse(name).filter(|file| file.segment.is_some())
    }

    /// The position at which a segment begins.
    pub fn start(self) -> Position {
        Position(self.segment.unwrap_or_default() * SEGMENT)
    }

    /// The position at which the next segment begins.
    pub fn end(self) -> Position {
        self.after(1).start()
    }

    /// The segment that follows this one by a number. A history has no successor.
    #[must_use]
    pub fn after(self, count: u64) -> Self {
        Self { segment: self.segment.map(|number| number + count), ..self }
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
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<(WalFile, WalFile)>", into = "Vec<(WalFile, WalFile)>")]
pub struct WalFiles(pub BTreeMap<WalFile, WalFile>);

impl WalFiles {
    /// True if the set has the file.
    pub fn contains(&self, file: WalFile) -> bool {
        self.0.range(..=file).next_back().is_some_and(|(_, last)| file <= *last)
    }

    /// Takes a segment out of the set.
    pub fn remove(&mut self, file: WalFile) {
        let run = self.0.range(..=file).next_back().map(|(first, last)| (*first, *last));
        let Some((first, last)) = run.filter(|(_, last)| file <= *last) else { return };
        self.0.remove(&first);
        self.0.extend(
            (first < file).then(|| (first, WalFile { segment: file.segment.map(|it| it - 1), ..file })),
        );
        self.0.extend((file < last).then_some((file.after(1), last)));
    }
}

/// Joins runs that are consecutive.
impl From<Vec<(WalFile, WalFile)>> for WalFiles {
    fn from(mut runs: Vec<(WalFile, WalFile)>) -> Self {
        runs.sort_unstable();
        runs.dedup_by(|(first, last), (_, end)| {
            let continues = *first <= end.after(1);
            if continues {
                *end = (*end).max(*last);
            }
            continues
        });
        Self(runs.into_iter().collect())
    }
}

impl From<WalFiles> for Vec<(WalFile, WalFile)> {
    fn from(files: WalFiles) -> Self {
        files.0.into_iter().collect()
    }
}

impl FromIterator<WalFile> for WalFiles {
    fn from_iter<I: IntoIterator<Item = WalFile>>(files: I) -> Self {
        Vec::from_iter(files.into_iter().map(|file| (file, file))).into()
    }
}

/// The ancestors of a timeline, each with the position at which it was left.
pub type History = BTreeMap<u32, Position>;

/// Reads a history file.
pub fn history(text: &str) -> History {
    let ancestor = |line: &str| {
        let mut words = line.split_whitespace();
        words.next()?.parse().ok().zip(Position::parse(words.next()?))
    };
    text.lines().filter_map(ancestor).collect()
}

fn hexadecimal(text: &str) -> Option<u32> {
    u32::from_str_radix(text, 16).ok()
}
