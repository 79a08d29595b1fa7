//! Follows the source with a subscription, and removes it again.

mod stall;

use std::path::Path;

use anyhow::{Context, Result, bail};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use multigres_agent::REFUSED;
use multigres_agent::settings::Stage;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use self::stall::Stall;
use super::Job;
use super::source::{Source, quoted};
use crate::paths::at;
use crate::system::files::Files;
use crate::system::outcome::code_of;
use crate::system::{now, pause};

/// The source no longer has the WAL that the copy lacks.
#[derive(Debug, thiserror::Error)]
#[error("the source has lost the replication slot or the publication")]
pub struct Lost;

/// The state of the slot.
pub struct Lag {
    pub bytes: i64,
    /// The WAL that it keeps in the source.
    pub retained: i64,
    position: String,
    /// True if the copy of a table waits for a transaction.
    is_blocked: bool,
}

/// A file with which the subscription in the target's primary logs in to the source.
fn placed(ending: &str) -> String {
    at("/dev/shm/source").with(ending).display().to_string()
}

impl Job<'_> {
    /// Gives the target's primary a file. No statement has its content, and a restart of that pod removes it.
    fn place(&self, file: &Path, ending: &str) -> Result<String> {
        let (content, path) = (file.bytes()?, placed(ending));
        let digest = "select pg_catalog.encode(pg_catalog.sha256(pg_catalog.pg_read_binary_file(:'file', 0, 10000000, true)), 'hex')";
        if self.at_target().set("file", &path).run(digest)? != hex::encode(Sha256::digest(&content)) {
            self.at_target().run(&format!(
                "create temporary table lines (line text);\ncopy lines from stdin;\n{}\n\\.\n\
                 copy lines to program 'umask 077 && base64 -d >{path}';",
                STANDARD.encode(content)
            ))?;
        }
        Ok(path)
    }

    /// Lets the current primary log in to the source. Returns the connection string for that.
    pub(super) fn lend_login(&self) -> Result<String> {
        let mut parts =
            vec![self.source.primary(), format!("passfile={}", self.place(&Source::passwords(), "pgpass")?)];
        // The subscription of an import without a version would restart with another connection string.
        parts.extend(self.version.map(|_| format!("options='{} -c role=none'", self.no_timeouts())));
        if let Some(authority) = &self.source.authority {
            parts.push(format!("sslrootcert={}", self.place(authority, "crt")?));
        }
        self.at_target().set("connection", parts.join(" ")).run(sql!("reconnect")).map(|_| parts.join(" "))
    }

    pub(super) fn subscribe(&mut self) -> Result<()> {
        let system: i64 = self
            .at_target()
            .command("select system_identifier from pg_catalog.pg_control_system()")?
            .parse()?;
        self.slot = format!("multigres_import_{system}");
        self.note(&json!({"slot": self.slot, "timeline": self.timeline()?}), "")?;
        self.insist(self.at_source().run(sql!("publish")))?;
        self.at_target().set("connection", self.lend_login()?).run(sql!("subscribe"))?;
        self.note(&json!({"stage": Stage::Syncing}), "")
    }

    /// Fails with [`Lost`] if the copy must start again.
    pub(super) fn measure_lag(&self) -> Result<Lag> {
        match self.at_source().run(sql!("slot"))?.split('|').collect::<Vec<_>>()[..] {
            [""] => Err(Lost.into()),
            [bytes, retained, position, is_blocked] => Ok(Lag {
                bytes: bytes.parse()?,
                retained: retained.parse()?,
                position: position.to_owned(),
                is_blocked: is_blocked != "f",
            }),
            _ => bail!("the state of the slot cannot be read"),
        }
    }

    /// Lets the next pod copy again.
    pub(super) fn start_again(&self) -> Result<()> {
        self.note(&json!({"stage": Stage::Copying}), "")?;
        bail!("{Lost}, so the copy starts again")
    }

    /// Never ends by itself, unless PostgreSQL refuses a statement. Either end may be down for a long time.
    pub(super) fn follow(&mut self) -> Result<()> {
        let (mut stall, mut seconds) = (Stall::default(), 0);
        loop {
            match self.round(&mut stall) {
                Ok(()) => {}
                Err(error) if error.is::<Lost>() => return self.start_again(),
                Err(error) if code_of(&error) == REFUSED => return Err(error),
                Err(error) => {
                    stall.note(
                        None,
                        Some(format!("A connection fails: {error:#}")),
                        false,
                        now(),
                        self.settings.patience,
                    );
                    let _ = self.note_stall(&stall, json!({}));
                }
            }
            seconds = 5.min(seconds + 1);
            pause(seconds * 1000);
        }
    }

    /// Keeps the subscription running, and records its progress.
    fn round(&mut self, stall: &mut Stall) -> Result<()> {
        // This pod may have outlived its Job on a node that is cut off.
        let Some(stage @ (Stage::Syncing | Stage::Following)) = self.record()?.stage else { return Ok(()) };
        self.source = Source::read(self.settings)?;
        self.lend_login()?;
        self.remove_fence()?;
        let (lag, health) = (self.measure_lag()?, self.at_target().run(sql!("health"))?);
        let (waiting, errors, problem): (u32, u64, _) = match health.splitn(3, '|').collect::<Vec<_>>()[..] {
            [waiting, errors, problem] => {
                (waiting.parse()?, errors.parse()?, Some(problem.to_owned()).filter(|it| !it.is_empty()))
            }
            _ => (1, 0, Some(format!("The subscription was dropped. {}", self.how_to_repeat()))),
        };
        if (waiting, stage) == (0, Stage::Syncing) {
            self.read_profile()?;
            self.refresh_views()?;
            self.at_target().command("analyze")?;
            self.note(&json!({"stage": Stage::Following, "copied": now()}), "")?;
        }
        let problem =
            match if errors > stall.errors { Some("The subscription fails".to_owned()) } else { problem } {
                _ if lag.is_blocked => Some("The copy waits for a long transaction in the source".to_owned()),
                Some(problem) if errors > 0 => Some(problem + &self.cause()),
                problem => problem,
            };
        let position = match waiting {
            0 => lag.position,
            _ => format!("{waiting}+{}", self.at_target().set("since", stall.since()).run(sql!("copied"))?),
        };
        stall.errors = errors;
        stall.note(Some(position), problem, (waiting, lag.bytes) == (0, 0), now(), self.settings.patience);
        self.note_stall(stall, json!({"lagBytes": lag.bytes, "retainedBytes": lag.retained}))
    }

    fn note_stall(&self, stall: &Stall, mut fields: Value) -> Result<()> {
        let (seconds, remark) = stall.report();
        fields["stalledSeconds"] = seconds.into();
        self.note(&fields, &remark)
    }

    /// The end of a sentence, with the last error of the subscription.
    pub(super) fn cause(&self) -> String {
        let logged = self.at_target().run(sql!("cause")).ok().filter(|error| !error.is_empty());
        format!(": {}", logged.as_deref().unwrap_or("see the log of the primary"))
    }

    /// Drops the subscription without the source, which may be unreachable, and takes back its login.
    pub(super) fn unsubscribe(&self) -> Result<()> {
        self.at_target().run(sql!("unsubscribe"))?;
        let removal =
            format!("copy (select where false) to program 'rm -f {} {}'", placed("pgpass"), placed("crt"));
        for host in &self.settings.target_hosts {
            let connection = format!(
                "host={host} dbname={} user=postgres connect_timeout=2",
                quoted(&self.settings.database)
            );
            let _ = self.at_target().to(&connection).command(&removal);
        }
        Ok(())
    }

    /// Drops the slots, also those of table copies and those on a former primary, and the publication. Returns advice for a person
    /// unless all are known to be gone.
    pub(super) fn drop_slots(&self) -> Option<String> {
        let failures =
            self.source.each_host().filter(|host| self.at_source().to(host).run(sql!("drop_slots")).is_err());
        let advice = "The source may still have a slot, which fills its disk. Run there";
        (failures.count() > 0).then(|| {
            format!("{advice}: SELECT pg_drop_replication_slot('{0}'); DROP PUBLICATION {0};", self.slot)
        })
    }

    fn clean_source(&self) -> Option<String> {
        let (slots, fence) = (self.drop_slots(), self.remove_fence());
        let fence =
            fence.err().map(|_| format!("If the source is fenced, run there: {}", self.how_to_lift()));
        slots.into_iter().chain(fence).reduce(|slots, fence| format!("{slots} {fence}"))
    }

    /// Removes everything that the import has added at both ends, except the data.
    pub(super) fn release(&mut self) -> Result<()> {
        if self.slot.is_empty() {
            return Ok(());
        }
        self.note(&json!({"stage": Stage::Copying}), "")?;
        self.unsubscribe()?;
        self.note_leftovers(
            &json!({"slot": null, "lagBytes": null}),
            "",
            &self.clean_source().unwrap_or_default(),
        )?;
        self.slot.clear();
        Ok(())
    }

    /// Prepares an incomplete copy for clients. The source may be lost, and somebody may have dropped objects of the copy.
    pub(super) fn abandon(&self) -> Result<()> {
        let _ = self.set_sequences();
        self.at_target().leniently().run(sql!("advance_sequences"))?;
        self.at_target().leniently().run(sql!("resume"))?;
        self.note(&json!({"suspended": false}), "")
    }

    /// Releases the source of a database that is being deleted, and whose pods may be gone. A copy that has taken over may live on
    /// in its volumes, so its source stays fenced.
    pub(super) fn forsake(&mut self, last_slot: &str) -> Result<()> {
        let (stage, slot) =
            self.record().map_or_else(|_| (None, Some(last_slot.to_owned())), |it| (it.stage, it.slot));
        self.slot = slot.unwrap_or_default();
        if self.slot.is_empty() {
            return Ok(());
        } else if stage.is_some() {
            let _ = self.unsubscribe();
        }
        let left = if stage == Some(Stage::Finishing) { self.drop_slots() } else { self.clean_source() };
        left.map_or(Ok(()), |advice| None.context(advice))
    }
}
