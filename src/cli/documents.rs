//! Reads the manifests for the commands: several documents per file, lists, directories, and standard input.

use std::collections::HashSet;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::{fmt, fs};

use anyhow::bail;
use multigres_webhooks::document::path::FieldPath;
use serde_json::{Map, Value};
use walkdir::{DirEntry, WalkDir};

use crate::yaml::parse;
use crate::yaml::source::{Node, Span, Unreadable};

const BYTE_ORDER_MARK: char = '\u{feff}';

const STANDARD_INPUT: &str = "-";

/// File extensions that are read from a directory.
const MANIFESTS: [&str; 3] = ["yaml", "yml", "json"];

/// A file and its text.
#[derive(Clone, Debug)]
pub struct File {
    /// Name of the file, `-` for standard input.
    pub name: String,
    /// Its text.
    pub text: String,
    /// Path relative to the given directory. None if the file itself was given.
    pub within: Option<PathBuf>,
}

impl File {
    /// A file whose text is not read yet. `given` is the argument through which it was found.
    fn unread(path: &Path, given: &Path) -> Self {
        let name = below(path, Path::new(".")).unwrap_or(path).display().to_string();
        Self { name, text: String::new(), within: below(path, given).map(Path::to_owned) }
    }

    /// Measures how likely two files are versions of the same one. Files with the same relative path match best.
    /// Otherwise, the longer the common end of their paths, the better.
    pub fn similarity(&self, other: &Self) -> impl Ord + use<> {
        let (own, others) = (Path::new(&self.name).components(), Path::new(&other.name).components());
        let alike = own.rev().zip(others.rev()).take_while(|(one, another)| one == another).count();
        (self.is_at_place_of(other), alike)
    }

    /// True if both have the same path relative to the given directories.
    pub fn is_at_place_of(&self, other: &Self) -> bool {
        self.within.is_some() && self.within == other.within
    }
}

/// The part of a path below a directory.
fn below<'p>(path: &'p Path, directory: &Path) -> Option<&'p Path> {
    path.strip_prefix(directory).ok().filter(|rest| *rest != Path::new(""))
}

/// One document of a file.
#[derive(Clone, Debug)]
pub struct Document {
    /// The file.
    pub file: Rc<File>,
    /// The parsed document.
    pub object: Value,
    node: Node,
}

/// A file that cannot be used, and the reason.
#[derive(Clone, Debug)]
pub struct Unusable {
    /// The file.
    pub file: Rc<File>,
    /// The problem.
    pub message: String,
    /// Position of the problem, if known.
    pub span: Option<Span>,
    /// True if the file does not exist.
    pub absent: bool,
}

/// All documents, and the files that cannot be used.
#[derive(Clone, Debug, Default)]
pub struct Input {
    /// The documents, in the order in which they were given.
    pub documents: Vec<Document>,
    /// Files that cannot be used.
    pub unusable: Vec<Unusable>,
}

impl Document {
    /// True if the document is of one of the operator's kinds.
    pub fn is_of_api(&self) -> bool {
        let version = self.object["apiVersion"].as_str();
        version
            .and_then(|version| version.split_once('/'))
            .is_some_and(|(group, _)| group == multigres_crds::GROUP)
    }

    /// Position of a field, or of its parent if it is missing.
    pub fn locate(&self, field: &str) -> Span {
        self.node.follow(&FieldPath::parse(field)).span().first_line(&self.file.text)
    }

    /// Position of a field's name.
    pub fn locate_name(&self, field: &str) -> Span {
        self.node.follow(&FieldPath::parse(field)).name().first_line(&self.file.text)
    }

    /// True if the field exists.
    pub fn has(&self, field: &str) -> bool {
        self.node.follow(&FieldPath::parse(field)).node().is_some()
    }
}

impl fmt::Display for Unusable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.file.name)?;
        if let Some(Span { line, column, .. }) = self.span {
            write!(f, "{line}:{column}:")?;
        }
        write!(f, " {}", self.message)
    }
}

impl Input {
    /// Sets the namespace of objects that have none, as `kubectl` does.
    #[must_use]
    pub fn in_namespace(mut self, namespace: &str) -> Self {
        for document in &mut self.documents {
            let metadata = document.object.get_mut("metadata").and_then(Value::as_object_mut);
            let is_nowhere =
                |metadata: &&mut Map<String, Value>| metadata.get("namespace").is_none_or(Value::is_null);
            if let Some(metadata) = metadata.filter(is_nowhere) {
                metadata.insert("namespace".to_owned(), namespace.into());
            }
        }
        self
    }

