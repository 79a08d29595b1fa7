//! The public paths of the library crates: modules, items, re-exports, methods, fields, variants and macros.
//!
//! A signature is reduced to the number of its parameters. `callers` checks the types.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};
use std::path::Path;

use syn::{Fields, Ident, ImplItem, Item, TraitItem, Type, UseTree, Visibility};

use super::offer::{Bounds, Offer};
use super::source::{Located, Source, declared, option};

/// The library crates of a tree. Older releases have no planner.
pub fn libraries(tree: &Path) -> impl Iterator<Item = &'static str> {
    ["crds", "webhooks", "certs", "planner"].into_iter().filter(|name| tree.join(name).exists())
}

/// Returns the source of the libraries, with the items that macros declare.
pub fn add(tree: &Path, offer: &mut Offer) -> Source {
    let (mut source, mut macros) = (Source::default(), String::new());
    for name in libraries(tree) {
        source.expand(name, &tree.join(name).join("src/lib.rs"), &macros);
        let library = Library { source: &source, name, methods: BTreeMap::new() }.with_methods();
        library.add_module(name, name, offer);
        for (_, item) in source.within(name) {
            if let Item::Macro(syn::ItemMacro { ident: Some(ident), attrs, mac, .. }) = item
                && attrs.iter().any(|attribute| attribute.path().is_ident("macro_export"))
            {
                writeln!(macros, "#[macro_export] macro_rules! {ident} {{ {} }}", mac.tokens).unwrap();
                if option(attrs, "doc", "hidden").is_none() {
                    offer.add(format!("path {name}::{ident}!"));
                }
            }
        }
    }
    source
}

/// The name of a method, a field or a variant, with its bounds.
type Member = (String, Bounds);

/// A name in a module, with its item. Those from other crates and from derives have none.
type Name<'s> = (String, Option<Located<'s>>);

struct Library<'s> {
    source: &'s Source,
    name: &'s str,
    /// Public methods and constants, by the path at which their type is declared.
    methods: BTreeMap<String, Vec<Member>>,
}

impl<'s> Library<'s> {
    fn with_methods(mut self) -> Self {
        for (module, item) in self.source.within(self.name) {
            let Item::Impl(block @ syn::ItemImpl { trait_: None, .. }) = item else { continue };
            let Some(owner) = self.type_of(module, &block.self_ty) else { continue };
            let names = block.items.iter().filter_map(|member| match member {
                ImplItem::Fn(method) if is_public(&method.vis) => Some(function(&method.sig)),
                ImplItem::Const(constant) if is_public(&constant.vis) => Some(plain(&constant.ident)),
                _ => None,
            });
            self.methods.entry(path_of(owner)).or_default().extend(names);
        }
        self
    }

    /// Adds what a module exports, under the path by which users reach it.
    fn add_module(&self, module: &str, public: &str, offer: &mut Offer) {
        for (name, target) in self.names(module, false, None) {
            let path = format!("{public}::{name}");
            match target {
                Some(inner @ (_, Item::Mod(_))) => self.add_module(&path_of(inner), &path, offer),
                Some((_, Item::Fn(item))) => offer.add_with(format!("path {path}"), function(&item.sig).1),
                Some(item) => {
                    for (member, bounds) in self.members(item) {
                        offer.add_with(format!("path {path}::{member}"), bounds);
                    }
                }
                None => {}
            }
            offer.add(format!("path {path}"));
        }
    }

    fn members(&self, located @ (module, item): Located<'s>) -> Vec<Member> {
        let mut members = self.methods.get(&path_of(located)).cloned().unwrap_or_default();
        match item {
            Item::Struct(item) => members.extend(fields(&item.fields, is_public).map(plain)),
            Item::Enum(item) => {
                for syn::Variant { ident, fields: all, .. } in &item.variants {
                    members.extend(fields(all, |_| true).map(|field| plain(format!("{ident}::{field}"))));
                    members.push(plain(ident));
                }
            }
            Item::Trait(item) => members.extend(item.items.iter().filter_map(|member| match member {
                TraitItem::Fn(method) => Some(function(&method.sig)),
                TraitItem::Const(constant) => Some(plain(&constant.ident)),
                TraitItem::Type(associated) => Some(plain(&associated.ident)),
                _ => None,
            })),
            Item::Type(alias) => {
                members.extend(self.type_of(module, &alias.ty).into_iter().flat_map(|to| self.members(to)));
            }
            _ => {}
        }
        members
    }

