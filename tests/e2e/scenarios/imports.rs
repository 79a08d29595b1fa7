//! Imports from a plain PostgreSQL, and an upgrade to another major version.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use multigres_crds::labels;
use serde_json::{Value, json};
use testbed::{Image, Kubectl, Plugin};
use tokio::time::{sleep, timeout};

use super::plugin::run;
use crate::bench::{Bench, OPERATOR, OPERATOR_NAMESPACE, operator_is_scaled, two_cells};
use crate::cluster::{Cluster, INTERVAL, Manifest, PATIENCE, create_namespace};
use crate::report::Report;

/// Query for a digest of each table, and for the state of each sequence.
const DIGESTS: &str = "select name, query_to_xml(format(query, name), false, true, '') from (
    select oid::regclass::text, case relkind when 'S' then 'select last_value from %s'
        else 'select count(*), md5(string_agg(md5(it::text), '''' order by md5(it::text) collate \"C\")) from %s it' end
    from pg_class where relnamespace = 'public'::regnamespace and relkind in ('r', 'S')) as relations(name, query)
    order by name collate \"C\"";
/// Gives the history of pgbench a replica identity, and a sequence.
const KEY: &str = "alter table pgbench_history add id bigserial primary key";
/// Rights and settings that an upgrade must keep, and a query for them.
const RIGHTS: &str = "revoke all on pgbench_tellers from multigres_read_only;
    grant select (tid) on pgbench_tellers to multigres_read_only;
    alter database users_db set timezone = 'Asia/Tokyo'; alter role app set work_mem = '7MB'";
const KEPT_RIGHTS: &str = "select has_table_privilege('multigres_read_only', 'pgbench_tellers', 'select'),
    has_column_privilege('multigres_read_only', 'pgbench_tellers', 'tid', 'select'),
    (select count(*) from pg_db_role_setting where setconfig && '{TimeZone=Asia/Tokyo,work_mem=7MB}')";
/// Sets the variables with which programs in the pod of an instance connect to it.
const LOCAL: &str = r#"export PGHOST=/data/pg_sockets PGUSER=postgres PGDATABASE=users_db PGPASSWORD="$(cat "$POSTGRES_PASSWORD_FILE")"; "#;

/// The cluster that imports.
struct Target<'a> {
    kubectl: Kubectl,
    report: &'a Report,
    name: &'a str,
    /// If true, the operator is killed whenever the import is seen at another step.
    kills_operator: bool,
}

impl Target<'_> {
    async fn kubectl(&self, args: &[&str]) -> anyhow::Result<String> {
        self.kubectl.must(["-n", two_cells().namespace].iter().chain(args)).await
    }

    async fn shell(&self, pod: &str, script: &str) -> anyhow::Result<String> {
        let login = if pod == "plain" { "" } else { LOCAL };
        self.kubectl(&["exec", pod, "-c", "pgctld", "--", "sh", "-ec", &format!("{login}{script}")]).await
    }

    async fn sql(&self, pod: &str, sql: &str) -> anyhow::Result<String> {
        Ok(self
            .shell(pod, &format!("psql -XAt -v ON_ERROR_STOP=1 <<'SQL'\n{sql}\nSQL"))
            .await?
            .trim()
            .to_owned())
    }

    /// Creates the cluster with these fields in its database.
    async fn apply(&self, fields: &Value) -> anyhow::Result<()> {
        let mut cluster: Value = serde_saphyr::from_str(&two_cells().text)?;
        cluster["metadata"]["name"] = json!(self.name);
        json_patch::merge(&mut cluster["spec"]["databases"]["templates"][0]["spec"], fields);
        let output = self.kubectl.run_with_stdin(["apply", "-f", "-"], &cluster.to_string()).await?;
        self.report.command(&format!("kubectl apply   # {fields}"), &output.stderr);
        ensure!(output.status.success(), "{}", output.stderr);
        Ok(())
    }

    async fn labeled(&self, kind: &str, selector: &str, path: &str) -> anyhow::Result<String> {
        let selector = format!("{}={}{selector}", labels::CLUSTER, self.name);
        self.kubectl(&["get", kind, "-l", &selector, "-o", &format!("jsonpath={{.items[*].{path}}}")]).await
    }

    async fn primary(&self) -> anyhow::Result<String> {
        self.labeled("multishards", "", "status.primary").await
    }

    /// A pod for clients of the primary. Not every network lets a pod reach itself through a Service.
    async fn standby(&self) -> anyhow::Result<String> {
        let primary = self.primary().await?;
        let pods = self.labeled("pods", &format!(",{}", labels::POOL), "metadata.name").await?;
        pods.split_whitespace().rfind(|pod| *pod != primary).map(str::to_owned).context("there is no standby")
    }

    /// Waits for a step of the import, and returns its message. No client may have a Secret while the data is copied.
    async fn reach(&self, wanted: &str) -> anyhow::Result<String> {
        let (mut last, mut last_step) = (String::new(), String::new());
        let reached = async {
            loop {
                let has_secrets = self.labeled("secrets", "", "metadata.name").await?.contains("-connection");
                let status = self.labeled("multishards", "", "status.import").await?;
                let import: Value = serde_json::from_str(&status).unwrap_or_default();
                let [step, message] =
                    ["step", "message"].map(|field| import[field].as_str().unwrap_or_default());
                ensure!(
                    !has_secrets
                        || ["CuttingOver", "Stopping", "BackingUp", "Done", "Abandoned"].contains(&step),
                    "Secrets at {status}"
                );
                if message != last {
                    self.report.note(&status);
                    message.clone_into(&mut last);
                }
                if step == wanted {
                    return Ok(message.to_owned());
                }
                if self.kills_operator && step != last_step {
                    self.kill_operator().await?;
                    step.clone_into(&mut last_step);
                }
                sleep(Duration::from_secs(1)).await;
            }
        };
        timeout(2 * PATIENCE, reached).await.with_context(|| format!("the import does not reach {wanted}"))?
    }

    /// Waits until the role `app` can write with its Secret.
    async fn first_write(&self) -> anyhow::Result<Instant> {
        let written = async {
            let uri = loop {
                let uri = self.labeled("secrets", &format!(",{}=app", labels::ROLE), "data.uri").await?;
                if !uri.is_empty() {
                    break uri;
                }
                sleep(INTERVAL).await;
            };
            // The Service gets its pod just before the Secret is written, and kube-proxy follows with a delay.
            let write = format!(
                r#"unset PGPASSWORD; uri=$(echo {uri} | base64 -d)
                for _ in $(seq 25); do pg_isready -q -t 2 -d "$uri" && break; sleep 0.2; done
                psql "$uri" -c 'update pgbench_branches set bid = bid'"#
            );
            self.shell(&self.standby().await?, &write).await?;
            anyhow::Ok(Instant::now())
        };
        timeout(2 * PATIENCE, written).await.context("the role gets no Secret")?
    }

    /// Ends all replicas of the operator.
    async fn kill_operator(&self) -> anyhow::Result<()> {
        self.report.note("The operator is killed.");
        let delete = ["-n", OPERATOR_NAMESPACE, "delete", "pods", "--all", "--now", "--wait=false"];
        self.kubectl.must(delete).await.map(drop)
    }

    /// Ends the primary without a handover, and all replicas of the operator.
    async fn lose_primary_and_operator(&self) -> anyhow::Result<()> {
        let former = self.primary().await?;
        self.kill_operator().await?;
        let elected = async {
            while [former.as_str(), ""].contains(&self.primary().await?.as_str()) {
                // A pod that returns before the election would stay the primary.
                self.kubectl(&["delete", "pod", &former, "--now", "--ignore-not-found"]).await?;
                sleep(Duration::from_secs(3)).await;
            }
            anyhow::Ok(())
        };
        timeout(PATIENCE, elected).await.context("no other primary is elected")?
    }

    async fn has_the_data_of(&self, source: &str) -> anyhow::Result<()> {
        let (theirs, own) =
            (self.sql(source, DIGESTS).await?, self.sql(&self.primary().await?, DIGESTS).await?);
        ensure!(
            own == theirs && own.contains("pgbench_history_id_seq"),
            "the source has {theirs}, the copy {own}"
        );
        ensure!(
            self.sql(source, "select count(*) from pg_replication_slots where slot_type = 'logical'").await?
                == "0"
        );
        let backups =
            self.labeled("multigresbackups", "", "status.conditions[?(@.type=='Complete')].status").await?;
        ensure!(backups.contains("True"), "the copy has no backup");
        self.kubectl(&["wait", "multigrescluster", self.name, "--for=condition=Ready", "--timeout=4m"])
            .await
            .map(drop)
    }
}

async fn plain_source<'a>(bench: &'a Bench, scale: &str) -> anyhow::Result<Target<'a>> {
    let namespace = two_cells().namespace;
    create_namespace(&bench.node, namespace).await?;
    let target =
        Target { kubectl: bench.node.kubectl(), report: &bench.report, name: "moved", kills_operator: false };
    target
        .kubectl
        .must_with_stdin(["-n", namespace, "apply", "-f", "-"], include_str!("imports/plain.yaml"))
        .await?;
    target.kubectl(&["wait", "pod/plain", "--for=condition=Ready", "--timeout=4m"]).await?;
    target
        .shell(
            "plain",
            &format!(
                "pgbench -i -q -s {scale}; psql -c '{KEY}' -c 'create extension citext'; pgbench -n -t 20"
            ),
        )
        .await?;
    Ok(target)
}

/// The check stops an import until the manifest accepts the locale. A missing extension is reported afterwards.
pub async fn a_dump_is_imported(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let target = plain_source(bench, "10").await?;
    let mut fields = json!({
        "importFrom": {"secretRef": {"name": "plain"}}, "initdb": {"icuLocale": "de-DE"},
        "roles": [{"name": "app", "access": "owner"}], "extensions": [{"name": "hstore", "version": "1.7"}],
    });
    target.apply(&fields).await?;
    let problems = target.reach("Failed").await?;
    ensure!(problems.contains("another encoding or locale"), "{problems}");
    fields["importFrom"]["convert"] = json!(true);
    target.apply(&fields).await?;
    let result = target.reach("Done").await?;
    target.first_write().await?;
    target.has_the_data_of("plain").await?;

    let primary = target.primary().await?;
    let began = Instant::now();
    let dump = "PGPASSWORD='not in any log' pg_dump -h plain -U mover -j 4 -Fd -f /data/dump shop";
    target
        .shell(&primary, &format!("createdb plain; {dump}; pg_restore -j 4 -O -d plain /data/dump"))
        .await?;
    target.report.note(&format!("{result} Plain pg_dump and pg_restore took {:.1?}.", began.elapsed()));

    fields["extensions"] = json!([{"name": "hstore"}, {"name": "absent"}]);
    target.apply(&fields).await?;
    let is_stalled = "--for=jsonpath={.status.conditions[?(@.type=='Stalled')].reason}=ExtensionUnavailable";
    target.kubectl(&["wait", "multigrescluster", target.name, is_stalled, "--timeout=4m"]).await?;
    let facts = "select extversion > '1.7', 'a' < 'B', (select datlocprovider from pg_database where datname = current_database())
        from pg_extension where extname = 'hstore'";
    let facts = target.sql(&primary, facts).await?;
    ensure!(facts == "t|t|i", "{facts}");
    bench.discard_cluster().await
}

pub async fn a_plain_postgresql_moves_under_pgbench(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let target = plain_source(bench, "2").await?;
    let mut fields = json!({
        "importFrom": {"secretRef": {"name": "plain"}, "method": "Logical"}, "initdb": {"locale": "C"},
        "roles": [{"name": "app", "access": "readWrite"}],
    });
    target.apply(&fields).await?;
    let load = async {
        let output = target.shell("plain", "pgbench -n -c 4 -R 30 -T 1500 2>&1 || true").await?;
        anyhow::Ok((output, Instant::now()))
    };
    let import = async {
        target.reach("Following").await?;
        // The command of docs/cloudnativepg.md.
        let follows = "--for=jsonpath={.status.databases.users_db.import.step}=Following";
        target.kubectl(&["wait", follows, "multigrescluster", target.name, "--timeout=1m"]).await?;
        fields["importFrom"]["cutover"] = json!(true);
        target.apply(&fields).await?;
        target.first_write().await
    };
    let ((output, fenced), written) = tokio::try_join!(load, import)?;
    target.report.time("Without writes at the cutover", written - fenced);
    let processed =
        output.split_once("actually processed: ").and_then(|(_, rest)| rest.split_whitespace().next());
    let acknowledged: i64 = processed.with_context(|| output.clone())?.parse()?;
    let kept: i64 =
        target.sql(&target.primary().await?, "select count(*) from pgbench_history").await?.parse()?;
    ensure!(kept >= acknowledged + 20, "{kept} transactions are kept: {output}");
    target.has_the_data_of("plain").await?;
    bench.discard_cluster().await
}

/// The copy has another encoding than its source. The operator is killed at each step. A second import is deleted with its
/// cluster, in the foreground, so that its pods end at once.
pub async fn an_abandoned_import_leaves_no_slot(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    let target = Target { kills_operator: true, ..plain_source(bench, "1").await? };
    target.sql("plain", "update pgbench_branches set filler = chr(252)").await?;
    let mut fields = json!({
        "importFrom": {"secretRef": {"name": "plain"}, "method": "Logical", "convert": true},
        "initdb": {"encoding": "LATIN1", "locale": "C"}, "roles": [{"name": "app", "access": "readWrite"}],
    });
    target.apply(&fields).await?;
    target.reach("Following").await?;
    operator_is_scaled(&bench.node).await?;
    fields["importFrom"] = Value::Null;
    target.apply(&fields).await?;
    target.reach("Abandoned").await?;
    target.first_write().await?;
    let traces = "select (select count(*) from pg_replication_slots), (select count(*) from pg_publication)";
    ensure!(target.sql("plain", traces).await? == "0|0", "the source has a slot or a publication");
    let stored = "select convert_to(trim(filler), current_setting('server_encoding')) from pgbench_branches";
    let stored = target.sql(&target.primary().await?, stored).await?;
    ensure!(stored == r"\xfc", "the text is stored as {stored}");

    operator_is_scaled(&bench.node).await?;
    target.kubectl(&["delete", "multigrescluster", target.name]).await?;
    let target = Target { name: "deleted", kills_operator: false, ..target };
    fields["importFrom"] = json!({"secretRef": {"name": "plain"}, "method": "Logical", "convert": true});
    target.apply(&fields).await?;
    target.reach("Following").await?;
    ensure!(target.sql("plain", traces).await? == "1|1", "the source lacks the slot or the publication");
    target
        .kubectl(&["delete", "multigrescluster", target.name, "--cascade=foreground", "--timeout=5m"])
        .await?;
    ensure!(target.sql("plain", traces).await? == "0|0", "the deleted database has left its slot");
    bench.discard_cluster().await
}

/// The clusters have NetworkPolicies. The target loses its primary and the operator while it follows, and the operator
/// again during the cutover.
pub async fn postgresql_15_is_upgraded_to_17(bench: &mut Bench) -> anyhow::Result<()> {
    bench.discard_cluster().await?;
    bench.node.load(vec![Image::postgres_15("15.5"), Image::postgres_17("17.5")]).await?;
    let sample = two_cells();
    let text = sample
        .text
        .replace("postgres: \"localhost", "postgres: \"postgres:15.5\", pgctld: \"localhost")
        .replace("        pools:\n", "        roles: [{name: app, access: owner}]\n        pools:\n")
        .replace("\nspec:\n", "\nspec:\n  networkPolicy: {enabled: true}\n");
    let old = Cluster::online(&bench.node, &bench.report, Manifest { text, ..sample }).await?;
    let source = old.see().await?.primary().context("there is no primary")?.to_owned();
    let target = Target {
        kubectl: bench.node.kubectl(),
        report: &bench.report,
        name: "two-cells-pg17",
        kills_operator: false,
    };
    target.shell(&source, &format!("pgbench -i -q -s 2; psql -c '{KEY}'")).await?;
    target.sql(&source, RIGHTS).await?;
    // The poolers keep their idle sessions, and so does this superuser. Its writes must fail nevertheless.
    let load = target.shell(&source, "pgbench -n -c 2 -R 15 -T 1500 2>&1 || true");

    let plugin = Plugin::new("multigres", Path::new(OPERATOR), bench.node.kubeconfig())?;
    let upgrade = async {
        let command = ["upgrade", "two-cells/users_db", "--image", "postgres:17.5", "--to", "two-cells-pg17"];
        run(&old, &plugin, &command).await?;
        let file = plugin.directory().join("two-cells-pg17.yaml");
        target.kubectl(&["create", "-f", &file.to_string_lossy()]).await?;
        target.reach("Following").await?;
        target.lose_primary_and_operator().await?;
        let command = [&command[..], &["--yes"]].concat();
        let interrupted = async {
            target.reach("CuttingOver").await?;
            target.kill_operator().await?;
            target.first_write().await
        };
        tokio::try_join!(run(&old, &plugin, &command), interrupted)
    };
    let (_, (said, written)) = tokio::try_join!(load, upgrade)?;
    let outage = old.journal.outage().context("the old database still takes writes")?;
    target.report.time("Without writes at a cutover that loses the operator", written - outage.from);
    old.journal.retire();
    ensure!(said.contains("To lift this fence"), "{said}");

    let (primary, acknowledged) = (target.primary().await?, old.journal.acknowledged());
    let facts = format!(
        "select current_setting('server_version_num')::int / 10000, count(*) from journal where number between 0 and {acknowledged} - 1"
    );
    let facts = target.sql(&primary, &facts).await?;
    ensure!(facts == format!("17|{acknowledged}"), "{acknowledged} writes were acknowledged: {facts}");
    target.has_the_data_of(&source).await?;
    let rights = target.sql(&primary, KEPT_RIGHTS).await?;
    ensure!(rights == "f|t|2", "the rights and settings are {rights}");
    let seen = old.ready().await?;
    ensure!(seen.primary() == Some(&source), "the fence has caused a failover");
    drop(old);
    bench.discard_cluster().await
}
