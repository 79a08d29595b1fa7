//! `kubectl multigres`: kubectl finds and runs the binary as a plugin.

mod changes;
mod documentation;
mod lost;
mod short;

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use testbed::{Options, Plugin};

use crate::installation::{Installation, Namespace, eventually};
use crate::samples::{SMALL, condition, converged, small};
use crate::units::SHARDED;

/// The plugin in a namespace, with the kubeconfig of a user.
pub struct Person {
    plugin: Plugin,
    namespace: String,
}

/// Result of a command.
#[derive(Debug)]
pub struct CommandResult {
    code: Option<i32>,
    pub out: String,
    err: String,
}

impl Person {
    /// The plugin with the rights of an administrator.
    pub fn of(namespace: &Namespace<'_>) -> Self {
        Self::with(namespace.installation.control_plane.kubeconfig(), &namespace.name)
    }

    fn with(kubeconfig: &Path, namespace: &str) -> Self {
        let program = Path::new(env!("CARGO_BIN_EXE_multigres-operator"));
        let plugin = Plugin::new("multigres", program, kubeconfig).unwrap();
        Self { plugin, namespace: namespace.to_owned() }
    }

    fn command(&self, args: &[&str]) -> Command {
        let (name, args) = args.split_first().unwrap();
        let args = [&[*name, "--namespace", &self.namespace][..], args].concat();
        let mut command = self.plugin.command(args).unwrap();
        command.stdin(Stdio::null());
        command
    }

    pub fn run(&self, args: &[&str]) -> CommandResult {
        let output = self.command(args).output().unwrap();
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
        CommandResult { code: output.status.code(), out: text(output.stdout), err: text(output.stderr) }
    }

    /// Runs a command that must succeed, and returns its output.
    #[track_caller]
    pub fn must(&self, args: &[&str]) -> String {
        let result = self.run(args);
        assert_eq!(result.code, Some(0), "{args:?}: {result:?}");
        result.out
    }

    /// Runs a command that must fail with this text in its message.
    #[track_caller]
    pub fn fails(&self, args: &[&str], part: &str) {
        let result = self.run(args);
        assert!(
            result.code == Some(2) && result.err.contains(part),
            "{args:?}: {part:?} is not in {result:?}"
        );
    }

