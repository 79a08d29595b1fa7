//! Reads from the source of the binary: commands, flags, exit codes, keys of JSON, routes, reasons, labels and the
//! keys of Secrets.

use std::path::Path;

use heck::{ToKebabCase, ToLowerCamelCase};
use serde_json::json;
use syn::ext::IdentExt;
use syn::visit::{self, Visit};
use syn::{Expr, Field, GenericArgument, Item, PathArguments, Type};

use super::offer::{Bounds, Offer};
use super::paths::libraries;
use super::source::{Located, Source, declared, option};

/// Commands that print JSON, and the type that they print. It had two spellings for `validate`.
const JSON: [(&str, &str); 3] = [("validate", "Judgment"), ("validate", "Judgement"), ("ctl status", "Tree")];
/// The module with the keys of connection Secrets.
const LOGIN: &str = "operator::build::secrets::login";

pub fn add(tree: &Path, offer: &mut Offer) {
    let mut source = Source::default();
    source.read("operator", &tree.join("src/lib.rs"));
    source.read("main", &tree.join("src/main.rs"));
    for name in libraries(tree) {
        source.read(name, &tree.join(name).join("src/lib.rs"));
    }
    let named = |name: &str| source.find("operator::cli", &syn::parse_str(name).unwrap());
    command(&source, named("Cli").unwrap(), "", offer);
    for (command, type_) in JSON {
        if let Some(type_) = named(type_) {
            keys(&source, type_, &format!("json {command} "), offer);
        }
    }
    for (kind, type_) in [("reason", "Reason"), ("event", "EventReason")] {
        if let Some((_, Item::Enum(reasons))) = named(type_) {
            reasons.variants.iter().for_each(|reason| offer.add(format!("{kind} {}", reason.ident)));
        }
    }
    for (module, item) in
        ["main", "operator", "crds::labels", "webhooks", "certs"].iter().flat_map(|name| source.within(name))
    {
        Expressions { source: &source, module, item, method: String::new(), offer }.visit_item(item);
    }
}

/// Adds the subcommands and flags of a type of clap.
fn command(source: &Source, (module, item): Located<'_>, name: &str, offer: &mut Offer) {
    match item {
        Item::Struct(arguments) => {
            let mut position = 0;
            for field in &arguments.fields {
                if field.attrs.iter().any(|attribute| attribute.path().is_ident("command")) {
                    command(source, inner(source, module, &field.ty).0.unwrap(), name, offer);
                } else if option(&field.attrs, "arg", "long").is_some() {
                    let long = source.setting(module, &field.attrs, "arg", "long");
                    let long = long.unwrap_or_else(|| name_of(field).to_kebab_case());
                    offer.add_with(format!("flag{name} --{long}"), flag(source, module, field));
                } else {
                    position += 1;
                    offer.add_with(format!("flag{name} <{position}>"), flag(source, module, field));
                }
            }
        }
        Item::Enum(commands) => {
            for variant in &commands.variants {
                let mut name = name.to_owned();
                if option(&variant.attrs, "command", "flatten").is_none() {
                    name = format!("{name} {}", variant.ident.to_string().to_kebab_case());
                    offer.add(format!("command{name}"));
                }
                for field in &variant.fields {
                    command(source, inner(source, module, &field.ty).0.unwrap(), &name, offer);
                }
            }
        }
        _ => {}
    }
}

fn flag(source: &Source, module: &str, field: &Field) -> Bounds {
    let has = |name| option(&field.attrs, "arg", name).is_some();
    let setting = |name| source.setting(module, &field.attrs, "arg", name);
    let (type_, wrappers) = inner(source, module, &field.ty);
    let values: Option<Vec<String>> = match type_ {
        Some((_, Item::Enum(values))) => {
            Some(values.variants.iter().map(|value| value.ident.to_string().to_kebab_case()).collect())
        }
        _ => None,
    };
    let default = setting("default_value").or_else(|| setting("default_value_t"));
    let is_optional = default.is_some() || ["Option", "Vec", "bool"].contains(&wrappers[0].as_str());
    let bounds = json!({
        "short": has("short").then(|| setting("short").unwrap_or_else(|| name_of(field)[..1].to_owned())),
        "default": default,
        "env": setting("env"),
        "enum": values,
        "required": (has("required") || !is_optional).then_some(true),
        "maxItems": (wrappers[0] != "Vec").then_some(1),
    });
    bounds.as_object().unwrap().clone().into_iter().filter(|(_, value)| !value.is_null()).collect()
}

/// Adds the keys that serde writes for a type.
fn keys(source: &Source, (module, item): Located<'_>, prefix: &str, offer: &mut Offer) {
    let Item::Struct(object) = item else { return };
    let is_camel =
        source.setting(module, &object.attrs, "serde", "rename_all").is_some_and(|case| case == "camelCase");
    for field in object.fields.iter().filter(|field| field.ident.is_some()) {
        let has = |name| option(&field.attrs, "serde", name).is_some();
        if has("skip") {
            continue;
        }
        let mut prefix = prefix.to_owned();
        if !has("flatten") {
            let name = if is_camel { name_of(field).to_lower_camel_case() } else { name_of(field) };
            prefix = format!(
                "{prefix}.{}",
                source.setting(module, &field.attrs, "serde", "rename").unwrap_or(name)
            );
            offer.add(prefix.clone());
        }
        if let Some(type_) = inner(source, module, &field.ty).0.filter(|_| !has("serialize_with")) {
            keys(source, type_, &prefix, offer);
        }
    }
}

