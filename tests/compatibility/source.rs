//! The items of Rust crates, without their tests.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;

use syn::punctuated::Punctuated;
use syn::{Attribute, Expr, ExprLit, Ident, Item, Lit, Meta, Token, Visibility};

/// An item, with the path of its module.
pub type Located<'s> = (&'s str, &'s Item);

/// Items by the path of their module.
#[derive(Default)]
pub struct Source(pub BTreeMap<String, Vec<Item>>);

impl Source {
    /// Adds a crate as it is written, with its derives.
    pub fn read(&mut self, name: &str, root: &Path) {
        self.add(name, parse(root), root.parent().unwrap());
    }

    /// Adds a crate with the items that macros declare.
    ///
    /// The compiler gets no dependencies except these macros of `crds`, so that no release has to be built. It reports
    /// the others as missing, but prints the crate nevertheless.
    pub fn expand(&mut self, name: &str, root: &Path, macros: &str) {
        let directory = tempfile::tempdir().unwrap();
        let (text, library) =
            (directory.path().join("multigres_crds.rs"), directory.path().join("libmacros.rmeta"));
        fs::write(&text, macros).unwrap();
        assert!(rustc().arg(text).arg("--emit=metadata").arg("-o").arg(&library).status().unwrap().success());
        let mut rustc = rustc();
        rustc.args(["-Zunpretty=expanded", &format!("--extern=multigres_crds={}", library.display())]);
        let output = rustc.arg(root).env("RUSTC_BOOTSTRAP", "1").output().unwrap();
        assert!(!output.stdout.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
        let file = syn::parse_file(str::from_utf8(&output.stdout).unwrap()).unwrap();
        self.add(name, file.items, root.parent().unwrap());
    }

    fn add(&mut self, module: &str, mut items: Vec<Item>, directory: &Path) {
        items.retain(
            |item| !matches!(item, Item::Mod(inner) if option(&inner.attrs, "cfg", "test").is_some()),
        );
        for item in &mut items {
            let Item::Mod(inner) = item else { continue };
            let directory = directory.join(inner.ident.to_string());
            let files = [directory.with_extension("rs"), directory.join("mod.rs")];
            let items = match inner.content.take() {
                Some((_, items)) => items,
                None => files.iter().find(|file| file.exists()).map_or_default(|file| parse(file)),
            };
            self.add(&format!("{module}::{}", inner.ident), items, &directory);
        }
        self.0.insert(module.to_owned(), items);
    }

    pub fn items(&self) -> impl Iterator<Item = Located<'_>> {
        self.0.iter().flat_map(|(module, items)| items.iter().map(move |item| (module.as_str(), item)))
    }

    /// The items of a module and of the modules in it.
    pub fn within<'s>(&'s self, outer: &str) -> impl Iterator<Item = Located<'s>> {
        let modules =
            self.0.iter().filter(move |(module, _)| format!("{module}::").starts_with(&format!("{outer}::")));
        modules.flat_map(|(module, items)| items.iter().map(move |item| (module.as_str(), item)))
    }

    /// The item that a path most likely means: the one in the module that the path names, or else the nearest one.
    pub fn find(&self, from: &str, path: &syn::Path) -> Option<Located<'_>> {
        let mut segments = path.segments.iter().rev().map(|segment| &segment.ident);
        let (name, parent) = (segments.next()?, segments.next());
        self.items().filter(|(_, item)| declared(item).is_some_and(|(ident, _)| ident == name)).max_by_key(
            |(module, _)| {
                let shared = module.split("::").zip(from.split("::")).take_while(|(a, b)| a == b).count();
                let is_named = parent.is_some_and(|parent| module.ends_with(&format!("::{parent}")));
                (is_named, from.starts_with(module), shared, Reverse(module.len()))
            },
        )
    }

    /// The value of a literal, a constant or a sum.
    pub fn value(&self, from: &str, expression: &Expr) -> Option<String> {
        match expression {
            Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
            Expr::Lit(ExprLit { lit: Lit::Char(letter), .. }) => Some(letter.value().to_string()),
            Expr::Lit(ExprLit { lit: Lit::Int(number), .. }) => Some(number.base10_digits().to_owned()),
            Expr::Binary(sum) if matches!(sum.op, syn::BinOp::Add(_)) => {
                let number = |side| self.value(from, side)?.parse::<u32>().ok();
                Some((number(&sum.left)? + number(&sum.right)?).to_string())
            }
            Expr::Path(path) => match self.find(from, &path.path)? {
                (module, Item::Const(constant)) if *constant.expr != *expression => {
                    self.value(module, &constant.expr)
                }
                _ => None,
            },
            _ => None,
        }
    }

    /// The value of an option such as `#[arg(long = "name")]`.
    pub fn setting(&self, from: &str, attributes: &[Attribute], of: &str, name: &str) -> Option<String> {
        self.value(from, &option(attributes, of, name)?.require_name_value().ok()?.value)
    }
}

pub fn rustc() -> Command {
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition=2024", "--crate-type=lib", "--error-format=short"]);
    rustc
}

fn parse(file: &Path) -> Vec<Item> {
    syn::parse_file(&fs::read_to_string(file).unwrap()).unwrap().items
}

/// The name that an item declares, and its visibility.
pub fn declared(item: &Item) -> Option<(&Ident, &Visibility)> {
    Some(match item {
        Item::Const(item) => (&item.ident, &item.vis),
        Item::Enum(item) => (&item.ident, &item.vis),
        Item::Fn(item) => (&item.sig.ident, &item.vis),
        Item::Mod(item) => (&item.ident, &item.vis),
        Item::Static(item) => (&item.ident, &item.vis),
        Item::Struct(item) => (&item.ident, &item.vis),
        Item::Trait(item) => (&item.ident, &item.vis),
        Item::Type(item) => (&item.ident, &item.vis),
        _ => return None,
    })
}

/// An option of an attribute, such as `long` of `#[arg(short, long)]`.
pub fn option(attributes: &[Attribute], of: &str, name: &str) -> Option<Meta> {
    let attributes = attributes.iter().filter(|attribute| attribute.path().is_ident(of));
    let lists = attributes
        .filter_map(|list| list.parse_args_with(Punctuated::<Meta, Token![,]>::parse_terminated).ok());
    lists.flatten().find(|option| option.path().segments.last().is_some_and(|last| last.ident == name))
}
