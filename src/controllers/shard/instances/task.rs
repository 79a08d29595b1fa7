//! Work on the instances of a shard that outlasts a pass.

use kube::runtime::reflector::ObjectRef;
use multigres_crds::kind::StoredObject;
use multigres_crds::v1alpha1::MultiShard;

use super::Task;
use crate::controllers::runtime::stores::Waker;
use crate::controllers::shard::Context;
use crate::controllers::shard::memory::Remembered;
use crate::per_object::PerObject;

/// Keeps a task in the memory of its shard until it is dropped, also after a panic.
pub struct Running {
    shards: PerObject<Box<Remembered>>,
    uid: String,
    waker: Waker<MultiShard>,
    shard: ObjectRef<MultiShard>,
}

impl Running {
    /// Records a task. None if the operator is stopping, and would not wait for it.
    pub fn begin(shard: &MultiShard, cx: &Context, task: Task) -> Option<Self> {
        let begin = || Self::new(shard, task, cx.memory.shards.clone(), cx.stores.shards.waker.clone());
        (!cx.memory.tasks.is_closed()).then(begin)
    }

    fn new(
        shard: &MultiShard,
        task: Task,
        shards: PerObject<Box<Remembered>>,
        waker: Waker<MultiShard>,
    ) -> Self {
        shards.update(shard.uid_str(), |known| known.instances.task = Some(task));
        Self { shards, uid: shard.uid_str().to_owned(), waker, shard: ObjectRef::from_obj(shard) }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.shards.update(&self.uid, |known| known.instances.task = None);
        self.waker.wake(self.shard.clone());
    }
}

#[cfg(test)]
mod tests {
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::per_object::Memories;

    #[tokio::test]
    async fn a_panic_ends_a_task() {
        let cluster =
            serde_saphyr::from_str(include_str!("../../../../tests/samples/two-cells.yaml")).unwrap();
        let shard = multigres_crds::resolve::shards(&cluster).next().unwrap();
        let shards = PerObject::new(&Memories::default(), "shards");
        let waker = Waker::for_tests(&CancellationToken::new()).0;
        let running = Running::new(&shard, Task::Handover, shards.clone(), waker);
        let known = || shards.update(shard.uid_str(), |known| known.instances.task.clone());
        assert_eq!(known(), Some(Task::Handover));
        let task = tokio::spawn(async move {
            let _running = running;
            panic!("whatever it may be");
        });
        assert!(task.await.unwrap_err().is_panic());
        assert_eq!(known(), None);
    }
}
