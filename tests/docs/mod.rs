//! Checks the Markdown files of the repository: their links, their manifests, the reference of the fields, and the interfaces that they show.

mod indexes;
mod interfaces;
mod links;
mod manifests;
pub mod markdown;
mod reference;
mod tasks;
