//! Tests the steps of the server of a backup volume. Its images are `postgres` and `pooler`, each with a version.

use super::*;
use crate::upkeep::server::{self, Awaited, Client, Health, Images, Loan, Server, Step, Template};

fn images(version: &str) -> Images {
    ["postgres", "pooler"].map(|name| format!("{name}{version}"))
}

/// A shard and its server, to which each step is applied.
struct Served {
    shard: ShardState,
    server: Server,
    loan: Loan,
}

impl Served {
    /// All run version 1, and the spec has just changed to version 2.
    fn edited() -> Self {
        let shard = shard();
        let client = |pod: &Pod| (pod.name.clone(), Client { images: images("1"), ..Client::default() });
        let server = Server {
            template: Some(Template { images: images("1"), ..Template::default() }),
            health: Health::Ready,
            pools: ["a", "b"].map(str::to_owned).into(),
            is_spec_applied: true,
            clients: shard.pods.iter().map(client).collect(),
            ..Server::default()
        };
        let mut edited = Self { shard, server, loan: Loan::default() };
        edited.want("2");
        edited
    }

    fn want(&mut self, version: &str) {
        self.server.wanted = images(version);
        self.compare();
    }

    fn compare(&mut self) {
        let Server { template, wanted, clients, .. } = &mut self.server;
        if let Some(template) = template {
            template.is_outdated = template.images != *wanted;
        }
        for pod in &mut self.shard.pods {
            pod.outdated =
                clients.get(&pod.name).is_none_or(|it| it.images != *wanted).then_some(Outdated::Template);
        }
    }

    fn template(&mut self) -> &mut Template {
        self.server.template.as_mut().unwrap()
    }

    fn client(&mut self, pod: &str) -> &mut Client {
        self.server.clients.get_mut(pod).unwrap()
    }

    fn replace(&mut self, pod: &str) {
        self.client(pod).images = self.server.wanted.clone();
        self.compare();
    }

    /// Replaces a pod by one whose containers do not run.
    fn replace_by_waiting(&mut self, name: &str) {
        self.replace(name);
        self.shard.roles.members.remove(name);
        let pod = self.shard.named(name);
        (pod.ready, pod.running, pod.serving) = (false, false, false);
    }

    /// Replaces the standbys, and makes one of them the primary.
    fn hand_over(&mut self) {
        self.replace("a-0");
        self.replace("b-0");
        self.shard.lead("a-0");
    }

    fn at(&mut self, second: u64) -> String {
        self.shard.now = Moment(Duration::from_secs(second));
        match server::decide(&self.shard, &self.server, &mut self.loan) {
            Step::Nothing => "nothing".to_owned(),
            Step::Keep(Awaited::Primary) => "primary".to_owned(),
            Step::Keep(Awaited::Backup(pod)) => format!("backup of {pod}"),
            Step::Replace(images) => {
                self.server.template = Some(Template { images: images.clone(), ..Template::default() });
                self.compare();
                images.join(" ")
            }
        }
    }
}

const OLD: &str = "postgres1 pooler1";
const NEW: &str = "postgres2 pooler2";
const LENT: &str = "postgres2 pooler1";

type Case = (&'static str, fn(&mut Served), &'static str);

/// Each case starts with an empty memory, like a restarted operator.
fn check(before: fn(&mut Served), cases: &[Case]) {
    for (what, change, expected) in cases {
        let mut served = Served::edited();
        before(&mut served);
        change(&mut served);
        assert_eq!(served.at(0), *expected, "{what}");
    }
}

#[test]
fn the_server_keeps_its_template_while_the_primary_is_outdated() {
    let looks_new = |served: &mut Served| served.shard.pods.iter_mut().for_each(|pod| pod.outdated = None);
    check(
        |_| {},
        &[
            ("no pod is replaced", |_| {}, "primary"),
            ("an image is missing", |it| it.replace_by_waiting("a-0"), "primary"),
            (
                "the standbys are replaced",
                |it| ["a-0", "b-0"].into_iter().for_each(|pod| it.replace(pod)),
                "primary",
            ),
            (
                "the edit is taken back",
                |it| {
                    it.replace("a-0");
                    it.want("1");
                },
                "nothing",
            ),
        ],
    );
    check(
        looks_new,
        &[
            ("the StatefulSets are not applied", |it| it.server.is_spec_applied = false, "primary"),
            ("their status is old", |it| it.shard.is_stale = true, "primary"),
            ("the primary's is missing", |it| it.shard.pools[0].current = None, "primary"),
            ("the primary's pool is removed", |it| it.shard.pools[0].leftover = true, "primary"),
        ],
    );
}

