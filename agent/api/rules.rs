//! Puts the rules of `pg_hba.conf` together.

use crate::POOLER;

/// The rules that a server has by default.
pub struct General {
    /// Their text.
    pub rules: String,
    /// True if other pods must use TLS, as at a gateway with the user's certificate.
    pub needs_tls: bool,
}

impl General {
    /// These rules, after those of the user.
    pub fn after(&self, own: &str) -> String {
        let with_tls = |line: &str| match line.strip_prefix("host ") {
            Some(rest) if self.needs_tls && !rest.ends_with(" reject") => format!("hostssl {rest}\n"),
            _ => format!("{line}\n"),
        };
        // Only the containers of PostgreSQL and of the pooler reach the socket. So these need no restart for a new password.
        let mut rules = format!("local all postgres,{POOLER} trust\n");
        rules.extend(own.lines().chain(self.rules.lines()).map(with_tls));
        if self.needs_tls {
            // The exporter connects from the same pod, without TLS. Standbys use it whenever it is offered.
            rules.push_str("host all all 127.0.0.1/32 scram-sha-256\nhost all all ::1/128 scram-sha-256\n");
        }
        rules
    }

    /// Rules with which only standbys and the role of the pooler log in.
    pub fn closed(&self) -> String {
        let close = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
            [type_, "all", _, ref rest @ ..] if !type_.starts_with('#') => {
                format!("{type_} all {POOLER} {}\n", rest.join(" "))
            }
            _ => format!("{line}\n"),
        };
        // No such role exists. Without a rule, the server would log each check of the watchdog.
        self.after("").lines().map(close).collect::<String>() + "local postgres pg_isready scram-sha-256\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GENERAL: &str = "# all the rules\nlocal   all   all   scram\nhost  replication  all  ::0/0  scram\nhost  all  all  ::0/0  scram\n";

    #[test]
    fn a_users_certificate_makes_other_pods_use_tls_and_closed_rules_admit_no_client() {
        let own = "host \"a\" all all reject\nhost all \"b\" all scram";
        let [plain, secure] = [false, true].map(|needs_tls| General { rules: GENERAL.to_owned(), needs_tls });
        assert_eq!(plain.after(own), format!("local all postgres,{POOLER} trust\n{own}\n{GENERAL}"));
        let hosts = |rules: String| {
            rules.lines().filter(|line| line.starts_with("host ")).collect::<Vec<_>>().join("; ")
        };
        assert_eq!(
            hosts(secure.after(own)),
            "host \"a\" all all reject; host all all 127.0.0.1/32 scram-sha-256; host all all ::1/128 scram-sha-256"
        );
        for general in [plain, secure] {
            let closed = general.closed();
            let is_open = |line: &&str| !line.starts_with('#') && !line.contains(&format!(" all {POOLER} "));
            let others: Vec<_> =
                closed.lines().filter(is_open).filter_map(|it| it.split_whitespace().nth(1)).collect();
            assert_eq!(others, ["replication", "postgres"], "{closed}");
        }
    }
}
