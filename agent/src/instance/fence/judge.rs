//! Decides if a primary may have been replaced. Pure.

use std::time::Duration;

/// The time without a reply after which a primary investigates. That takes a second, and an election begins after three.
const SILENCE: Duration = Duration::from_millis(2400);

/// The replies of the standbys. The times are uptimes, which go on while a machine is frozen.
#[derive(Default)]
pub struct Hearing {
    replies: String,
    looked: Option<Duration>,
    /// A standby has followed at this time or later.
    heard: Option<Duration>,
}

impl Hearing {
    /// Adds a look that has begun at a time. True if it shows a new reply, which may be as old as the look before.
    pub fn note(&mut self, replies: Option<String>, began: Duration) -> bool {
        self.heard.get_or_insert(began);
        let Some(replies) = replies else { return false };
        let is_new = replies.split(' ').any(|reply| !self.replies.contains(reply));
        self.heard = self.looked.replace(began).filter(|_| is_new).or(self.heard);
        self.replies = replies;
        is_new
    }

    pub fn is_silent(&self, now: Duration) -> bool {
        self.heard.is_some_and(|heard| now >= heard + SILENCE)
    }
}

/// The answer of another voter that decides the question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peer {
    /// Its vote would be needed, and it still follows this primary.
    Loyal,
    /// It has voted in a later term.
    Left,
}

impl Peer {
    /// `follows` is its `primary_conninfo`, and `standbys` the setting of the primary in this `pod`.
    pub fn of(has_later_term: bool, follows: &str, pod: &str, standbys: &str) -> Option<Self> {
        let value = |key: &str| {
            follows.split(' ').find_map(|word| word.strip_prefix(key)).map(|it| it.trim_matches('\''))
        };
        let counts = |name: &str| standbys.split(['"', ',', ' ', '(', ')']).any(|it| it == name);
        let is_loyal = value("host=").and_then(|host| host.split('.').next()) == Some(pod)
            && value("application_name=").is_some_and(counts);
        if has_later_term { Some(Self::Left) } else { is_loyal.then_some(Self::Loyal) }
    }
}

/// The findings of a primary that hears no standby.
#[derive(Clone, Copy, Debug, Default)]
pub struct Seen {
    pub peer: Option<Peer>,
    /// True if the operator names a later primary.
    pub is_replaced: bool,
    /// A witness that has answered before, and no longer does.
    pub unreached: Option<&'static str>,
}

impl Seen {
    pub fn reason_to_close(self) -> Option<String> {
        match self.peer {
            Some(Peer::Loyal) => None,
            Some(Peer::Left) => Some("one has voted in a later election".to_owned()),
            None if self.is_replaced => Some("the operator names another primary".to_owned()),
            None => self.unreached.map(|witness| format!("does not reach {witness} either")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_new_replies_prove_that_a_primary_leads() {
        // Each look has its second, and the replies. A dash is a look that has failed.
        for (what, looks, is_silent) in [
            ("both answer", "0:a,b 1:c,d 2:e,f 3:g,h", false),
            ("one answers", "0:a,b 1:a,c 2:a,d 3:a,e", false),
            ("a reply is late", "0:a 1:b 2:b", false),
            ("none answers", "0:a 1:b 2:b 3:b", true),
            ("they have left", "0:a,b 1:c,d 2:c 3:", true),
            ("the server hangs", "0:a 1:b 2:- 3:-", true),
            ("a reply has waited in a frozen machine", "0:a 1:b 60:c", true),
            ("it was just promoted", "60: 61:", false),
        ] {
            let (mut hearing, mut now) = (Hearing::default(), Duration::ZERO);
            for (second, replies) in looks.split(' ').filter_map(|look| look.split_once(':')) {
                now = Duration::from_secs(second.parse().unwrap());
                hearing.note((replies != "-").then(|| replies.replace(',', " ")), now);
            }
            assert_eq!(hearing.is_silent(now), is_silent, "{what}");
        }
    }

    #[test]
    fn only_a_standby_whose_vote_is_needed_clears_a_primary() {
        let standbys = r#"synchronous_standby_names = 'ANY 1 ("z_a-10", "z_a-2")'"#;
        for (has_later_term, follows, expected) in [
            (false, "host=db-0.ns.svc port=5432 application_name=z_a-2", Some(Peer::Loyal)),
            (false, "host=db-0.ns.svc application_name=z_a-1", None),
            (false, "host=db-01.ns.svc application_name=z_a-2", None),
            (false, "", None),
            (true, "", Some(Peer::Left)),
            (true, "host=db-0.ns.svc application_name=z_a-2", Some(Peer::Left)),
        ] {
            assert_eq!(Peer::of(has_later_term, follows, "db-0", standbys), expected, "{follows}");
        }
    }

    #[test]
    fn stopped_standbys_alone_or_an_absent_witness_alone_close_nothing() {
        let (stopped, unreached) = (Seen::default(), Some("the API server"));
        for (seen, closes) in [
            (stopped, false),
            (Seen { peer: Some(Peer::Loyal), unreached, ..stopped }, false),
            (Seen { unreached, ..stopped }, true),
            (Seen { peer: Some(Peer::Left), ..stopped }, true),
            (Seen { is_replaced: true, ..stopped }, true),
        ] {
            assert_eq!(seen.reason_to_close().is_some(), closes, "{seen:?}");
        }
    }
}
