//! The pod of an instance, and the files of its ConfigMap. `pooler` puts the pod together, and `agent/README.md` has a
//! picture of it.

pub mod bucket_check;
pub mod direct;
pub mod entry;
pub mod facts;
pub mod first_copy;
pub mod first_data;
pub mod hang;
pub mod initdb;
pub mod key_reload;
pub mod own_image;
pub mod parameters;
pub mod pg_hba;
pub mod pgbackrest;
pub mod pooler;
pub mod pooler_role;
pub mod recovery;
pub mod reload;
mod spare_keys;
pub mod user_name;
