//! Finds the Markdown files of the repository, and reads the parts of the syntax that they use.

use std::fs;
use std::path::{Path, PathBuf};

pub fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The text of a file of the repository.
pub fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(repository().join(path)).unwrap()
}

/// The paths of all Markdown files.
pub fn pages() -> Vec<PathBuf> {
    files("md")
}

/// The paths of all files of a type, relative to the repository. Hidden directories and build output are left out.
pub fn files(ending: &str) -> Vec<PathBuf> {
    let (mut files, mut directories) = (Vec::new(), vec![PathBuf::new()]);
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(repository().join(&directory)).unwrap().map(Result::unwrap) {
            let name = entry.file_name().into_string().unwrap();
            let path = directory.join(&name);
            if entry.file_type().unwrap().is_dir() && !name.starts_with('.') && name != "target" {
                directories.push(path);
            } else if path.extension().is_some_and(|extension| extension == ending) {
                files.push(path);
            }
        }
    }
    files.sort();
    files
}

/// Those of [`files`] that belong to no test.
pub fn product_files(ending: &str) -> Vec<PathBuf> {
    let mut files = files(ending);
    files.retain(|file| file.with_extension("").iter().all(|part| part != "tests"));
    files
}

/// A fenced code block.
pub struct Block {
    /// The words after the opening fence.
    pub info: String,
    /// The number of the line with the opening fence.
    pub line: usize,
    /// The content, without the indentation of the fence.
    pub text: String,
}

/// A page, separated into its code blocks and the rest.
pub struct Page {
    pub blocks: Vec<Block>,
    prose: String,
}

impl Page {
    pub fn parse(text: &str) -> Self {
        let mut page = Self { blocks: Vec::new(), prose: String::new() };
        let mut lines = text.lines().zip(1..);
        while let Some((line, number)) = lines.next() {
            match line.split_once("```") {
                Some((indent, info)) if indent.trim().is_empty() => {
                    let inside = lines.by_ref().map(|(line, _)| line).take_while(|line| line.trim() != "```");
                    let text = inside.flat_map(|line| [line.strip_prefix(indent).unwrap_or(line), "\n"]);
                    page.blocks.push(Block { info: info.to_owned(), line: number, text: text.collect() });
                }
                _ => page.prose.extend([line, "\n"]),
            }
        }
        page
    }

    /// The targets of all links.
    pub fn links(&self) -> impl Iterator<Item = &str> {
        self.prose.split("](").skip(1).filter_map(|rest| rest.split(')').next())
    }

    /// True if a heading has this anchor.
    pub fn has_anchor(&self, name: &str) -> bool {
        let headings = self.prose.lines().filter_map(|line| line.strip_prefix('#'));
        let mut headings = headings.filter_map(|line| line.trim_start_matches('#').strip_prefix(' '));
        headings.any(|heading| anchor(heading) == name)
    }
}

/// The anchor that GitHub gives a heading.
pub fn anchor(heading: &str) -> String {
    let kept = |letter: char| letter.is_alphanumeric() || "-_ ".contains(letter);
    heading.to_lowercase().replace(|letter| !kept(letter), "").replace(' ', "-")
}
