//! The messages of Multigres and etcd.
//!
//! Each module is generated from the `.proto` file of the same name by `make generate`, and a test compares them.
#![allow(missing_docs, clippy::all, clippy::pedantic, reason = "they are generated")]

#[rustfmt::skip]
pub mod etcd;
#[rustfmt::skip]
pub mod multigres;

#[cfg(test)]
mod tests {
    /// So another release of Multigres changes one folder. The modules are public only for tests.
    #[test]
    fn no_other_folder_names_a_message() {
        crate::sources::each(|name, text| {
            // The file `topology.rs` is checked too, because it could export them.
            for path in ["proto::", "desired::"] {
                assert!(name.starts_with("src/components/") || !text.contains(path), "{name} uses {path}");
            }
        });
    }
}
