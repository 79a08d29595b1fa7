//! The owner of a topology root or of a backup prefix, as it is written in a mark.

use std::fmt;

/// Longest text of a mark.
const LONGEST: usize = 200;

/// A cluster, by names that stay the same if it is created again. A mark is `NAMESPACE_CLUSTER_KUBERNETES`, and an
/// empty part agrees with any value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    namespace: String,
    /// Empty for standalone children, which may work together under different names.
    cluster: String,
    /// The uid of the namespace `kube-system`. Empty if the operator may not read it.
    kubernetes: String,
}

impl Owner {
    /// An owner. Its text is safe in keys and paths, because other characters are replaced.
    pub fn new(namespace: &str, cluster: &str, kubernetes: &str) -> Self {
        let [namespace, cluster, kubernetes] =
            [namespace, cluster, kubernetes].map(|part| part.replace(|c| !is_plain(c), "-"));
        Self { namespace, cluster, kubernetes }
    }

    /// The owner in a mark, if it has one.
    pub(super) fn parse(mark: &[u8]) -> Option<Self> {
        let text = str::from_utf8(mark).ok().filter(|text| text.len() <= LONGEST)?.trim();
        let [namespace, cluster, kubernetes] = text.split('_').collect::<Vec<_>>().try_into().ok()?;
        let owner = Self::new(namespace, cluster, kubernetes);
        (!namespace.is_empty() && owner.to_string() == text).then_some(owner)
    }

    /// Everything that both say about the owner. None if they are different owners.
    pub(super) fn merged(&self, other: &Self) -> Option<Self> {
        let part = |one: &String, other: &String| match (one.as_str(), other.as_str()) {
            (known, "") | ("", known) => Some(known.to_owned()),
            _ => (one == other).then(|| one.clone()),
        };
        Some(Self {
            namespace: part(&self.namespace, &other.namespace)?,
            cluster: part(&self.cluster, &other.cluster)?,
            kubernetes: part(&self.kubernetes, &other.kubernetes)?,
        })
    }

    /// Describes the owner of a mark for this one. Users choose the etcd, so other values must not appear.
    pub(super) fn describe(&self, mark: &[u8]) -> String {
        let Some(Self { namespace, cluster, kubernetes }) = Self::parse(mark) else {
            return "an unknown owner".to_owned();
        };
        let is_far = !kubernetes.is_empty() && !self.kubernetes.is_empty() && kubernetes != self.kubernetes;
        let place = if is_far { " of another Kubernetes cluster" } else { "" };
        if cluster.is_empty() {
            format!("standalone children in namespace {namespace}{place}")
        } else {
            format!("MultigresCluster {namespace}/{cluster}{place}")
        }
    }
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '-' || c == '.'
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}_{}", self.namespace, self.cluster, self.kubernetes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owner(text: &str) -> Owner {
        Owner::parse(text.as_bytes()).unwrap()
    }

    #[test]
    fn owners_agree_unless_a_known_part_differs() {
        for (one, other, expected) in [
            ("ns_c_1", "ns_c_1", Some("ns_c_1")),
            ("ns_c_1", "other_c_1", None),
            ("ns_c_1", "ns_d_1", None),
            ("ns_c_1", "ns_c_2", None),
            ("ns_c_", "ns_c_1", Some("ns_c_1")),
            ("ns__1", "ns_c_", Some("ns_c_1")),
            ("ns__", "other__", None),
        ] {
            let (one, other, expected) = (owner(one), owner(other), expected.map(owner));
            assert_eq!((one.merged(&other), other.merged(&one)), (expected.clone(), expected));
        }
    }

    #[test]
    fn only_the_names_in_a_mark_are_shown() {
        for (mark, expected) in [
            ("other_c_1\n", "MultigresCluster other/c"),
            ("ns_c_2", "MultigresCluster ns/c of another Kubernetes cluster"),
            ("other__", "standalone children in namespace other"),
            ("__", "an unknown owner"),
            ("a secret_of_others", "an unknown owner"),
            ("a_b_c_d", "an unknown owner"),
        ] {
            assert_eq!(owner("ns_c_1").describe(mark.as_bytes()), expected, "{mark}");
        }
        assert_eq!(Owner::new("ns", "a_'$(b)", "").to_string(), "ns_a----b-_");
    }
}
