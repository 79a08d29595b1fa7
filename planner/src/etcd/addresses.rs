//! Plans the peer URLs of members that get TLS.
//!
//! A port for peers has TLS or not, and members store each other's URLs, which only a quorum can change. So each member
//! first gets both URLs, which the others try in turn. It may then restart with TLS at any time, even together with all others.

use super::{EtcdMember, MemberAction, MemberChange, MemberStep, Peer, authority};

/// A member that serves, and the URL for which its pod listens.
#[derive(Clone, Copy, Debug)]
pub struct Listener<'a> {
    /// The member, with the URL of the current template.
    pub peer: &'a Peer,
    /// True if its pod demands TLS of the other members.
    pub has_tls: bool,
}

/// The next change of a member's URLs. With `needs_both`, each gets those with and without TLS. Otherwise, it keeps only that
/// of the template, once its pod listens there.
pub fn readdress(listeners: &[Listener<'_>], members: &[EtcdMember], needs_both: bool) -> Option<MemberStep> {
    listeners.iter().find_map(|Listener { peer, has_tls }| {
        let entry = peer.entry(members)?;
        let urls = if needs_both {
            ["http", "https"].map(|scheme| format!("{scheme}://{}", authority(&peer.url))).into()
        } else if *has_tls == peer.url.starts_with("https:") {
            vec![peer.url.clone()]
        } else {
            return None;
        };
        (entry.peer_urls != urls).then(|| MemberStep {
            pod: peer.name.clone(),
            action: MemberAction::Change(MemberChange::Readdress(entry.id, urls)),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_keeps_the_url_for_which_it_listens() {
        let (plain, tls, both) = (&["http://a"][..], &["https://a"][..], &["http://a", "https://a"][..]);
        for (stored, wanted, has_tls, needs_both, expected) in [
            (plain, plain, false, false, None),
            (plain, plain, false, true, Some(both)),
            (both, plain, false, true, None),
            (both, tls, false, false, None),
            (both, tls, true, false, Some(tls)),
            (tls, tls, true, false, None),
            // The change was taken back.
            (both, plain, false, false, Some(plain)),
        ] {
            let owned = |urls: &[&str]| -> Vec<String> { urls.iter().map(ToString::to_string).collect() };
            let peer = Peer { name: "a".to_owned(), url: wanted[0].to_owned() };
            let members = [EtcdMember { id: 1, peer_urls: owned(stored), started: true, learner: false }];
            assert_eq!(
                readdress(&[Listener { peer: &peer, has_tls }], &members, needs_both).map(|step| step.action),
                expected.map(|urls| MemberAction::Change(MemberChange::Readdress(1, owned(urls)))),
                "{stored:?} {wanted:?} {has_tls} {needs_both}"
            );
        }
    }
}
