//! Detects that the operator was given another DNS domain than its Kubernetes cluster has.

use std::time::Duration;

use tokio::net::lookup_host;
use tokio::time::timeout;

const LOOKUP: Duration = Duration::from_secs(2);

/// The domain of the operator's own pod, if it is another one, and the DNS server does not know the configured one too.
pub async fn other_than(configured: &str) -> Option<String> {
    let settings = tokio::fs::read_to_string("/etc/resolv.conf").await.ok()?;
    let actual = searched(&settings).filter(|actual| *actual != configured.trim_end_matches('.'))?;
    let lookup = timeout(LOOKUP, lookup_host((format!("kubernetes.default.svc.{configured}"), 0))).await;
    (!matches!(lookup, Ok(Ok(_)))).then(|| actual.to_owned())
}

/// The kubelet lets a pod search `NAMESPACE.svc.DOMAIN`, `svc.DOMAIN` and `DOMAIN` first. None outside of a pod.
fn searched(settings: &str) -> Option<&str> {
    let mut names = settings.lines().find_map(|line| line.strip_prefix("search "))?.split_whitespace();
    let (services, domain) = (names.nth(1)?, names.next()?);
    (services.strip_prefix("svc.") == Some(domain)).then(|| domain.trim_end_matches('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_domain_is_read_from_the_search_list_of_a_pod() {
        for (settings, domain) in [
            ("nameserver ::1\nsearch a.svc.corp.test svc.corp.test corp.test lan\n", Some("corp.test")),
            ("search svc.svc.k8s. svc.k8s. k8s.", Some("k8s")),
            ("search one.test two.test three.test", None),
            ("nameserver ::1", None),
        ] {
            assert_eq!(searched(settings), domain, "{settings}");
        }
    }
}