    /// The names in a module, or only the wanted one. Without that limit, modules that export each other's items
    /// would be searched forever.
    fn names(&self, module: &str, with_private: bool, wanted: Option<&Ident>) -> Vec<Name<'s>> {
        let Some((module, items)) = self.source.0.get_key_value(module) else { return Vec::new() };
        let mut names = Vec::new();
        for item in items {
            if let Some((ident, _)) =
                declared(item).filter(|(_, visibility)| with_private || is_public(visibility))
            {
                names.push((ident.to_string(), Some((module.as_str(), item))));
            }
            match item {
                // The derive `CustomResource` declares a type for the kind.
                Item::Struct(spec) => {
                    names.extend(
                        self.source.setting(module, &spec.attrs, "kube", "kind").map(|kind| (kind, None)),
                    );
                }
                Item::Use(import) if with_private || is_public(&import.vis) => {
                    names.extend(self.imports(module, &import.tree, wanted));
                }
                _ => {}
            }
        }
        names.retain(|(name, _)| wanted.is_none_or(|wanted| wanted == name));
        names
    }

    fn imports(&self, from: &str, tree: &UseTree, wanted: Option<&Ident>) -> Vec<Name<'s>> {
        let (name, alias) = match tree {
            UseTree::Path(path) => return self.imports(&self.step(from, &path.ident), &path.tree, wanted),
            UseTree::Glob(_) => return self.names(from, false, wanted),
            UseTree::Group(group) => {
                return group.items.iter().flat_map(|tree| self.imports(from, tree, wanted)).collect();
            }
            UseTree::Name(name) => (&name.ident, &name.ident),
            UseTree::Rename(name) => (&name.ident, &name.rename),
        };
        if wanted.is_some_and(|wanted| wanted != alias) {
            return Vec::new();
        }
        let targets = self.names(from, false, Some(name)).into_iter().map(|(_, target)| target);
        targets.chain([None]).map(|target| (alias.to_string(), target)).collect()
    }

    /// The module that one segment of a path leads to.
    fn step(&self, from: &str, segment: &Ident) -> String {
        match segment.to_string().as_str() {
            "crate" => self.name.to_owned(),
            "self" => from.to_owned(),
            "super" => from.rsplit_once("::").unwrap_or_default().0.to_owned(),
            inner => format!("{from}::{inner}"),
        }
    }

    fn type_of(&self, from: &str, type_: &Type) -> Option<Located<'s>> {
        let Type::Path(type_) = type_ else { return None };
        let segments: Vec<_> = type_.path.segments.iter().map(|segment| &segment.ident).collect();
        let (name, modules) = segments.split_last()?;
        let module = modules.iter().fold(from.to_owned(), |module, segment| self.step(&module, segment));
        self.names(&module, true, Some(name)).into_iter().find_map(|(_, target)| target)
    }
}

fn plain(name: impl Display) -> Member {
    (name.to_string(), Bounds::new())
}

fn function(signature: &syn::Signature) -> Member {
    (
        signature.ident.to_string(),
        Bounds::from_iter([("parameters".to_owned(), signature.inputs.len().into())]),
    )
}

fn path_of((module, item): Located<'_>) -> String {
    format!("{module}::{}", declared(item).unwrap().0)
}

pub fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

fn fields(fields: &Fields, is_visible: fn(&Visibility) -> bool) -> impl Iterator<Item = String> {
    let visible = fields.iter().enumerate().filter(move |(_, field)| is_visible(&field.vis));
    visible.map(|(index, field)| field.ident.as_ref().map_or_else(|| index.to_string(), ToString::to_string))
}
