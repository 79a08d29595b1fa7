//! The operator's log.

use testbed::Options;

use crate::installation::{Installation, NAMESPACE, Replica, eventually};
use crate::samples::SMALL;

#[tokio::test]
async fn each_documented_filter_adds_messages() {
    let quoted = include_str!("../../docs/operating.md").split('`');
    let targets: Vec<&str> =
        quoted.filter_map(|text| text.strip_prefix("info,")?.strip_suffix("=debug")).collect();
    assert!(targets.len() >= 2, "{targets:?}");
    let filter = format!("info,{}=debug", targets.join("=debug,"));

    let installation = Installation::prepare(Options::default()).await.unwrap();
    let arguments = ["--namespace", NAMESPACE, "--log-level", &filter];
    let kubeconfig = installation.operator_kubeconfig();
    let _operator = Replica::launch(installation.ports, kubeconfig, installation.log(), &arguments).unwrap();
    let namespace = installation.namespace("logs").await;
    eventually("a cluster is admitted", || async { namespace.apply(SMALL).await.ok() }).await.unwrap();
    for target in targets {
        let is_logged = || async {
            let log = std::fs::read_to_string(installation.log()).unwrap();
            log.lines().any(|line| line.contains("DEBUG") && line.contains(target)).then_some(())
        };
        eventually(&format!("{target} logs a message"), is_logged).await.unwrap();
    }
}
