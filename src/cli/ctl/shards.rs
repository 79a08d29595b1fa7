//! Finds the shards of a database that options name.

use std::collections::BTreeSet;

use anyhow::{bail, ensure};
use multigres_crds::resolve::{self, key_byte, key_bytes};
use multigres_crds::v1alpha1::{MultiShard, MultiShardSpec, MultigresCluster};
use multigres_webhooks::report::quote;
use multigres_webhooks::rules::text::advice;

use super::session::Session;
use super::target::Target;

const OTHER_HASH: &str = "--key chooses the shard by SHA-256, like the check multigres_shard.owns. For a table with \
                          multigres_shard.holds or another hash, use --shard.";

/// The options that choose among the shards of a database.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ShardChoice {
    /// Table group of the shard, if the database has several
    #[arg(long, value_name = "NAME")]
    table_group: Option<String>,
    /// Key range of the shard, for example 0-80
    #[arg(long, value_name = "RANGE")]
    shard: Option<String>,
    /// A key, as text, whose SHA-256 decides the shard. For tables with the check `multigres_shard.holds`, use --shard
    #[arg(long, value_name = "KEY", conflicts_with = "shard", allow_negative_numbers = true)]
    key: Option<String>,
}

impl ShardChoice {
    /// All shards that the options allow, in the order of their keys. There is at least one.
    pub async fn all(&self, session: &Session, target: &Target) -> anyhow::Result<Vec<MultiShard>> {
        let cluster = session.cluster(&target.cluster).await?;
        let database = target.database_of(&cluster)?;
        let existing = session.shards(&target.cluster, &database).await?;
        let shards = self.among(&database, complete(&cluster, &database, existing))?;
        // On a wrong shard, a query would find no rows without an error.
        if self.key.is_some() {
            eprintln!("warning: {OTHER_HASH}");
        }
        Ok(shards)
    }

    /// The only shard that the options allow.
    pub async fn one(&self, session: &Session, target: &Target) -> anyhow::Result<MultiShard> {
        only(self.all(session, target).await?)
    }

    fn among(&self, database: &str, mut shards: Vec<MultiShard>) -> anyhow::Result<Vec<MultiShard>> {
        let database = quote(database);
        ensure!(!shards.is_empty(), "database {database} has no shard yet");
        if let Some(group) = &self.table_group {
            keep(
                &mut shards,
                group,
                |spec| &spec.table_group,
                &format!("database {database} has no table group"),
            )?;
        }
        if let Some(range) = &self.shard {
            keep(&mut shards, range, |spec| &spec.shard, "no shard has the key range")?;
        }
        if let Some(key) = &self.key {
            let groups: BTreeSet<&str> = shards.iter().map(|shard| shard.spec.table_group.as_str()).collect();
            if groups.len() > 1 {
                let groups = advice("", groups.iter().copied());
                bail!(
                    "a key has a shard in each table group of database {database}: add --table-group; {groups}"
                );
            }
            let byte = u16::from(key_byte(key));
            shards.retain(|shard| key_bytes(&shard.spec.shard).is_some_and(|bytes| bytes.contains(&byte)));
            ensure!(!shards.is_empty(), "database {database} has no shard for the key {}", quote(key));
        }
        shards.sort_by_key(|shard| order(&shard.spec));
        Ok(shards)
    }
}

/// The existing shards of a database that are not being deleted, and those of its spec that do not exist yet. So a
/// command for all shards cannot miss one.
fn complete(cluster: &MultigresCluster, database: &str, mut shards: Vec<MultiShard>) -> Vec<MultiShard> {
    shards.retain(|shard| shard.metadata.deletion_timestamp.is_none());
    for wanted in resolve::shards(cluster).filter(|shard| shard.spec.database == database) {
        if shards.iter().all(|shard| title(&shard.spec) != title(&wanted.spec)) {
            shards.push(wanted);
        }
    }
    shards
}

/// Keeps the shards with a value of a field. If there is none, the error begins with `problem`.
fn keep(
    shards: &mut Vec<MultiShard>,
    wanted: &str,
    field: fn(&MultiShardSpec) -> &String,
    problem: &str,
) -> anyhow::Result<()> {
    let values: BTreeSet<&str> = shards.iter().map(|shard| field(&shard.spec).as_str()).collect();
    ensure!(
        values.contains(wanted),
        "{problem} {}; {}",
        quote(wanted),
        advice(wanted, values.iter().copied())
    );
    shards.retain(|shard| field(&shard.spec) == wanted);
    Ok(())
}