fn name_of(field: &Field) -> String {
    field.ident.as_ref().unwrap().unraw().to_string()
}

/// The innermost type of one such as `Option<Vec<T>>`, and the names of all of them from the outside.
fn inner<'s>(source: &'s Source, module: &str, mut type_: &Type) -> (Option<Located<'s>>, Vec<String>) {
    let mut names = Vec::new();
    while let Type::Path(path) = type_ {
        let last = path.path.segments.last().unwrap();
        names.push(last.ident.to_string());
        match &last.arguments {
            PathArguments::AngleBracketed(generics)
                if let Some(GenericArgument::Type(next)) = generics.args.last() =>
            {
                type_ = next;
            }
            _ => return (source.find(module, &path.path), names),
        }
    }
    (None, names)
}

/// Finds what only expressions declare.
struct Expressions<'a> {
    source: &'a Source,
    module: &'a str,
    item: &'a Item,
    /// Name of the method that is visited.
    method: String,
    offer: &'a mut Offer,
}

impl Expressions<'_> {
    fn value(&self, expression: &Expr) -> Option<String> {
        self.source.value(self.module, expression)
    }

    /// The command is the module in `cli` that exits, or in `cli::ctl`. Codes of `main` are those of any command.
    fn exit(&mut self, code: &str) {
        let modules: Vec<&str> = self.module.split("::").collect();
        let command = match modules[..] {
            ["operator", "cli", "ctl", command, ..] => format!("ctl {command}"),
            ["operator", "cli", command, ..] => command.to_kebab_case(),
            ["main"] => "any".to_owned(),
            _ => return,
        };
        self.offer.add(format!("exit {command} {code}"));
    }

    /// The Secret is named after the function that fills it.
    fn key_of_secret(&mut self, key: Option<&Expr>) {
        let Some(key) = key.filter(|_| self.module.starts_with("operator::build::secrets")) else { return };
        let Some(key) = self.value(key) else { return };
        let function = declared(self.item).map(|(function, _)| function.to_string());
        let secrets = match (self.module, self.method.as_str()) {
            (LOGIN, "of_superuser") => vec!["connection"],
            (LOGIN, "of_role") => vec!["role"],
            (LOGIN, "common") if key.to_lowercase().ends_with("direct") => vec!["direct"],
            (LOGIN, "common") => vec!["connection", "role"],
            _ => function.iter().map(|function| function.trim_end_matches("_data")).collect(),
        };
        for secret in secrets {
            self.offer.add(format!("secret {secret} {key}"));
        }
    }

    fn literal(&mut self, value: &str) {
        let is_file = [".crt", ".key"].iter().any(|end| value.ends_with(end)) && !value.contains([' ', '/']);
        if is_file && ["certs", "operator::admission"].iter().any(|module| self.module.starts_with(module)) {
            self.offer.add(format!("secret certificates {value}"));
        } else if self.module == "crds::labels" && matches!(self.item, Item::Const(_)) && value.contains('/')
        {
            self.offer.add(format!("label {value}"));
        }
    }
}

impl Visit<'_> for Expressions<'_> {
    fn visit_attribute(&mut self, _: &syn::Attribute) {}

    /// A method `code` returns an exit code from each arm of a `match`.
    fn visit_impl_item_fn(&mut self, method: &syn::ImplItemFn) {
        self.method = method.sig.ident.to_string();
        if method.sig.ident == "code"
            && let [syn::Stmt::Expr(Expr::Match(choice), _)] = &method.block.stmts[..]
        {
            for code in choice.arms.iter().filter_map(|arm| self.value(&arm.body)).collect::<Vec<_>>() {
                self.exit(&code);
            }
        }
        visit::visit_impl_item_fn(self, method);
    }

    fn visit_expr(&mut self, expression: &Expr) {
        let is = |expression: &Expr, text: &str| *expression == syn::parse_str(text).unwrap();
        match expression {
            Expr::Path(path) if path.path.segments[0].ident == "ExitCode" => {
                if is(expression, "ExitCode::SUCCESS") {
                    self.exit("0");
                } else if is(expression, "ExitCode::FAILURE") {
                    self.exit("1");
                }
            }
            Expr::Call(call) if self.module.contains("cli") || self.module == "main" => {
                if is(&call.func, "ExitCode::from")
                    && let Some(code) = self.value(&call.args[0])
                {
                    self.exit(&code);
                }
            }
            Expr::MethodCall(call) if call.method == "route" => {
                let mut handler = &call.args[1];
                while let Expr::MethodCall(outer) = handler {
                    handler = &outer.receiver;
                }
                if let Expr::Call(handler) = handler
                    && let Expr::Path(method) = &*handler.func
                {
                    let method = method.path.segments.last().unwrap().ident.to_string().to_uppercase();
                    self.offer.add(format!("route {method} {}", self.value(&call.args[0]).unwrap()));
                }
            }
            Expr::MethodCall(call) if call.method == "insert" => self.key_of_secret(call.args.first()),
            Expr::Array(keys) if self.module == LOGIN => {
                keys.elems.iter().for_each(|key| self.key_of_secret(Some(key)));
            }
            Expr::Tuple(pair) => self.key_of_secret(pair.elems.first()),
            Expr::Lit(_) => self.literal(&self.value(expression).unwrap_or_default()),
            _ => {}
        }
        visit::visit_expr(self, expression);
    }
}