    /// Writes a manifest, and returns its name for the option `-f`.
    pub fn file(&self, name: &'static str, manifest: &str) -> &'static str {
        fs::write(self.plugin.directory().join(name), manifest).unwrap();
        name
    }
}

#[tokio::test]
async fn the_status_is_printed_as_a_tree_and_as_json() {
    let namespace = small("ctl-status").await;
    let person = Person::of(&namespace);
    let tree = person.must(&["status", "small"]);
    let heading = format!("MultigresCluster {}/small: ", namespace.name);
    for part in [
        heading.as_str(),
        "3 of 3 instances ready",
        "shard default/0-inf",
        "small-app-default-0-inf-a-replica-pg-1",
        "small-etcd-0",
    ] {
        assert!(tree.contains(part), "{part:?} is not in {tree}");
    }
    assert_eq!(person.must(&["status"]), tree, "it is the only cluster");

    let object: Value = serde_json::from_str(&person.must(&["status", "small", "-o", "json"])).unwrap();
    assert_eq!(object["databases"][0]["readyInstances"], 3, "{object:#}");
    assert_eq!(object["topologyServer"]["available"], "True");
    let instances = object["databases"][0]["shards"][0]["instances"].as_array().unwrap();
    let states: Vec<&Value> = instances.iter().map(|pod| &pod["state"]).collect();
    assert_eq!(states, ["ready"; 3]);

    let empty = Installation::shared().await.namespace("ctl-empty").await;
    let result = Person::of(&empty).run(&["status"]);
    assert!(result.code == Some(0) && result.err.contains("there is no MultigresCluster"), "{result:?}");

    // Other tests have clusters with the same name.
    let all: Vec<Value> =
        serde_json::from_str(&Person::of(&empty).must(&["status", "-A", "-o", "json"])).unwrap();
    let own = all.iter().find(|tree| tree["namespace"] == namespace.name.as_str()).unwrap();
    assert_eq!(own["databases"][0]["shards"], object["databases"][0]["shards"]);
}

#[tokio::test]
async fn a_plan_lists_changes_without_making_them() {
    let namespace = small("ctl-plan").await;
    let person = Person::of(&namespace);
    let before = namespace.get("multigrescluster", "small").await.unwrap();

    let result = person.run(&["plan", "-f", person.file("same.yaml", SMALL)]);
    assert!(result.code == Some(0) && result.out.contains("would not change"), "{result:?}");

    let larger = SMALL.replace("replicas: 2", "replicas: 3");
    let result = person.run(&["plan", "-f", person.file("larger.yaml", &larger)]);
    assert_eq!(result.code, Some(1), "{result:?}");
    for part in ["pools[0].replica.replicas: 2 → 3", "consequences:", "app a-replica: 2 → 3 instances"] {
        assert!(result.out.contains(part), "{part:?} is not in {}", result.out);
    }

    let broken =
        SMALL.replace("cell: a", "cell: b").replace("spec:\n  global", "spec:\n  unheardOf: 1\n  global");
    let result = person.run(&["plan", "-f", person.file("broken.yaml", &broken)]);
    assert_eq!(result.code, Some(2), "{result:?}");
    assert!(result.out.contains("is refused") && result.out.contains("broken.yaml:"), "{result:?}");

    let another = SMALL.replace("name: small", "name: another");
    let result = person.run(&["plan", "-f", person.file("another.yaml", &another)]);
    assert!(result.code == Some(1) && result.out.contains("would be created"), "{result:?}");

    // Fields that the manifest no longer contains are removed, as by `kubectl apply`.
    let lean = SMALL.replace("          replicas: 1\n          service", "          service");
    assert_ne!(lean, SMALL);
    let result = person.run(&["plan", "-f", person.file("lean.yaml", &lean)]);
    assert!(result.code == Some(1) && result.out.contains("multiGateway.replicas: 1 → absent"), "{result:?}");

    person.fails(&["plan", "-f", person.file("other.yaml", "kind: Secret")], "nothing to plan");
    let after = namespace.get("multigrescluster", "small").await.unwrap();
    assert_eq!(before["metadata"]["generation"], after["metadata"]["generation"]);
    assert_eq!(namespace.get("multigrescluster", "another").await, None);
}

#[tokio::test]
async fn a_cluster_can_be_paused_resumed_and_restarted() {
    let namespace = small("ctl-change").await;
    let person = Person::of(&namespace);
    assert!(person.must(&["pause", "small"]).contains("small is paused;"));
    let paused = |cluster: &Value| condition(cluster, "Paused") == Some(("True", "Paused"));
    namespace.until("multigrescluster", "small", "paused", paused).await;
    assert!(person.must(&["pause", "small"]).contains("paused already"));
    assert!(person.must(&["status", "small"]).contains("Paused: "));
    let resume = format!("first run: kubectl multigres resume small --namespace {}", namespace.name);
    person.fails(&["restart", "small"], &resume);

    assert!(person.must(&["resume", "small"]).contains("small is resumed"));
    let resumed = namespace.get("multigrescluster", "small").await.unwrap();
    assert_eq!(resumed["spec"].get("paused"), None);
    assert!(person.must(&["resume", "small"]).contains("is not paused"));

    let output = person.must(&["restart", "small"]);
    assert!(output.contains("app: 3 pods restart one at a time, primary last (restartedAt)"), "{output}");
    let time = namespace.get("multigrescluster", "small").await.unwrap()["spec"]["restartedAt"].clone();
    assert!(time.is_string(), "{time}");
}

#[tokio::test]
async fn the_backup_command_creates_a_multigresbackup() {
    let namespace = small("ctl-backup").await;
    let person = Person::of(&namespace);
    let output = person.must(&["backup", "small", "--type", "differential", "--name", "now", "--no-wait"]);
    assert_eq!(output, "multigresbackup/now created\n");
    let backup = namespace.get("multigresbackup", "now").await.unwrap();
    let spec = serde_json::json!({
        "cluster": "small", "database": "app", "type": "differential", "reclaimPolicy": "Retain",
    });
    assert_eq!(backup["spec"], spec);
    assert!(person.must(&["backup", "small/app", "--no-wait"]).starts_with("multigresbackup/small-app-2"));
}

#[tokio::test]
async fn the_restore_command_writes_a_manifest() {
    let namespace = small("ctl-restore").await;
    let person = Person::of(&namespace);
    let output = person.must(&["restore", "small", "--to", "again"]);
    let create = format!("run: kubectl create --save-config -f again.yaml --namespace {}", namespace.name);
    for part in ["again.yaml has the manifest", "/again would be created", &create] {
        assert!(output.contains(part), "{part:?} is not in {output}");
    }
    let manifest = fs::read_to_string(person.plugin.directory().join("again.yaml")).unwrap();
    assert!(manifest.contains("restoreFrom:\n"), "{manifest}");
    assert_eq!(namespace.get("multigrescluster", "again").await, None);

    // A file with other content is kept, and one with the same content is used.
    person
        .fails(&["restore", "small", "--to", "again", "--lsn", "0/10", "--yes"], "again.yaml exists already");
    person.must(&["restore", "small", "--to", "again", "--yes"]);
    assert!(namespace.get("multigrescluster", "again").await.is_some());
}

#[tokio::test]
async fn the_upgrade_command_writes_a_manifest() {
    let namespace = small("ctl-upgrade").await;
    let person = Person::of(&namespace);
    let in_place = ["upgrade", "small", "--image", "example.com/pgctld:18.1"];
    let output = person.must(&in_place);
    for part in ["dataVersion: 2\n", "pgctld:18.1\n", "its data is replaced", "add --yes"] {
        assert!(output.contains(part), "{part:?} is not in {output}");
    }
    let upgrade = [&in_place[..], &["--to", "small-pg18"]].concat();
    let output = person.must(&upgrade);
    for part in ["/small-pg18 would be created", "run: kubectl create --save-config -f small-pg18.yaml"] {
        assert!(output.contains(part), "{part:?} is not in {output}");
    }
    assert_eq!(namespace.get("multigrescluster", "small-pg18").await, None);

    let file = person.plugin.directory().join("small-pg18.yaml");
    namespace.must(&["create", "-f", file.to_str().unwrap()]).await;
    let waits = |cluster: &Value| cluster["status"]["databases"]["app"]["import"]["step"] == "Waiting";
    namespace.until("multigrescluster", "small-pg18", "waiting", waits).await;
    let secrets = namespace.must(&["get", "secrets", "-o", "name"]).await;
    assert!(
        secrets.contains("small-app-connection") && !secrets.contains("pg18-app-connection"),
        "{secrets}"
    );
    person.fails(&upgrade, "has begun; to continue it, add --yes");
    let other_image =
        ["upgrade", "small", "--image", "example.com/pgctld:18.2", "--to", "small-pg18", "--yes"];
    person.fails(&other_image, "has another image; use --image example.com/pgctld:18.1,");
    person.fails(&[&in_place[..], &["--to", "small"]].concat(), "give the new one another name");
}

#[tokio::test]
async fn an_interrupted_backup_command_leaves_the_backup_running() {
    let namespace = small("ctl-interrupt").await;
    let person = Person::of(&namespace);
    let mut command = person.command(&["backup", "small", "--name", "now"]);
    let mut backup = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    // The first line of progress shows that the command waits.
    let mut progress = BufReader::new(backup.stderr.take().unwrap()).lines();
    progress.next().unwrap().unwrap();
    assert!(Command::new("kill").args(["-INT", &backup.id().to_string()]).status().unwrap().success());
    let rest: String = progress.map(Result::unwrap).collect();
    assert!(rest.contains("the backup continues"), "{rest}");
    assert_eq!(backup.wait().unwrap().code(), Some(130));
    assert!(namespace.get("multigresbackup", "now").await.is_some());
}

#[tokio::test]
async fn kubectl_completes_commands_and_names_of_clusters() {
    let namespace = small("ctl-completion").await;
    let person = Person::of(&namespace);
    let program = person.must(&["completion"]);
    let file = person.plugin.directory().join("kubectl_complete-multigres");
    // A file that is open for writing cannot be executed. Another child process could inherit it from this process,
    // so let `sh` write it.
    let write = ["-c", r#"printf %s "$1" > "$2" && chmod +x "$2""#, "sh", &program, file.to_str().unwrap()];
    assert!(Command::new("sh").args(write).status().unwrap().success());
    let completed = |words: &[&str]| {
        let output = person.plugin.completion(words).unwrap().stdin(Stdio::null()).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    assert_eq!(completed(&["switch"]), "switchover\n:4\n");
    assert_eq!(completed(&["status", "--namespace", &namespace.name, "sm"]), "small\n:4\n");
}

#[tokio::test]
async fn errors_about_wrong_arguments_suggest_valid_ones() {
    let namespace = small("ctl-names").await;
    let person = Person::of(&namespace);
    person.fails(&["status", "smal"], "; did you mean \"small\"?");
    person.fails(&["psql", "small/ap"], "cluster \"small\" has no database \"ap\"; did you mean \"app\"?");
    person.fails(&["pause", "small", "--context", "testbet"], "did you mean \"testbed\"?");
    person.fails(&["restart", "small/status"], "this command is about a whole cluster; name only \"small\"");
    let elsewhere = Installation::shared().await.namespace("ctl-elsewhere").await;
    // Other tests have clusters of this name too.
    Person::of(&elsewhere).fails(&["status", "small"], "; there is one in namespace \"");

    person.fails(&["switchover", "small", "--to", "a-0"], "\"a-0\" cannot be chosen: use one of ");

    // The primary is unknown, because fake nodes run no databases.
    person.fails(&["psql", "small"], "no primary of database \"app\" is known");
    person.fails(
        &["switchover", "small", "--yes"],
        "cannot switch over database \"app\": its shard is not ready",
    );
}

#[tokio::test]
async fn commands_know_the_shards_of_a_database() {
    let namespace = small("ctl-shards").await;
    namespace.apply(&format!("{SMALL}{SHARDED}")).await.unwrap();
    converged(&namespace, "small").await;
    let person = Person::of(&namespace);
    let object: Value = serde_json::from_str(&person.must(&["status", "small", "-o", "json"])).unwrap();
    let shard = &object["databases"][1]["shards"][1];
    assert_eq!(shard["address"]["secret"], "small-orders-big-80-inf-connection", "{object:#}");
    for (pods, expected) in [("instances", 2), ("gateways", 1), ("orchestrators", 2)] {
        assert_eq!(shard[pods].as_array().unwrap().len(), expected, "{shard:#}");
    }

    person.fails(&["psql", "small/orders"], "; there is \"big/0-80\" or \"big/80-inf\"");
    person.fails(&["psql", "small/orders", "--key", "2"], "no primary of shard big/80-inf of database");
    for command in ["psql", "switchover"] {
        let errors = |option, value| person.run(&[command, "small/orders", option, value]).err;
        assert!(errors("--key", "2").contains("warning: --key chooses the shard by SHA-256"), "{command}");
        assert!(!errors("--shard", "0-80").contains("SHA-256"), "{command}");
    }
    person.fails(&["psql", "small/orders", "--all-shards"], "no primary of shard big/0-80 of database");
    person.fails(&["switchover", "small/orders", "--shard", "0-80"], "cannot switch over shard big/0-80 of");

    assert!(person.must(&["restore", "small/orders", "--to", "again"]).contains("/again would be created"));
    let result = person.run(&["restore", "small/orders", "--to", "other", "--lsn", "0/10"]);
    assert!(result.code == Some(2) && result.out.contains("has 2 shards; use target.time"), "{result:?}");
}

#[tokio::test]
async fn a_report_contains_no_secret_values() {
    let namespace = small("ctl-report").await;
    let person = Person::of(&namespace);
    let output = person.must(&["report", "small", "--output", "report/"]);
    // The nodes run nothing, so there are no logs.
    assert!(output.contains("missing.txt has the reasons"), "{output}");
    let secrets =
        namespace.must(&["get", "secrets", "-l", "multigres.com/cluster=small", "-o", "json"]).await;
    let secrets: Value = serde_json::from_str(&secrets).unwrap();
    let values = secrets["items"].as_array().unwrap().iter().filter_map(|secret| secret["data"].as_object());
    let values = values.flat_map(|data| data.values()).filter_map(Value::as_str);
    // Short values, such as the port, may occur in other texts.
    let values: Vec<&str> = values.filter(|value| value.len() > 8).collect();
    assert!(!values.is_empty());
    // The operator runs outside of the cluster.
    let missing = fs::read_to_string(person.plugin.directory().join("report/missing.txt")).unwrap();
    assert!(missing.contains("operator: no pod was found in namespace \"multigres-system\""), "{missing}");
    let lease = fs::read_to_string(person.plugin.directory().join("report/operator/Lease.yaml")).unwrap();
    assert!(lease.contains("holderIdentity"), "{lease}");
    let objects = person.plugin.directory().join("report/objects");
    let read = |kind: &str| fs::read_to_string(objects.join(format!("{kind}.yaml"))).unwrap();
    assert!(read("Secret").contains("small-app-password"));
    assert!(read("MultigresCluster").contains("name: small") && read("Pod").contains("small-etcd-0"));
    for file in fs::read_dir(&objects).unwrap() {
        let text = fs::read_to_string(file.unwrap().path()).unwrap();
        assert!(!values.iter().any(|value| text.contains(value)));
    }
}

#[tokio::test]
async fn a_missing_permission_is_reported() {
    let namespace = small("ctl-rights").await;
    let control_plane = &namespace.installation.control_plane;
    let kubeconfig = control_plane.service_account_kubeconfig(&namespace.name, "ann").await.unwrap();
    let person = Person::with(&kubeconfig, &namespace.name);
    person.fails(&["status", "small"], "cannot get resource \"multigresclusters\"");
    person.fails(&["status", "small"], "the ClusterRole \"view\" has this right");

    // The permission to read clusters is enough for a part of the status.
    let role = ["--verb=get,list", "--resource=multigresclusters.multigres.com"];
    namespace.must(&[&["create", "role", "ann"], &role[..]].concat()).await;
    let account = format!("--serviceaccount={}:ann", namespace.name);
    namespace.must(&["create", "rolebinding", "ann", "--role=ann", &account]).await;
    let seen = || async { Some(person.run(&["status", "small"])).filter(|result| result.code == Some(0)) };
    let result = eventually("the right holds", seen).await.unwrap();
    assert!(
        result.out.contains("database app") && result.out.contains("not shown: pods is forbidden"),
        "{result:?}"
    );
    person.fails(&["pause", "small"], "the ClusterRole \"edit\" has this right");
}

#[tokio::test]
async fn a_lost_connection_to_the_api_server_is_reported() {
    let options = Options { controllers: false, ..Options::default() };
    let installation = Installation::bare(options).await.unwrap();
    let person = Person::with(installation.control_plane.kubeconfig(), "default");
    installation.control_plane.kubectl().must_with_stdin(["apply", "-f", "-"], SMALL).await.unwrap();
    let seen = || async { (person.run(&["status", "small"]).code == Some(0)).then_some(()) };
    eventually("clusters are served", seen).await.unwrap();
    let mut command = person.command(&["status", "small", "--watch"]);
    let mut watch = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    // Keep the output open, because the command would end if it were closed.
    let (mut out, mut first) = (BufReader::new(watch.stdout.take().unwrap()), String::new());
    out.read_line(&mut first).unwrap();
    drop(installation);
    let mut output = String::new();
    watch.stderr.take().unwrap().read_to_string(&mut output).unwrap();
    assert!(first.starts_with("MultigresCluster default/small"), "{first}{output}");
    assert_eq!(watch.wait().unwrap().code(), Some(2), "{output}");
    assert!(output.contains("the API server does not answer"), "{output}");
}
