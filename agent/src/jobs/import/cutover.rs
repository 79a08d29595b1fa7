//! Lets the copy take over from its source.

use std::sync::mpsc::channel;

use anyhow::{Context, Result, anyhow, ensure};
use multigres_agent::settings::Stage;
use serde_json::json;

use super::Job;
use super::fence::GATE;
use super::follow::Lost;
use super::proof::{Facts, must_be_empty};
use super::sessions::End;
use crate::system::outcome::refusal;
use crate::system::{now, pause};

/// The published tables, and a value that each `ALTER COLUMN` changes, even if it only rewrites the values.
struct Published {
    tables: String,
    columns: String,
}

impl Job<'_> {
    pub(super) fn cut_over(&mut self) -> Result<()> {
        // A commit of the next stage may still be waiting for a standby. This one replaces it, before the fence opens.
        self.note(&json!({"stage": Stage::CuttingOver, "stalledSeconds": null}), "")?;
        self.lend_login()?;
        if let Err(error) = self.switch() {
            let _ = self.remove_fence().and_then(|()| self.note(&json!({}), ""));
            return if error.is::<Lost>() { self.start_again() } else { Err(error) };
        }
        self.note(&json!({"stage": Stage::Finishing}), "")
    }

    /// The steps that can be undone.
    fn switch(&mut self) -> Result<()> {
        self.step("open the fence", |job| job.open_fence())?;
        self.step("check the subscription", |job| job.measure_lag())?;
        self.read_profile()?;
        let proven = self.step("compare the schemas", |job| job.check_schemas())?;
        self.step("prepare the fence", |job| job.build_fence())?;
        self.step("approach the source", |job| job.approach())?;
        self.step("refresh materialized views", |job| {
            // They may read the tables that are not replicated.
            job.insist(job.load_rows(&job.fetch_rows("not :is_published")?))?;
            job.refresh_views()
        })?;
        self.step("catch up", |job| job.approach())?;
        let compared = self.step("compare the rows", |job| job.compare_rows(&proven.tables))?;
        self.step("catch up again", |job| job.approach())?;
        self.step("fence the source", |job| job.close_fence())?;
        self.step("wait for the last changes", |job| {
            ensure!(
                job.catches_up(30),
                "the copy did not get the last changes within 30 s, so the source takes writes again"
            );
            Ok(())
        })?;
        self.step("compare the schemas again", |job| {
            let is_same = job.check_schemas()?.columns == proven.columns;
            ensure!(is_same, "a table was altered after the comparison, so the source takes writes again");
            Ok(())
        })?;
        self.step("copy the remaining tables", |job| job.copy_separately("not :is_published"))?;
        self.step("set the sequences", |job| job.set_sequences())?;
        self.step("check the primary", |job| {
            // Once this note has reached a standby, no failover skips a change.
            job.note(&json!({"lagBytes": 0}), &job.record()?.remark.unwrap_or_default())?;
            let is_same = job.timeline()? == compared;
            ensure!(
                is_same,
                "the new database had a failover, so the source takes writes and the cutover starts again"
            );
            Ok(())
        })
    }

    /// True if the copy gets, within some seconds, everything that the source has committed by now.
    fn catches_up(&self, seconds: u8) -> bool {
        self.at_source()
            .set("bound", format!("{seconds}s"))
            .run(sql!("catch_up"))
            .is_ok_and(|output| output.ends_with("reached"))
    }

    /// Waits until the copy is so close that the last changes will take only a moment.
    fn approach(&self) -> Result<()> {
        let (mut least, mut since, patience) = (i64::MAX, now(), self.settings.patience);
        while !self.catches_up(2) {
            self.lend_login()?;
            let lag = self.measure_lag()?;
            self.note(
                &json!({"lagBytes": lag.bytes, "retainedBytes": lag.retained}),
                "The copy has yet to catch up.",
            )?;
            if lag.bytes < least || !self.at_target().set("since", since).run(sql!("applying"))?.is_empty() {
                (least, since) = (least.min(lag.bytes), now());
            } else if now() - since >= patience {
                return Err(refusal(format!(
                    "the copy has come no closer to its source for {patience} s{}",
                    self.cause()
                )));
            }
        }
        self.note(&json!({"lagBytes": 0}), "")
    }

    /// Fails unless the schemas are alike, and the subscription has all published tables.
    fn check_schemas(&self) -> Result<Published> {
        self.compare_schemas()?;
        let tables = self.tables(":is_published")?;
        let large = self
            .at_source()
            .command("select 'large objects' from pg_catalog.pg_largeobject_metadata limit 1")?;
        let missing = [self.at_target().tell(&tables, sql!("unsubscribed"))?, large];
        let missing: Vec<String> =
            missing.iter().flat_map(|names| names.lines()).map(str::to_owned).collect();
        must_be_empty(&missing, "the subscription does not copy", &self.how_to_repeat())?;
        Ok(Published { tables, columns: self.at_source().run(sql!("columns"))? })
    }

    /// Returns the timeline of the target on which it had the same rows.
    fn compare_rows(&mut self, tables: &str) -> Result<String> {
        // A subscription that restarts confirms the commits of its primary, even if no standby has them. A failover then skips
        // these changes. Only checksums would show a skipped update, so they are always used after a failover.
        let timeline = self.timeline()?;
        self.checksums |= self.record()?.timeline.as_ref() != Some(&timeline);
        self.note_differences()?;
        let deadline = now() + 5 * self.settings.patience;
        loop {
            if let Some([source, target]) = self.sums_of_one_moment(tables)? {
                return self.compare_sums(&source, &target).map(|()| timeline);
            } else if now() >= deadline {
                return Err(refusal("the source always has a long transaction that writes; end it"));
            }
            self.note(
                &json!({}),
                "The comparison waits for a moment without long transactions in the source.",
            )?;
            pause(10_000);
            self.approach()?;
        }
    }

    /// Holds writers at the gate until both ends have a snapshot of the same commits, and counts. None if the source has let them
    /// pass earlier, which it does after 5 s, also if this pod dies.
    fn sums_of_one_moment(&self, tables: &str) -> Result<Option<[Facts; 2]>> {
        let mut holder = self.at_source().open()?;
        let hold = format!(
            "begin; set local lock_timeout = '2s'; set local idle_in_transaction_session_timeout = '5s';\n\
             select 'held' from pg_catalog.pg_advisory_xact_lock({GATE});"
        );
        if holder.ask(&hold)?.as_deref() != Some("held") || !self.catches_up(3) {
            let _ = holder.close();
            return Ok(None);
        }
        std::thread::scope(|scope| {
            let (begins, begun) = channel();
            let count = |(end, begins): (End, std::sync::mpsc::Sender<()>)| {
                scope.spawn(move || self.sum_rows(end, tables, move || begins.send(()).unwrap_or_default()))
            };
            let counters = [(End::Source, begins.clone()), (End::Target, begins)].map(count);
            let agree = begun.iter().count() == 2
                && holder.ask("commit; select 'released';")?.as_deref() == Some("released");
            let _ = holder.close();
            let [source, target] =
                counters.map(|counter| counter.join().map_err(|_| anyhow!("a count has failed")));
            Ok(agree.then_some([source??, target??]))
        })
    }

    /// The source stays fenced. If it is unreachable now, the clients do not wait for it.
    pub(super) fn complete(&self) -> Result<()> {
        self.unsubscribe()?;
        self.resume_checks().context("cannot turn the checks of the copy on")?;
        let fields = json!({"stage": Stage::Imported, "suspended": false, "slot": null, "lagBytes": null});
        let remark =
            format!("The source is read-only. To lift this fence, run there: {}", self.how_to_lift());
        self.note_leftovers(&fields, &remark, &self.drop_slots().unwrap_or_default())
    }
}
