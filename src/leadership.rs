//! Runs the controllers while this replica leads.
//!
//! All writes end before the Lease does. When leadership is lost, the fence around the client ([`crate::client`])
//! stops them at once, and all tasks are aborted. At shutdown, the controllers finish what they have begun while the
//! Lease is still renewed. Only then is it released.

use anyhow::bail;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::leader_election::{Election, LeaseStore};
use crate::server::Gate;
use crate::times::{ABORT, FINISH};

/// The tasks of the operator that run only on the leader. Candidates keep them prepared. None of them ends unless
/// it is asked to.
pub struct LeaderTasks {
    tasks: JoinSet<anyhow::Result<()>>,
    elected: CancellationToken,
    finish: CancellationToken,
}

impl LeaderTasks {
    /// Starts the tasks. Each gets two tokens: the first is cancelled when this replica becomes the leader, the
    /// second when the task should finish its work and end.
    pub fn start<F>(
        tasks: impl IntoIterator<Item = impl FnOnce(CancellationToken, CancellationToken) -> F>,
    ) -> Self
    where
        F: Future<Output = anyhow::Result<()>> + Send + 'static,
    {
        let (elected, finish) = (CancellationToken::new(), CancellationToken::new());
        let tasks = tasks.into_iter().map(|task| task(elected.clone(), finish.clone())).collect();
        Self { tasks, elected, finish }
    }

    /// Waits for a task that ends unexpectedly, and returns the reason.
    async fn next_failure(&mut self) -> anyhow::Error {
        match self.tasks.join_next().await {
            Some(Ok(Err(error))) => error,
            Some(Ok(Ok(()))) => anyhow::anyhow!("a task of the operator ended"),
            Some(Err(error)) => anyhow::Error::new(error).context("a task of the operator panicked"),
            // Without tasks, nothing can end.
            None => std::future::pending().await,
        }
    }

    /// Tells every task to finish its work. Returns true if all of them did.
    async fn finish(&mut self) -> bool {
        self.finish.cancel();
        let all_ended = async { while self.tasks.join_next().await.is_some() {} };
        timeout(FINISH, all_ended).await.is_ok()
    }

    /// Aborts every task.
    async fn abort(mut self) {
        if timeout(ABORT, self.tasks.shutdown()).await.is_err() {
            tracing::error!("a task does not end; exiting anyway");
            std::process::exit(1);
        }
    }
}

/// Waits until this replica leads, and then runs the tasks for as long as it does. Returns an error if leadership is
/// lost, a task ends, or elections are impossible. After that, nothing is written, and the process should exit.
pub async fn lead<B: LeaseStore>(
    election: Election<B>,
    mut tasks: LeaderTasks,
    gate: Gate,
    shutdown: CancellationToken,
) -> anyhow::Result<()> {
    let elected = tokio::select! {
        // A candidate whose caches have failed must not become the leader.
        biased;
        error = tasks.next_failure() => Err(error),
        () = shutdown.cancelled() => {
            tasks.abort().await;
            // A pending attempt may have succeeded.
            election.release().await;
            return Ok(());
        }
        result = election.campaign(&gate) => result.map_err(Into::into),
    };
    if let Err(error) = elected {
        gate.close();
        tasks.abort().await;
        return Err(error);
    }
    tasks.elected.cancel();
    let mut holding = std::pin::pin!(election.keep_renewing());
    let failure = tokio::select! {
        loss = &mut holding => loss.into(),
        error = tasks.next_failure() => error,
        () = shutdown.cancelled() => {
            tokio::select! {
                loss = &mut holding => loss.into(),
                finished = tasks.finish() => {
                    if finished {
                        election.release().await;
                        return Ok(());
                    }
                    anyhow::anyhow!("the controllers did not finish in {} s; the Lease runs out", FINISH.as_secs())
                }
            }
        }
    };
    gate.close();
    tasks.abort().await;
    bail!(failure)
}

#[cfg(test)]
mod tests;
