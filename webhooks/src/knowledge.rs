//! Information that rules need in addition to the object: other objects, names in use, and the consequences of a
//! change.

pub mod footprint;
pub mod impact;
pub mod lookup;
pub mod versions;
