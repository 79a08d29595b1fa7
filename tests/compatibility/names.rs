//! Finds what a path in a library means, and how another crate writes it.

use std::collections::BTreeMap;

use syn::{Item, UseTree, Visibility};

use super::offer::Offer;
use super::source::{Source, declared};

enum Meaning {
    Module,
    Item,
    Import(String),
}

/// A name in a module, or `*`.
struct Binding {
    name: String,
    meaning: Meaning,
    is_private: bool,
}

#[derive(Default)]
pub struct Names {
    modules: BTreeMap<String, Vec<Binding>>,
    /// Public paths by the path of the declaration.
    exports: BTreeMap<String, Vec<String>>,
}

impl Names {
    /// The paths of the offer count as public.
    pub fn new(source: &Source, offer: &Offer) -> Self {
        let mut names = Self::default();
        for (module, item) in source.items() {
            let bindings = names.modules.entry(module.to_owned()).or_default();
            let mut bind = |name, meaning, visibility: &Visibility| {
                bindings.push(Binding { name, meaning, is_private: *visibility == Visibility::Inherited });
            };
            if let Some((name, visibility)) = declared(item) {
                let meaning = if matches!(item, Item::Mod(_)) { Meaning::Module } else { Meaning::Item };
                bind(name.to_string(), meaning, visibility);
            }
            match item {
                Item::Struct(spec)
                    if let Some(kind) = source.setting(module, &spec.attrs, "kube", "kind") =>
                {
                    bind(kind, Meaning::Item, &spec.vis);
                }
                Item::Use(import) => {
                    for (name, path) in imports(&import.tree, &[]) {
                        bind(name, Meaning::Import(path), &import.vis);
                    }
                }
                _ => {}
            }
        }
        for path in offer.names("path ") {
            names.exports.entry(names.declaration("", path)).or_default().push(path.to_owned());
        }
        names
    }

    /// The public paths of a declaration.
    pub fn exports(&self, declaration: &str) -> &[String] {
        self.exports.get(declaration).map_or(&[], Vec::as_slice)
    }

    /// How another crate names a declaration, if it can. Former names come last.
    pub fn public(&self, declaration: &str) -> Option<String> {
        let shared = |path: &&String| path.split("::").filter(|part| declaration.contains(part)).count();
        let is_foreign = !self.modules.contains_key(declaration.split("::").next()?);
        let export = self.exports(declaration).iter().max_by_key(shared).cloned();
        export.or_else(|| is_foreign.then(|| declaration.to_owned()))
    }

    /// Where the item is declared that a module names so. A name of the prelude or of a parameter stays as it is.
    pub fn declaration(&self, module: &str, path: &str) -> String {
        self.follow(module, path, false, &[]).unwrap_or_else(|| path.to_owned())
    }

    fn follow(&self, from: &str, path: &str, is_module: bool, open: &[(&str, &str)]) -> Option<String> {
        let (module, name) = match path.rsplit_once("::") {
            Some((outer, name)) => {
                let library = || outer.trim_start_matches("multigres_").to_owned();
                (self.follow(from, outer, true, open).unwrap_or_else(library), name)
            }
            None => (from.to_owned(), path),
        };
        match name {
            "crate" => from.split("::").next().map(str::to_owned),
            "super" => Some(module.rsplit_once("::")?.0.to_owned()),
            "self" => Some(module),
            _ if name != path && !self.modules.contains_key(&module) => Some(format!("{module}::{name}")),
            _ => self.find(from, &module, name, is_module, open),
        }
    }

    /// `open` has the searches that are under way, because modules import each other's names.
    fn find(
        &self,
        from: &str,
        module: &str,
        name: &str,
        is_module: bool,
        open: &[(&str, &str)],
    ) -> Option<String> {
        let bindings = self.modules.get(module)?;
        let is_inside = format!("{from}::").starts_with(&format!("{module}::"));
        let named =
            |name| bindings.iter().filter(move |one| one.name == name && (is_inside || !one.is_private));
        let is_open = open.contains(&(module, name));
        let open = &[open, &[(module, name)]].concat();
        named(name).chain(named("*")).find_map(|binding| match &binding.meaning {
            Meaning::Module => is_module.then(|| format!("{module}::{name}")),
            Meaning::Item => (!is_module).then(|| format!("{module}::{name}")),
            Meaning::Import(_) if is_open => None,
            Meaning::Import(path) if binding.name == name => self.follow(module, path, is_module, open),
            Meaning::Import(path) => {
                // The start of the path is not searched in other imports of `*`.
                let inner = self.follow(module, path, true, &[(module, path.split("::").next()?)])?;
                self.find(module, &inner, name, is_module, open)
            }
        })
    }
}

/// The names that a `use` binds, with their paths.
fn imports(tree: &UseTree, outer: &[String]) -> Vec<(String, String)> {
    let with = |name: &syn::Ident| [outer, &[name.to_string()]].concat();
    match tree {
        UseTree::Path(path) => imports(&path.tree, &with(&path.ident)),
        UseTree::Group(group) => group.items.iter().flat_map(|tree| imports(tree, outer)).collect(),
        UseTree::Glob(_) => vec![("*".to_owned(), outer.join("::"))],
        UseTree::Name(name) if name.ident == "self" => {
            vec![(outer.last().unwrap().clone(), outer.join("::"))]
        }
        UseTree::Name(name) => vec![(name.ident.to_string(), with(&name.ident).join("::"))],
        UseTree::Rename(name) => vec![(name.rename.to_string(), with(&name.ident).join("::"))],
    }
}
