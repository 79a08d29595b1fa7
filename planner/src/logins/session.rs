//! The settings under which all statements of the operator run.
//!
//! They have a pinned `search_path` and qualified names, because an owner can shadow any other name.

use postgres_protocol::escape::escape_literal;

/// The search path of the operator's own statements. Temporary objects would come first if it did not name them.
pub const SEARCH_PATH: &str = "pg_catalog, pg_temp";

/// Longest wait of the operator for a lock. Clients queue behind its request, so it gives up and tries again later.
pub const LOCK_TIMEOUT: &str = "200ms";

/// Statements that run a block of PL/pgSQL.
pub(crate) fn block(code: &str) -> String {
    format!("set local search_path = {SEARCH_PATH};\ndo {}", escape_literal(code))
}
