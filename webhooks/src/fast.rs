//! Code that exists only for speed. Everything else works without it.
//!
//! - [`json`] tokenizes a review once with SIMD instructions. Any value in it can then be read several times, and
//!   unused values are skipped at no cost.
//! - [`schema_check`] checks the tokens against the schema in one pass, and only decides if they are valid.
//!   [`schema_node`] is the schema in the form that it needs. Only for invalid objects, a slower check finds the
//!   reasons.
//! - [`distinct_names`] decides for most clusters that no two objects would get the same name, without computing
//!   the names.
//!
//! Most of the time of a large review goes into tokenizing it and into creating and freeing its types, so another
//! JSON reader would not be faster. The schema check saves a copy of each checked object as a `serde_json::Value`, and
//! a walk of `jsonschema` through it. `docs/performance.md` has the gain of the schema check and of the check of
//! names. Each stays only while it saves at least a tenth of a review.
//!
//! To remove the tokenizer, let `Json` wrap a `serde_json::Value` or `RawValue` with the same methods, and drop
//! simd-json. To remove the schema check, let `Schema::read` deserialize if `Schema::violations` finds nothing. A
//! property test in `document/schema.rs` ensures that both give the same answers. To remove the check of names,
//! delete it and its call in `rules/conflicts.rs`.
//!
//! Rules and documents do not depend on tokens or schema nodes. They only use [`json::Json`] and `Schema`. Compact
//! values of the API are in `crds/src/fast.rs`.

pub(crate) mod distinct_names;
pub mod json;
pub(crate) mod schema_check;
pub(crate) mod schema_node;
