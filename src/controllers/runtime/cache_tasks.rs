//! The tasks that fill the caches.

use std::sync::Arc;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::task::{JoinError, JoinHandle};
use tokio_util::sync::{CancellationToken, DropGuard};

/// The tasks that fill the caches of an engine. They run until this value and all guards of [`CacheTasks::in_use`]
/// are dropped, because admission still reads the caches after the controllers have ended.
pub struct CacheTasks {
    tasks: FuturesUnordered<JoinHandle<()>>,
    unused: CancellationToken,
    in_use: Arc<DropGuard>,
}

impl Default for CacheTasks {
    fn default() -> Self {
        let unused = CancellationToken::new();
        let in_use = Arc::new(unused.clone().drop_guard());
        Self { tasks: FuturesUnordered::new(), unused, in_use }
    }
}

impl CacheTasks {
    /// Starts a task.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let unused = self.unused.clone();
        self.tasks.push(tokio::spawn(async move {
            unused.run_until_cancelled(task).await;
        }));
    }

    /// Waits until one of the tasks ends. None if there is none.
    pub async fn join_next(&mut self) -> Option<Result<(), JoinError>> {
        self.tasks.next().await
    }

    /// A guard that keeps the tasks running until it is dropped.
    pub fn in_use(&self) -> Arc<DropGuard> {
        self.in_use.clone()
    }
}
