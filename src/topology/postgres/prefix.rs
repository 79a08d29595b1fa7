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
    verdict(&sql::shell_as_pooler(primary, &bucket_mark::for_primary(owner, former), RESULT).await?)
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
    use std::process::Command;

    use super::*;

    #[test]
    fn only_a_script_that_has_succeeded_confirms_the_owner() {
        let script = bucket_mark::for_primary(&Owner::new("ns", "c", "1"), None);
        let after = |pgbackrest: &str| {
            let command = format!("pgbackrest() {{ {pgbackrest}; }}; (\n{script}\n) 2>&1; echo $?");
            let output = Command::new("sh")
                .args(["-c", &command])
                .env("PGBACKREST_REPO1_PATH", "/p")
                .output()
                .unwrap();
            verdict(str::from_utf8(&output.stdout).unwrap())
        };
        let marked = |owner: &str| format!(r#"echo '{{"{owner}/x":{{"type":"file"}}}}'"#);
        assert_eq!(after(&marked("ns_c_1")).unwrap(), None);
        let advice = after(&format!("echo a warning >&2; {}", marked("other_c_1"))).unwrap().unwrap();
        assert!(advice.contains("other_c_1") && !advice.contains("a warning"), "{advice}");
        assert!(after("false").unwrap_err().to_string().contains("its bucket cannot be read"));
        assert!(verdict("").is_err());
    }
}
