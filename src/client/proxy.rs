//! Chooses the proxy for the API server as kubectl does. kube 5 compares `NO_PROXY` with the proxy instead of the server.

use std::net::IpAddr;

use axum::http::Uri;
use hyper_util::client::proxy::matcher::Matcher;

/// The proxy for a server: that of the kubeconfig, or else that of the environment, unless the server is exempt from it.
pub fn choose(
    server: &Uri,
    written: Option<&str>,
    variable: impl Fn(&str) -> Option<String>,
) -> anyhow::Result<Option<Uri>> {
    let first = |names: [&str; 2]| names.into_iter().filter_map(&variable).find(|value| !value.is_empty());
    let of_environment = || {
        let proxy = first(["HTTPS_PROXY", "https_proxy"])?;
        let exempt = first(["NO_PROXY", "no_proxy"]).unwrap_or_default();
        let host = server.host()?.trim_matches(['[', ']']);
        let is_local = host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
        // The matcher applies `*` only to names.
        let is_direct = is_local || exempt.split(',').any(|entry| entry.trim() == "*");
        Matcher::builder().https(&proxy).no(exempt).build_lossy().intercept(server).filter(|_| !is_direct)?;
        Some(if proxy.contains("://") { proxy } else { format!("http://{proxy}") })
    };
    let proxy = written.filter(|proxy| !proxy.is_empty()).map(str::to_owned).or_else(of_environment);
    Ok(proxy.map(|proxy| proxy.parse()).transpose()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_proxy_of_the_environment_spares_exempt_and_local_servers() {
        const SHARED: Option<&str> = Some("http://user:secret@proxy.test:3128/");
        for (server, written, exempt, expected) in [
            ("api.corp.test", None, "", SHARED),
            ("api.corp.test", None, "proxy.test", SHARED),
            ("api.corp.test", None, "other.test,.corp.test", None),
            ("192.0.2.7:6443", None, "192.0.2.0/24", None),
            ("192.0.2.7:6443", None, "*", None),
            ("127.0.0.1:6443", None, "", None),
            ("[::1]:6443", None, "", None),
            ("localhost", Some("socks5://own.test:1080"), "*", Some("socks5://own.test:1080/")),
        ] {
            let variable = |name: &str| match name {
                "https_proxy" => Some("user:secret@proxy.test:3128".to_owned()),
                "NO_PROXY" => Some(exempt.to_owned()),
                _ => None,
            };
            let chosen = choose(&format!("https://{server}").parse().unwrap(), written, variable).unwrap();
            assert_eq!(chosen.map(|proxy| proxy.to_string()).as_deref(), expected, "{server} {exempt}");
        }
    }
}
