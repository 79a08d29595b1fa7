//! Digests for annotations and labels.

use sha2::{Digest, Sha256};

/// A short digest that is the same in every version of the operator.
pub fn digest(text: &str) -> String {
    let bits = Sha256::digest(text)[..8].iter().fold(0_u64, |bits, byte| bits << 8 | u64::from(*byte));
    format!("{bits:016x}")
}
