//! Writes code that uses each public item of the libraries as strictly as a caller may, so that rustc finds the breaks.
//!
//! Macros, and what derives from other crates declare, get no caller. A type that a caller cannot name is not
//! checked, and neither is a function that takes one.

mod tests;

use std::collections::{BTreeMap, BTreeSet};

use syn::visit_mut::{self, VisitMut};
use syn::{
    Attribute, Fields, FnArg, Generics, ImplItem, Item, Signature, TraitItem, Type, parse_quote, parse_str,
};

use super::names::Names;
use super::offer::Offer;
use super::paths::is_public;
use super::source::{Source, declared};

/// Callers write `..Default::default()` for the structs of this module that have it.
const API: &str = "crds::v1alpha1::";
/// Callers have an arm for further variants of this enum.
const REASON: &str = "planner::Reason";
/// Crates that the libraries depend on and these tests do not.
const OUT_OF_REACH: [&str; 5] = ["chrono_tz::", "croner::", "rcgen::", "simd_json::", "x509_parser::"];
/// A bound that a caller cannot name, and a public trait that implies it.
const STAND_IN: (&str, &str) = ("Checked", "webhooks::engine::child::ChildObject");
/// Stands for a type or a trait that a caller cannot name.
const HIDDEN: &str = "__Hidden";

/// Tokens as text, with the syntax of `quote!`.
macro_rules! code {
    ($($tokens:tt)*) => {{
        let call: syn::Macro = parse_quote!(code!($($tokens)*));
        call.tokens.to_string()
    }};
}

/// One line of code for each use of an item.
pub fn lines(source: &Source, offer: &Offer) -> BTreeSet<String> {
    let names = Names::new(source, offer);
    let mut callers = Callers::default();
    // First the implementations, because the caller of a struct depends on its `Default`.
    for (module, mut block) in blocks(source) {
        Qualify { names: &names, module }.visit_item_impl_mut(&mut block);
        callers.block(&block);
    }
    for (module, item) in source.items() {
        let Some((name, _)) = declared(item) else { continue };
        for path in names.exports(&format!("{module}::{name}")) {
            if let Item::Type(alias) = item {
                callers.uses.extend(through_alias(source, &names, module, path, &alias.ty));
            }
            let mut item = item.clone();
            Qualify { names: &names, module }.visit_item_mut(&mut item);
            callers.item(path, &item);
        }
    }
    callers.finish().map(|code| format!("const _: () = {{ {} }};", tidy(&code))).collect()
}

fn blocks(source: &Source) -> impl Iterator<Item = (&str, syn::ItemImpl)> {
    source.items().filter_map(|(module, item)| match item {
        Item::Impl(block) => Some((module, block.clone())),
        _ => None,
    })
}