fn only(shards: Vec<MultiShard>) -> anyhow::Result<MultiShard> {
    match <[MultiShard; 1]>::try_from(shards) {
        Ok([shard]) => Ok(shard),
        Err(shards) => {
            let titles: Vec<String> = shards.iter().map(|shard| title(&shard.spec)).collect();
            bail!(
                "the database has several shards: choose one with --table-group, and --shard or --key; {}",
                advice("", titles.iter().map(String::as_str))
            )
        }
    }
}

/// Sorts shards by table group, and then by their keys.
pub fn order(spec: &MultiShardSpec) -> (String, Option<u16>) {
    (spec.table_group.clone(), key_bytes(&spec.shard).map(|bytes| bytes.start))
}

/// Table group and key range: `orders_tg/0-80`.
pub fn title(spec: &MultiShardSpec) -> String {
    format!("{}/{}", spec.table_group, spec.shard)
}

/// A shard in a message. The only shard of the table group `default` stands for its database.
pub fn about(spec: &MultiShardSpec) -> String {
    let database = format!("database {}", quote(&spec.database));
    if spec.names().is_default() { database } else { format!("shard {} of {database}", title(spec)) }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use k8s_openapi::jiff::Timestamp;

    use super::*;

    const DATABASE: &str = "production_db";

    #[derive(Parser)]
    struct Command {
        #[command(flatten)]
        choice: ShardChoice,
    }

    fn cluster() -> MultigresCluster {
        serde_saphyr::from_str(include_str!("../../../tests/samples/tablegroups-cluster.yaml")).unwrap()
    }

    #[test]
    fn options_choose_one_shard_or_say_what_is_missing() {
        let shards: Vec<MultiShard> = resolve::shards(&cluster()).collect();
        for (options, expected) in [
            ("--table-group default", Ok("default/0-inf")),
            ("--table-group default --key 3", Ok("default/0-inf")),
            ("--shard 80-inf", Ok("orders_tg/80-inf")),
            // The digests begin with 6b, d4 and 1b.
            ("--table-group orders_tg --key 1", Ok("orders_tg/0-80")),
            ("--table-group orders_tg --key 2", Ok("orders_tg/80-inf")),
            ("--table-group orders_tg --key -1", Ok("orders_tg/0-80")),
            ("", Err("there is \"default/0-inf\", \"orders_tg/0-80\" or \"orders_tg/80-inf\"")),
            ("--table-group orders_tg", Err("there is \"orders_tg/0-80\" or \"orders_tg/80-inf\"")),
            ("--key 1", Err("add --table-group; there is \"default\" or \"orders_tg\"")),
            ("--table-group order_tg", Err("has no table group \"order_tg\"; did you mean \"orders_tg\"?")),
            ("--table-group default --shard 0-80", Err("key range \"0-80\"; there is \"0-inf\"")),
        ] {
            let Command { choice } =
                Command::parse_from(["psql"].into_iter().chain(options.split_whitespace()));
            match (choice.among(DATABASE, shards.clone()).and_then(only), expected) {
                (Ok(shard), Ok(expected)) => assert_eq!(title(&shard.spec), expected, "{options}"),
                (Err(error), Err(end)) => assert!(error.to_string().ends_with(end), "{options}: {error}"),
                (found, _) => panic!("{options}: {found:?}"),
            }
        }
        let error = ShardChoice::default().among(DATABASE, Vec::new()).unwrap_err();
        assert!(error.to_string().ends_with("has no shard yet"), "{error}");
    }

    #[test]
    fn all_shards_are_those_that_should_exist() {
        let cluster = cluster();
        let mut existing: Vec<MultiShard> = resolve::shards(&cluster).skip(2).collect();
        let mut leaving = existing[0].clone();
        leaving.metadata.name = Some("leaving".to_owned());
        leaving.metadata.deletion_timestamp = Some(Time(Timestamp::UNIX_EPOCH));
        existing.push(leaving);
        let all = ShardChoice::default().among(DATABASE, complete(&cluster, DATABASE, existing)).unwrap();
        let titles: Vec<String> = all.iter().map(|shard| title(&shard.spec)).collect();
        assert_eq!(titles, ["default/0-inf", "orders_tg/0-80", "orders_tg/80-inf"]);
    }
}
