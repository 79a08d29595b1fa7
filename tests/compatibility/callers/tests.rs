//! Records a small library, changes it, and compiles the recorded callers with the result.

use std::collections::BTreeSet;
use std::fs;

use super::super::offer::Offer;
use super::super::paths;
use super::super::source::{Source, rustc};

/// Code of a release, a part of it, and what replaces that part later.
type Change = (&'static str, &'static str, &'static str);

const BREAKS: &[Change] = &[
    ("pub fn f(_: u8) {}", "u8", "u16"),
    ("pub fn f() -> u8 { 0 }", "u8", "u16"),
    ("pub fn f() -> &'static str { loop {} }", "str", "String"),
    ("pub fn f(_: &str) {}", "&", "&'static "),
    ("pub fn f<T: Clone>(_: T) {}", "Clone", "Copy"),
    ("pub fn f() -> impl Copy {}", "Copy", "Clone"),
    ("pub const fn f() {}", "const", ""),
    ("pub const C: u8 = 7;", "u8", "u16"),
    ("pub const C: [u8; 1] = [0; 1];", "1", "2"),
    ("pub static C: u8 = 7;", "u8", "u16"),
    ("pub type A = u8;", "u8", "u16"),
    (
        "pub struct S; impl Iterator for S { type Item = u8; fn next(&mut self) -> Option<u8> { None } }",
        "u8",
        "u16",
    ),
    ("pub struct S; impl S { pub const C: u8 = 7; }", "u8", "u16"),
    ("pub struct S; impl S { pub fn f(&self, _: &u8) -> &u8 { &0 } }", "&self", "&mut self"),
    (
        "mod m { pub struct S<T>(T); impl<T> S<T> { pub fn f(_: T, _: u8) {} } } pub type A = m::S<()>;",
        "u8",
        "u16",
    ),
    ("pub struct S { pub a: u8, b: () }", "u8", "Box<u8>"),
    ("pub struct S { pub a: u8 }", "u8", "u8, b: u8"),
    ("pub struct S(pub u8);", "u8", "u8, pub u8"),
    ("pub struct S;", "pub", "#[non_exhaustive] pub"),
    ("#[derive(Default)] pub struct S { pub a: u8 }", "u8", "u8, pub b: u8"),
    ("#[derive(Clone, Copy)] pub struct S;", ", Copy", ""),
    ("pub enum E { A }", "A", "A, B"),
    ("pub enum E { A }", "pub", "#[non_exhaustive] pub"),
    ("pub enum E { A(u8) }", "u8", "u16"),
    ("#[non_exhaustive] pub enum E { A { a: u8 } }", "u8", "u8, b: u8"),
    ("pub trait T { fn f(); }", ";", "; fn g();"),
    ("pub trait T { fn f() {} }", "{}", ";"),
    ("pub trait T { fn f(_: &String) {} }", "String", "str"),
    ("pub trait T { type A: Clone; }", "Clone", "Copy"),
    ("pub trait T: Send {}", "Send", "Send + Clone"),
];
const BREAKS_OF_THE_API: &[Change] = &[
    ("pub struct S { pub a: u8 }", "u8", "u8, pub b: u8"),
    ("#[derive(Default)] pub struct S { pub a: u8 }", "u8", "u16"),
    ("pub enum Reason { A }", "A", "A, B"),
];
const HARMLESS: &[Change] = &[
    ("pub const C: u8 = 7;", "7", "8"),
    ("pub fn f(a: String) {}", "a: String", "b: std::string::String"),
    ("pub fn f(_: String) {}", "String", "impl Into<String>"),
    ("mod old { pub struct S; } pub use old::*; pub fn f(_: old::S) {}", "old", "new"),
    ("pub struct S;", "S;", "New; pub use New as S;"),
    ("pub struct S { a: u8 }", "u8", "u16, b: u8"),
    ("#[non_exhaustive] pub struct S { pub a: u8 }", "u8", "u8, pub b: u8"),
    ("#[non_exhaustive] pub enum E { A }", "A", "A, B"),
    ("pub trait T { fn f(); }", ";", "; fn g() {}"),
];

fn read(library: &str, code: &str) -> (Source, Offer) {
    let (tree, mut offer) = (tempfile::tempdir().unwrap(), Offer::default());
    let directory = tree.path().join(library).join("src");
    fs::create_dir_all(&directory).unwrap();
    fs::write(directory.join("lib.rs"), code).unwrap();
    (paths::add(tree.path(), &mut offer), offer)
}

/// The callers of the old code that rustc refuses with the new code. It must accept all of them with the old code.
fn refused(library: &str, old: &str, new: &str) -> BTreeSet<String> {
    let (source, offer) = read(library, old);
    let lines = Vec::from_iter(super::lines(&source, &offer));
    let directory = tempfile::tempdir().unwrap();
    let compile = |name: &str, code: &str| {
        let file = directory.path().join(name).with_extension("rs");
        fs::write(&file, code).unwrap();
        let mut rustc = rustc();
        rustc.args(["--emit=metadata", "-Awarnings", "--extern", library, "-L"]).arg(directory.path());
        String::from_utf8(rustc.arg("--out-dir").arg(directory.path()).arg(file).output().unwrap().stderr)
            .unwrap()
    };
    let [before, after] = [old, new].map(|code| {
        assert_eq!(compile(library, code), "");
        compile("callers", &lines.join("\n"))
    });
    assert_eq!(before, "", "{lines:#?}");
    let numbers = after.split("callers.rs:").skip(1).map(|error| error.split(':').next().unwrap());
    numbers.map(|number| lines[number.parse::<usize>().unwrap() - 1].clone()).collect()
}

/// Each change gets a module of its own within one of `crds`, so that rustc checks all of them in one run.
fn assert_breaks(module: &str, changes: &[Change], expected: bool) {
    let library = |version: fn(&Change) -> String| {
        let cases = changes
            .iter()
            .enumerate()
            .map(|(index, one)| format!("pub mod case{index} {{ {} }}", version(one)));
        format!("pub mod {module} {{ {} }}", super::join(cases, "\n"))
    };
    let refused =
        refused("crds", &library(|one| one.0.to_owned()), &library(|one| one.0.replace(one.1, one.2)));
    for (index, change) in changes.iter().enumerate() {
        assert!(change.0.contains(change.1), "{change:?} changes nothing");
        assert_eq!(
            refused.iter().any(|line| line.contains(&format!("case{index}::"))),
            expected,
            "{change:?}"
        );
    }
}

#[test]
fn each_kind_of_break_is_refused() {
    assert_breaks("other", BREAKS, true);
    assert_breaks("v1alpha1", BREAKS_OF_THE_API, true);
    // rustc checks privacy only if there is no other error.
    assert_breaks("v1alpha1", &[("#[derive(Default)] pub struct S { pub a: u8 }", "u8", "u8, b: u8")], true);
}

#[test]
fn changes_that_callers_do_not_notice_are_accepted() {
    assert_breaks("other", HARMLESS, false);
}

#[test]
fn the_api_may_get_fields_and_reasons() {
    assert_breaks(
        "v1alpha1",
        &[("#[derive(Default)] pub struct S { pub a: u8 }", "u8", "u8, pub b: u8")],
        false,
    );
    assert_eq!(refused("planner", "pub enum Reason { A }", "pub enum Reason { A, B }"), BTreeSet::new());
}

#[test]
fn only_new_public_types_that_cannot_grow_are_reported() {
    let (source, offer) = read(
        "certs",
        "pub struct Closed(pub u8); pub enum Complete {} pub struct Opaque(u8); #[non_exhaustive] pub enum Open {}
         mod private { pub struct Inner; } pub struct Renamed; pub use Renamed as Released;",
    );
    let records = [Offer::parse("path certs::Released")];
    assert_eq!(super::new_closed_types(&source, &offer, &records), ["certs::Closed", "certs::Complete"]);
}
