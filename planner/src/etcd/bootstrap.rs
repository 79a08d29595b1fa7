//! Settings for an etcd that starts without data. An etcd with data ignores them.

use std::collections::BTreeMap;

use super::{EtcdMember, Peer};

/// Environment variable, and key in the ConfigMap, with the initial members.
pub const INITIAL_CLUSTER: &str = "ETCD_INITIAL_CLUSTER";
/// Environment variable, and key in the ConfigMap, that decides if etcd forms a new cluster or joins one.
pub const INITIAL_CLUSTER_STATE: &str = "ETCD_INITIAL_CLUSTER_STATE";

/// Settings for an etcd that starts without data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bootstrap {
    state: &'static str,
    cluster: String,
}

impl Bootstrap {
    /// Settings for a new cluster, which its members form.
    pub fn forming(peers: &[Peer]) -> Self {
        let members = peers.iter().map(|peer| (peer.name.clone(), peer.url.as_str()));
        Self { state: "new", cluster: list(members) }
    }

    /// Settings for an existing cluster. Only a member that has no vote and has never started may join. All others
    /// are listed under another name, so that etcd refuses to start them without data.
    ///
    /// `members` is the member list of the cluster. If it is unknown, no member may join. The settings contain all
    /// of its URLs, because etcd compares both lists.
    pub fn formed(peers: &[Peer], members: Option<&[EtcdMember]>) -> Self {
        let listed = peers.iter().flat_map(|peer| {
            let Some(members) = members else { return vec![(absent(&peer.name), peer.url.as_str())] };
            let Some(entry) = peer.entry(members) else { return Vec::new() };
            let name = if entry.learner && !entry.started { peer.name.clone() } else { absent(&peer.name) };
            entry.peer_urls.iter().map(|url| (name.clone(), url.as_str())).collect()
        });
        let others =
            members.unwrap_or_default().iter().filter(|member| !peers.iter().any(|peer| peer.is(member)));
        let others = others.flat_map(|member| {
            member.peer_urls.iter().map(move |url| (absent(&format!("{:x}", member.id)), url.as_str()))
        });
        Self { state: "existing", cluster: list(listed.chain(others)) }
    }

    /// Content of the ConfigMap.
    pub fn data(&self) -> BTreeMap<String, String> {
        [(INITIAL_CLUSTER, self.cluster.as_str()), (INITIAL_CLUSTER_STATE, self.state)]
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into()
    }
}

/// A name that no pod has.
fn absent(name: &str) -> String {
    format!("no:{name}")
}

fn list<'a>(members: impl Iterator<Item = (String, &'a str)>) -> String {
    members.map(|(name, url)| format!("{name}={url}")).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers() -> Vec<Peer> {
        ["a", "b"].map(|name| Peer { name: name.to_owned(), url: format!("http://{name}") }).into()
    }

    fn member(id: u64, name: &str, started: bool) -> EtcdMember {
        EtcdMember { id, peer_urls: vec![format!("http://{name}")], started, learner: false }
    }

    fn cluster(members: Option<&[EtcdMember]>) -> String {
        let data = Bootstrap::formed(&peers(), members).data();
        assert_eq!(data[INITIAL_CLUSTER_STATE], "existing");
        data[INITIAL_CLUSTER].clone()
    }

    #[test]
    fn the_first_members_form_a_new_cluster() {
        let data = Bootstrap::forming(&peers()).data();
        assert_eq!(data[INITIAL_CLUSTER_STATE], "new");
        assert_eq!(data[INITIAL_CLUSTER], "a=http://a,b=http://b");
    }

    #[test]
    fn only_a_new_learner_may_start_without_data() {
        let closed = "no:a=http://a,no:b=http://b";
        assert_eq!(cluster(None), closed);
        assert_eq!(cluster(Some(&[member(2, "b", true), member(1, "a", true)])), closed);
        let mut joins = [member(1, "a", true), member(2, "b", false)];
        assert_eq!(cluster(Some(&joins)), closed, "it has a vote");
        joins[1].learner = true;
        assert_eq!(cluster(Some(&joins)), "no:a=http://a,b=http://b");
        joins[1].started = true;
        assert_eq!(cluster(Some(&joins)), closed, "it has joined");
        // It was removed and not added again.
        assert_eq!(cluster(Some(&[member(1, "a", true)])), "no:a=http://a");
        let peer_urls = ["http://a", "https://a"].map(str::to_owned).into();
        let gets_tls = [EtcdMember { peer_urls, ..member(1, "a", true) }];
        assert_eq!(cluster(Some(&gets_tls)), "no:a=http://a,no:a=https://a");
        let other = [member(1, "a", true), member(2, "b", true), member(10, "x", true)];
        assert_eq!(cluster(Some(&other)), format!("{closed},no:a=http://x"));
    }
}
