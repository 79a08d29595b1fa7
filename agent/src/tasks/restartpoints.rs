//! Keeps a backup on a standby from waiting for the next timed restartpoint.
//!
//! pgBackRest asks the standby for one restartpoint as soon as it has replayed the start of the primary's checkpoint. If the
//! record of that checkpoint arrives later, pgBackRest waits for `checkpoint_timeout`, and can give up.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use anyhow::Result;

use crate::postgres::session::Session;

const INTERVAL: Duration = Duration::from_secs(1);

/// Asks a standby for restartpoints until the copy has begun, or the result is dropped. A request does nothing unless the
/// standby has replayed another checkpoint.
pub fn request_until(has_begun: impl Fn() -> bool + Send + 'static) -> Sender<()> {
    let (guard, dropped) = channel();
    std::thread::spawn(move || {
        // After an error, pgBackRest only waits longer.
        while dropped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout)
            && !has_begun()
            && request().unwrap_or(true)
        {}
    });
    guard
}

/// False on a primary, where each request would write a checkpoint.
fn request() -> Result<bool> {
    let session = Session::of_pooler(None)?;
    let is_standby = session.column("select pg_catalog.pg_is_in_recovery()")? == ["t"];
    if is_standby {
        session.rows("checkpoint")?;
    }
    Ok(is_standby)
}