#[test]
fn the_server_follows_a_new_primary_unless_a_backup_runs() {
    check(
        Served::hand_over,
        &[
            ("it leads", |_| {}, NEW),
            ("the handover goes on", |it| it.shard.handovers.is_under_way = true, "primary"),
            ("an old pod may be elected", |it| it.shard.roles.primary = None, "primary"),
            ("a backup", |it| it.shard.backups.task = Some(BackupTask::Take("a-0".into())), "backup of a-0"),
            ("an expiry", |it| it.shard.backups.task = Some(BackupTask::Other), NEW),
            (
                "only another pool has the images, and does not run",
                |it| {
                    it.server.pools.remove("a");
                    it.replace_by_waiting("b-0");
                },
                "primary",
            ),
        ],
    );
}

#[test]
fn a_server_that_archives_nothing_is_replaced_at_once_with_proven_images() {
    check(
        |served| served.shard.backups.task = Some(BackupTask::Take("a-1".into())),
        &[
            ("it does not run", |it| it.server.health = Health::Away, OLD),
            ("its claim is lost", |it| it.template().has_other_claim = true, OLD),
            ("it was deleted", |it| it.server.template = None, OLD),
            ("its image is gone", |it| it.server.health = Health::LacksImage, NEW),
            (
                "it has got a missing image",
                |it| {
                    (it.server.health, it.template().images) = (Health::LacksImage, images("2"));
                    it.compare();
                },
                OLD,
            ),
        ],
    );
    check(
        |_| {},
        &[("the primary uses another one", |it| it.server.clients.retain(|pod, _| pod != "a-1"), NEW)],
    );
}

#[test]
fn an_edit_that_is_taken_back_after_the_handover_is_another_rollout() {
    let mut served = Served::edited();
    served.hand_over();
    assert_eq!([served.at(0), served.at(1)], [NEW, "nothing"]);
    served.want("1");
    assert_eq!(served.at(2), "primary");
    served.shard.lead("a-1");
    assert_eq!(served.at(3), OLD);
}

#[test]
fn the_server_returns_to_an_outdated_primary_that_it_refuses() {
    let mut served = Served::edited();
    served.hand_over();
    assert_eq!(served.at(0), NEW);
    served.shard.lead("a-1");
    assert_eq!(served.at(1), "nothing", "both have the same pgBackRest");
    served.server.refuses_primary = true;
    assert_eq!([served.at(2), served.at(3)], [OLD, "primary"]);
}

#[test]
fn the_server_is_lent_for_a_copy_that_it_has_refused() {
    let mut served = Served::edited();
    served.replace_by_waiting("a-0");
    served.client("a-0").is_copying = true;
    assert_eq!(served.at(0), "primary");
    (served.client("a-0").is_copying, served.client("a-0").is_refused) = (false, true);
    assert_eq!(served.at(100), LENT);
    served.server.refuses_primary = true;
    (served.client("a-0").is_copying, served.client("a-0").is_refused) = (true, false);
    // The operator restarts.
    served.loan = Loan::default();
    assert_eq!((served.at(9000).as_str(), served.loan.borrower()), ("primary", Some("a-0")));
    // The image of its pooler is missing.
    served.client("a-0").is_copying = false;
    assert_eq!([served.at(9029), served.at(9030), served.at(9999)], ["primary", OLD, "primary"]);
}

#[test]
fn the_server_is_lent_to_a_pod_that_cannot_catch_up_but_not_forever() {
    for follows in [true, false] {
        let mut served = Served::edited();
        served.replace("a-0");
        served.shard.detach("a-0");
        assert_eq!([served.at(0), served.at(44), served.at(45)], ["primary", "primary", LENT]);
        served.server.refuses_primary = true;
        assert_eq!(served.at(1799), "primary");
        served.shard.member("a-0").streaming = follows;
        assert_eq!([served.at(if follows { 1800 } else { 1830 }), served.at(5000)], [OLD, "primary"]);
    }
}

#[test]
fn a_pod_that_keeps_failing_does_not_keep_the_server() {
    let mut served = Served::edited();
    served.replace("a-0");
    served.shard.stop("a-0");
    assert_eq!([served.at(0), served.at(600)], ["primary", "primary"]);
    served.shard.member("a-0").stopped = false;
    assert_eq!([served.at(700), served.at(745)], ["primary", LENT]);
    served.server.refuses_primary = true;
    // A repair gives it a new pod.
    served.shard.named("a-0").running = false;
    assert_eq!(served.at(2000), OLD);
    served.shard.named("a-0").running = true;
    assert_eq!([served.at(2500), served.at(2600)], ["primary", "primary"]);
}

#[test]
fn a_backup_waits_while_its_server_is_away() {
    let mut passes = Passes::new(shard(), |shard| shard.ask("r", Duration::ZERO));
    passes.shard.is_server_away = true;
    let waiting = passes.at(0);
    assert_eq!(waiting.action, None);
    assert_eq!(waiting.backup_wait.map(|wait| wait.reason()), Some(crate::Reason::RepositoryUnusable));
    passes.shard.is_server_away = false;
    assert!(matches!(passes.at(1).action, Some(Action::Backup(BackupStep::Take { .. }))));
}
