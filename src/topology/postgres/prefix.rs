//! Lets the primary of a shard check and write the mark that names the owner of its prefix in a bucket.
//!
//! The operator itself does not connect to buckets. PostgreSQL has the program, the identity and the network with which
//! it archives its WAL there, so no further pod is needed, and none restarts.

use crate::build::bucket_mark;
use crate::topology::registered::Pooler;
use crate::topology::{Error, Owner, sql};

/// File with the output of the script, and its exit code in the last line.
const RESULT: &str = "/data/bucket-mark";

/// Marks the prefix of a shard, and may replace the `former` mark. If another owner has it, returns advice for the user.
pub async fn mark(primary: &Pooler, owner: &Owner, former: Option<&str>) -> Result<Option<String>, Error> {
    verdict(&sql::shell(primary, &bucket_mark::for_primary(owner, former), RESULT).await?)
}

fn verdict(result: &str) -> Result<Option<String>, Error> {
    let mut lines = result.lines().rev();
    let (code, message) = (lines.next().and_then(|code| code.parse().ok()), lines.next().unwrap_or_default());
    match code {
        Some(0) => Ok(None),
        Some(bucket_mark::FOREIGN) => Ok(Some(message.to_owned())),
        _ => Err(Error::Invalid { what: "the mark of the backups".to_owned(), why: message.to_owned() }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_script_that_has_succeeded_confirms_the_owner() {
        for (result, expected) in [
            ("0\n", Some(None)),
            ("a warning\nit is marked\n3\n", Some(Some("it is marked"))),
            ("its bucket cannot be read\n1\n", None),
            ("", None),
        ] {
            assert_eq!(verdict(result).ok().as_ref().map(Option::as_deref), expected, "{result}");
        }
    }
}