/// Uses the methods and traits of a type that has no public name except an alias, such as `Amounts`.
fn through_alias(source: &Source, names: &Names, module: &str, alias: &str, target: &Type) -> Vec<String> {
    let Type::Path(target) = target else { return Vec::new() };
    let declaration = names.declaration(module, &written(&target.path));
    if names.public(&declaration).is_some() {
        return Vec::new();
    }
    let mut arguments = match &target.path.segments.last().unwrap().arguments {
        syn::PathArguments::AngleBracketed(arguments) => arguments.clone(),
        _ => parse_quote!(<>),
    };
    Qualify { names, module }.visit_angle_bracketed_generic_arguments_mut(&mut arguments);
    let mut uses = Vec::new();
    for (module, mut block) in blocks(source) {
        if matches!(&*block.self_ty, Type::Path(own) if names.declaration(module, &written(&own.path)) == declaration)
        {
            Qualify { names, module }.visit_item_impl_mut(&mut block);
            *block.self_ty = parse_str(alias).unwrap();
            let (generics, mut callers) = (std::mem::take(&mut block.generics), Callers::default());
            let types = generics.type_params().map(|one| &one.ident).zip(&arguments.args);
            let types = join(types.map(|(name, type_)| code!(type #name = #type_;)), " ");
            callers.block(&block);
            uses.extend(callers.finish().map(|code| format!("{types} {code}")));
        }
    }
    uses
}

/// Public structs and enums that no release has, and that could not grow after the next one.
pub fn new_closed_types(source: &Source, offer: &Offer, records: &[Offer]) -> Vec<String> {
    let names = Names::new(source, offer);
    let released: BTreeSet<&str> = records.iter().flat_map(|record| record.names("path ")).collect();
    let closed = source.items().filter_map(|(module, item)| match item {
        Item::Struct(item) if is_closed(item) => Some(format!("{module}::{}", item.ident)),
        Item::Enum(item) if is_exhaustive(&item.attrs) => Some(format!("{module}::{}", item.ident)),
        _ => None,
    });
    closed
        .filter(|type_| !names.exports(type_).iter().any(|path| released.contains(path.as_str())))
        .filter_map(|type_| names.public(&type_))
        .collect()
}

#[derive(Default)]
struct Callers {
    uses: Vec<String>,
    /// Implemented traits by the type, its parameters and their `where` clause.
    traits: BTreeMap<(String, String, String), Vec<String>>,
}

impl Callers {
    fn finish(self) -> impl Iterator<Item = String> {
        let traits = self.traits.into_iter().map(|((type_, generics, bounds), traits)| {
            format!("fn traits{generics}(v: {type_}) -> impl {} {bounds} {{ v }}", traits.join(" + "))
        });
        self.uses.into_iter().chain(traits).filter(|code| !code.contains(HIDDEN))
    }

    fn item(&mut self, path: &str, item: &Item) {
        match item {
            Item::Fn(item) => self.call(path, "", &Generics::default(), &item.sig),
            Item::Const(item) => self.constant(path, "", &Generics::default(), &item.ty),
            Item::Static(item) => {
                self.uses.push(format!("fn read() {{ {} }}", has_type(&format!("&{path}"), &item.ty)));
            }
            Item::Type(item) => self.inspect(path, &item.generics, &has_type("v", &item.ty)),
            Item::Struct(item) => {
                let traits = self.traits.get(&(path.to_owned(), String::new(), String::new()));
                let has_default = traits.into_iter().flatten().any(|name| name == "Default");
                let may_grow = is_closed(item) && path.starts_with(API) && has_default;
                if may_grow {
                    self.uses.push(format!("fn literal() {{ {path} {{ ..Default::default() }}; }}"));
                }
                let arm = arm(path, &item.fields, is_closed(item) && !may_grow, is_public);
                self.inspect(path, &item.generics, &format!("match v {{ {arm} }}"));
            }
            Item::Enum(item) => {
                let arms = item.variants.iter().map(|variant| {
                    arm(
                        &format!("E::{}", variant.ident),
                        &variant.fields,
                        is_exhaustive(&variant.attrs),
                        |_| true,
                    )
                });
                let rest = (path == REASON || !is_exhaustive(&item.attrs)).then(|| "_ => {}".to_owned());
                let arms = join(arms.chain(rest), " ");
                self.inspect(path, &item.generics, &format!("use {path} as E; match v {{ {arms} }}"));
            }
            Item::Trait(item) => self.trait_(path, item),
            _ => {}
        }
    }

    fn block(&mut self, block: &syn::ItemImpl) {
        let syn::ItemImpl { self_ty, generics, .. } = block;
        let (this, bounds) = (tidy(&code!(#self_ty)), &generics.where_clause);
        if let Some((name, _)) = &block.trait_ {
            let mut named = name.clone();
            Elided(&parse_quote!('any)).visit_path_mut(&mut named);
            let name = tidy(&if named == *name { code!(#name) } else { code!(for<'any> #named) });
            let name = ["clone", "cmp", "default", "marker"]
                .iter()
                .fold(name, |name, prelude| name.replace(&format!("core::{prelude}::"), ""));
            // Derives also implement two unstable traits.
            if ![HIDDEN, "StructuralPartialEq", "TrivialClone"].iter().any(|part| name.contains(part)) {
                let name = with_self(&name, &this);
                self.traits.entry((this.clone(), code!(#generics), code!(#bounds))).or_default().push(name);
            }
        }
        for member in &block.items {
            match member {
                ImplItem::Fn(item) if is_public(&item.vis) => {
                    self.call(&format!("<Self>::{}", item.sig.ident), &this, generics, &item.sig);
                }
                ImplItem::Type(syn::ImplItemType { ident, ty, .. })
                    if let Some((name, _)) = &block.trait_ =>
                {
                    let head = code!(fn associated #generics(v: &<Self as #name>::#ident) #bounds);
                    self.uses.push(with_self(&format!("{head} {{ {} }}", has_type("v", ty)), &this));
                }
                ImplItem::Const(item) if is_public(&item.vis) => {
                    self.constant(&format!("<Self>::{}", item.ident), &this, generics, &item.ty);
                }
                _ => {}
            }
        }
    }

    /// Calls each member, and implements the trait twice: with all members, and with the required ones.
    fn trait_(&mut self, path: &str, item: &syn::ItemTrait) {
        let (arguments, supertraits) = (item.generics.split_for_impl().1, &item.supertraits);
        let name = format!("{path}{}", code!(#arguments));
        let [mut caller, mut implementer] = [item.generics.clone(), item.generics.clone()];
        caller.params.push(parse_str(&format!("This: {name}")).unwrap());
        // With a parameter, the supertraits can be assumed and need no implementation.
        implementer.params.push(parse_quote!(This));
        let mut members = Vec::new();
        for member in &item.items {
            match member {
                TraitItem::Fn(syn::TraitItemFn { sig, default, .. }) => {
                    self.call(&format!("This::{}", sig.ident), "This", &caller, sig);
                    members.push((code!(#sig { loop {} }), default.is_none()));
                }
                TraitItem::Const(syn::TraitItemConst { ident, ty, default, .. }) => {
                    self.constant(&format!("This::{ident}"), "This", &caller, ty);
                    members.push((code!(const #ident: #ty = panic!();), default.is_none()));
                }
                TraitItem::Type(syn::TraitItemType { ident, bounds, .. }) => {
                    implementer.type_params_mut().last().unwrap().bounds.extend(bounds.clone());
                    members.push((code!(type #ident = This;), true));
                }
                _ => {}
            }
        }
        let head =
            format!("impl{} {name} for Own<This> where Self: {}", code!(#implementer), code!(#supertraits));
        for all in [false, true] {
            let members = members.iter().filter(|(_, is_required)| all || *is_required);
            let members = join(members.map(|(code, _)| code.clone()), " ");
            self.uses.push(format!("struct Own<T>(T); {head} {{ {members} }}"));
        }
    }

    /// A function with the same signature passes its parameters on. A tuple keeps the result from being coerced.
    fn call(&mut self, path: &str, this: &str, outer: &Generics, signature: &Signature) {
        let mut own = signature.clone();
        own.generics.params.extend(outer.params.clone());
        own.generics
            .make_where_clause()
            .predicates
            .extend(outer.clone().make_where_clause().predicates.clone());
        let mut inputs: Vec<Type> = own.inputs.iter().map(type_of).collect();
        if own.receiver().is_some()
            && let Some(Type::Reference(reference)) = inputs.first_mut()
        {
            let lifetime = reference.lifetime.get_or_insert_with(|| {
                own.generics.params.push(parse_quote!('this));
                parse_quote!('this)
            });
            Elided(lifetime).visit_return_type_mut(&mut own.output);
        }
        for (index, (input, ty)) in own.inputs.iter_mut().zip(inputs).enumerate() {
            *input = parse_str(&format!("p{index}: {}", code!(#ty))).unwrap();
        }
        let (result, end) = match &own.output {
            syn::ReturnType::Type(_, type_) if code!(#type_).contains(HIDDEN) => {
                ("()".to_owned(), has_type("&r.0", type_) + " ((),)")
            }
            syn::ReturnType::Type(_, type_) => (code!(#type_), "r".to_owned()),
            syn::ReturnType::Default => ("()".to_owned(), "r".to_owned()),
        };
        own.output = parse_str(&format!("-> ({result},)")).unwrap();
        let types = join(signature.generics.type_params().map(|one| one.ident.to_string()), ", ");
        let arguments = join((0..own.inputs.len()).map(|index| format!("p{index}")), ", ");
        let wait = if own.asyncness.is_some() { ".await" } else { "" };
        let code = format!("{} {{ let r = ({path}::<{types}>({arguments}){wait},); {end} }}", code!(#own));
        self.uses.push(with_self(&code, this));
    }

    fn constant(&mut self, path: &str, this: &str, generics: &Generics, type_: &Type) {
        let (bounds, check) = (&generics.where_clause, has_type(&format!("&{path}"), type_));
        self.uses.push(with_self(&format!("{} {{ {check} }}", code!(fn read #generics() #bounds)), this));
    }

    /// A function with the parameter `v`, which refers to a value of the type.
    fn inspect(&mut self, path: &str, generics: &Generics, body: &str) {
        let (parameters, arguments, bounds) = generics.split_for_impl();
        let code = format!("{} {{ {body} }}", code!(fn members #parameters(v: &Self) #bounds));
        self.uses.push(with_self(&code, &format!("{path}{}", code!(#arguments))));
    }
}

/// An arm of a `match` that checks the type of each visible field.
fn arm(path: &str, fields: &Fields, is_complete: bool, is_visible: fn(&syn::Visibility) -> bool) -> String {
    let visible = fields.iter().zip(fields.members()).filter(|(field, _)| is_visible(&field.vis)).enumerate();
    let (mut patterns, checks): (Vec<_>, Vec<_>) = visible
        .map(|(index, (field, name))| {
            (format!("{}: f{index}", code!(#name)), has_type(&format!("f{index}"), &field.ty))
        })
        .unzip();
    patterns.extend((!is_complete).then(|| "..".to_owned()));
    let pattern = if *fields == Fields::Unit && is_complete {
        String::new()
    } else {
        format!("{{ {} }}", patterns.join(", "))
    };
    format!("{path} {pattern} => {{ {} }}", checks.join(" "))
}

fn type_of(input: &FnArg) -> Type {
    match input {
        FnArg::Typed(typed) => (*typed.ty).clone(),
        FnArg::Receiver(receiver) => match &receiver.kind {
            syn::ReceiverKind::Reference(_, lifetime, mutable) => parse_quote!(&#lifetime #mutable Self),
            syn::ReceiverKind::Typed(_, type_) => (**type_).clone(),
            _ => parse_quote!(Self),
        },
    }
}

/// A pointer, because a reference would also accept a type that dereferences to this one.
fn has_type(reference: &str, type_: &Type) -> String {
    format!("let _: *const {} = {reference};", code!(#type_).replace(HIDDEN, "_"))
}

fn is_exhaustive(attributes: &[Attribute]) -> bool {
    !attributes.iter().any(|attribute| attribute.path().is_ident("non_exhaustive"))
}

fn is_closed(item: &syn::ItemStruct) -> bool {
    is_exhaustive(&item.attrs) && item.fields.iter().all(|field| is_public(&field.vis))
}

fn with_self(code: &str, this: &str) -> String {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let words = code.split_inclusive(|letter| !is_word(letter));
    let words = words.map(|word| match word.strip_prefix("Self") {
        Some(end) if !end.starts_with(is_word) => format!("{this}{end}"),
        _ => word.to_owned(),
    });
    words.collect()
}

fn written(path: &syn::Path) -> String {
    join(path.segments.iter().map(|segment| segment.ident.to_string()), "::")
}

fn join(parts: impl Iterator<Item = String>, separator: &str) -> String {
    parts.collect::<Vec<_>>().join(separator)
}

/// Removes spaces between tokens.
fn tidy(code: &str) -> String {
    let code = code.replace("  ", " ").replace("::<>", "").replace("{ }", "{}");
    [" :: ", " <", "< ", " >", " ,", " :", "& "]
        .iter()
        .fold(code, |code, token| code.replace(token, token.trim()))
}

/// Replaces the paths of a module by those that another crate writes.
struct Qualify<'a> {
    names: &'a Names,
    module: &'a str,
}

impl VisitMut for Qualify<'_> {
    fn visit_attribute_mut(&mut self, _: &mut Attribute) {}
    fn visit_block_mut(&mut self, _: &mut syn::Block) {}
    fn visit_visibility_mut(&mut self, _: &mut syn::Visibility) {}

    /// A computed length of an array may use private items.
    fn visit_expr_mut(&mut self, expression: &mut syn::Expr) {
        if !matches!(expression, syn::Expr::Lit(_)) {
            *expression = parse_str(HIDDEN).unwrap();
        }
    }

    fn visit_trait_bound_mut(&mut self, bound: &mut syn::TraitBound) {
        if bound.path.is_ident(STAND_IN.0) {
            bound.path = parse_str(STAND_IN.1).unwrap();
        }
        visit_mut::visit_trait_bound_mut(self, bound);
    }

    /// In `<T as Trait>::Name`, the path of the trait changes its length.
    fn visit_type_path_mut(&mut self, type_: &mut syn::TypePath) {
        let Some(owner) = &mut type_.qself else { return self.visit_path_mut(&mut type_.path) };
        let name = type_.path.segments.pop().unwrap();
        self.visit_type_mut(&mut owner.ty);
        self.visit_path_mut(&mut type_.path);
        owner.position = type_.path.segments.len();
        type_.path.segments.push(name);
    }

    fn visit_path_mut(&mut self, path: &mut syn::Path) {
        visit_mut::visit_path_mut(self, path);
        let declaration = self.names.declaration(self.module, &written(path));
        let public = self.names.public(&declaration);
        let public = public.filter(|public| !OUT_OF_REACH.iter().any(|name| public.starts_with(name)));
        let arguments = path.segments.last().unwrap().arguments.clone();
        *path = parse_str(public.as_deref().unwrap_or(HIDDEN)).unwrap();
        if public.is_some() {
            path.segments.last_mut().unwrap().arguments = arguments;
        }
    }
}

/// Gives elided lifetimes a name.
struct Elided<'a>(&'a syn::Lifetime);

impl VisitMut for Elided<'_> {
    fn visit_type_reference_mut(&mut self, reference: &mut syn::TypeReference) {
        reference.lifetime.get_or_insert_with(|| self.0.clone());
        visit_mut::visit_type_reference_mut(self, reference);
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut syn::Lifetime) {
        if lifetime.ident == "_" {
            lifetime.clone_from(self.0);
        }
    }
}
