//! Defines rules, applies a set of them, and collects the findings.
//!
//! [`rule`] defines rules. [`view`], [`child`], [`fields`] and [`pods`] provide the objects to them, and [`findings`]
//! are the result. [`crate::judge`] selects the rules.

pub mod child;
pub(crate) mod contents;
pub(crate) mod fields;
pub mod findings;
pub(crate) mod pods;
pub mod rule;
pub(crate) mod rule_set;
#[cfg(test)]
pub(crate) mod testing;
pub mod view;