    /// All documents, if all of the input can be used.
    ///
    /// # Errors
    /// If some of the input cannot be used.
    pub fn usable(&self) -> anyhow::Result<&[Document]> {
        if self.unusable.is_empty() {
            return Ok(&self.documents);
        }
        let reasons: Vec<String> = self.unusable.iter().map(ToString::to_string).collect();
        bail!(reasons.join("\nerror: "))
    }

    fn read(&mut self, path: &Path, file: File) {
        match content(path).map(String::from_utf8) {
            Ok(Ok(text)) => {
                let text = text.strip_prefix(BYTE_ORDER_MARK).map(str::to_owned).unwrap_or(text);
                self.add(File { text, ..file });
            }
            Ok(Err(error)) => {
                let text = String::from_utf8_lossy(error.as_bytes()).into_owned();
                let span = Span::at(error.utf8_error().valid_up_to(), &text);
                self.add_unusable(File { text, ..file }, "not UTF-8".to_owned(), Some(span));
            }
            Err(error) => self.add_unreadable(file, &error),
        }
    }

    fn add_unusable(&mut self, file: File, message: String, span: Option<Span>) {
        self.unusable.push(Unusable { file: Rc::new(file), message, span, absent: false });
    }

    fn add_unreadable(&mut self, file: File, error: &io::Error) {
        let absent = error.kind() == io::ErrorKind::NotFound;
        self.unusable.push(Unusable { file: Rc::new(file), message: error.to_string(), span: None, absent });
    }

    fn add(&mut self, file: File) {
        match parse::read(&file.text) {
            Ok(nodes) => {
                let file = Rc::new(file);
                for node in nodes {
                    self.add_document(&file, node);
                }
            }
            Err(Unreadable { message, span }) => {
                let span = span.map(|span| span.first_line(&file.text));
                self.add_unusable(file, format!("not YAML: {message}"), span);
            }
        }
    }

    /// Adds a document. Like kubectl, treats the items of a list as separate documents.
    fn add_document(&mut self, file: &Rc<File>, node: Node) {
        let object = node.value();
        let is_list = object["kind"].as_str().is_some_and(|kind| kind.ends_with("List"));
        let found = node.follow(&FieldPath::default().field("items"));
        match found.node().and_then(Node::items).filter(|_| is_list) {
            Some(items) => items.iter().for_each(|item| self.add_document(file, item.clone())),
            None => self.documents.push(Document { file: Rc::clone(file), object, node }),
        }
    }
}

/// Reads all documents from files, from the YAML files of directories, and from standard input (`-`). A file that is
/// named twice is read once.
pub fn read(paths: &[PathBuf]) -> Input {
    let (mut input, mut seen) = (Input::default(), HashSet::new());
    for given in paths {
        for (path, found) in files(given) {
            let file = File::unread(&path, given);
            match found {
                Err(error) => input.add_unreadable(file, &error),
                Ok(()) if seen.insert(fs::canonicalize(&path).unwrap_or_else(|_| path.clone())) => {
                    input.read(&path, file);
                }
                Ok(()) => {}
            }
        }
    }
    input
}

/// True if the path is `-`.
pub fn is_standard_input(path: &Path) -> bool {
    path == Path::new(STANDARD_INPUT)
}

/// A file to read, or the reason why a directory cannot be read.
type FoundFile = (PathBuf, io::Result<()>);

/// The file, or all files of a directory and its subdirectories, except those whose names begin with a dot.
fn files(path: &Path) -> Vec<FoundFile> {
    if !path.is_dir() {
        return vec![(path.to_owned(), Ok(()))];
    }
    // Links to directories are not followed, because they may form a cycle.
    let is_shown =
        |entry: &DirEntry| entry.depth() == 0 || !entry.file_name().as_encoded_bytes().starts_with(b".");
    let manifest = |entry: Result<DirEntry, walkdir::Error>| match entry {
        Ok(entry) => {
            let ending = entry.path().extension().filter(|_| !entry.file_type().is_dir())?;
            MANIFESTS.iter().any(|manifest| ending == *manifest).then(|| (entry.path().to_owned(), Ok(())))
        }
        // If a directory cannot be read, the others still are.
        Err(error) => Some((error.path().unwrap_or(path).to_owned(), Err(error.into_io_error()?))),
    };
    let mut found: Vec<FoundFile> =
        WalkDir::new(path).into_iter().filter_entry(is_shown).filter_map(manifest).collect();
    if found.is_empty() {
        found.push((path.to_owned(), Err(io::Error::new(io::ErrorKind::NotFound, "no YAML files"))));
    }
    found.sort_by(|(one, _), (another, _)| one.cmp(another));
    found
}

fn content(path: &Path) -> io::Result<Vec<u8>> {
    if !is_standard_input(path) {
        return fs::read(path);
    }
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests;
