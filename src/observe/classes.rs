//! Watches the StorageClasses and PriorityClasses, about which admission warns.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use futures::StreamExt;
use k8s_openapi::api::scheduling::v1::PriorityClass;
use k8s_openapi::api::storage::v1::StorageClass as Resource;
use kube::api::Api;
use kube::runtime::WatchStreamExt;
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Client, ResourceExt};
use multigres_webhooks::knowledge::lookup::{Known, StorageClass};
use parking_lot::RwLock;
use serde::de::DeserializeOwned;
use tokio_util::sync::CancellationToken;

use super::watch::{WATCH_SECONDS, watch_backoff};
use crate::api_error;

/// Annotation of the default StorageClass.
const DEFAULT: &str = "storageclass.kubernetes.io/is-default-class";

/// The StorageClasses and the PriorityClasses.
#[derive(Debug, Default)]
pub struct Classes {
    storage: ClassesOf<StorageClass>,
    /// Only their names are needed.
    priority: ClassesOf<()>,
}

impl Classes {
    /// The StorageClasses, if they are known.
    pub fn storage(&self) -> Known<Vec<StorageClass>> {
        self.storage.known(|classes| classes.values().cloned().collect())
    }

    /// Names of the PriorityClasses, if they are known.
    pub fn priority(&self) -> Known<BTreeSet<String>> {
        self.priority.known(|classes| classes.keys().cloned().collect())
    }

    /// Waits until the initial lists are complete.
    pub async fn are_complete(&self) {
        self.storage.complete.cancelled().await;
        self.priority.complete.cancelled().await;
    }

    /// Watches all classes. Never ends.
    pub async fn observe(&self, client: Client) {
        let storage = self.storage.observe(client.clone(), project);
        let priority = self.priority.observe(client, |_: &PriorityClass| ());
        tokio::join!(storage, priority);
    }
}

/// The classes of one kind: their projections by name.
#[derive(Debug, Default)]
struct ClassesOf<P> {
    /// None until the initial list is complete.
    known: RwLock<Option<BTreeMap<String, P>>>,
    complete: CancellationToken,
}

impl<P> ClassesOf<P> {
    fn known<T>(&self, read: impl FnOnce(&BTreeMap<String, P>) -> T) -> Known<T> {
        let classes = self.known.read();
        classes.as_ref().map_or(Known::NotYet, |classes| Known::Yes(read(classes)))
    }

    async fn observe<K>(&self, client: Client, project: impl Fn(&K) -> P)
    where
        K: kube::Resource<DynamicType = ()> + Clone + Debug + DeserializeOwned + Send + 'static,
    {
        let config = watcher::Config::default().timeout(WATCH_SECONDS);
        let mut events = watcher(Api::<K>::all(client), config).backoff(watch_backoff()).boxed();
        let mut listed = BTreeMap::new();
        while let Some(event) = events.next().await {
            match event {
                Ok(event) => self.update(event, &mut listed, &project),
                Err(error) => {
                    let (error, kind) = (api_error::watch_message(&error), K::kind(&()));
                    tracing::warn!(%error, %kind, "the watch of classes failed; it is tried again");
                }
            }
        }
    }

    fn update<K: kube::Resource>(
        &self,
        event: Event<K>,
        listed: &mut BTreeMap<String, P>,
        project: impl Fn(&K) -> P,
    ) {
        let mut known = self.known.write();
        match event {
            Event::Init => listed.clear(),
            Event::InitApply(class) => drop(listed.insert(class.name_any(), project(&class))),
            Event::InitDone => {
                *known = Some(std::mem::take(listed));
                self.complete.cancel();
            }
            Event::Apply(class) => {
                known.get_or_insert_default().insert(class.name_any(), project(&class));
            }
            Event::Delete(class) => drop(known.as_mut().and_then(|known| known.remove(&class.name_any()))),
        }
    }
}

fn project(class: &Resource) -> StorageClass {
    StorageClass {
        name: class.name_any(),
        default: class.annotations().get(DEFAULT).is_some_and(|value| value == "true"),
        expandable: class.allow_volume_expansion == Some(true),
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use serde_json::json;

    use super::*;

    fn class(name: &str, default: &str) -> Resource {
        serde_json::from_value(json!({
            "metadata": {"name": name, "annotations": {DEFAULT: default}}, "provisioner": "p", "allowVolumeExpansion": true,
        }))
        .unwrap()
    }

    #[test]
    fn classes_are_unknown_until_the_list_is_complete() {
        let (classes, mut listed) = (Classes::default(), BTreeMap::new());
        let mut update = |event| classes.storage.update(event, &mut listed, project);
        update(Event::Init);
        update(Event::InitApply(class("a", "true")));
        assert_eq!(classes.storage(), Known::NotYet);
        update(Event::InitDone);
        let a = StorageClass { name: "a".to_owned(), default: true, expandable: true };
        assert_eq!(classes.storage(), Known::Yes(vec![a]));
        update(Event::Apply(class("b", "false")));
        update(Event::Delete(class("a", "true")));
        let b = StorageClass { name: "b".to_owned(), default: false, expandable: true };
        assert_eq!(classes.storage(), Known::Yes(vec![b]));

        assert_eq!(classes.priority(), Known::NotYet);
        assert!(classes.are_complete().now_or_never().is_none());
        let high: PriorityClass =
            serde_json::from_value(json!({"metadata": {"name": "high"}, "value": 1})).unwrap();
        #[expect(clippy::zero_sized_map_values, reason = "the names are enough")]
        let mut listed = BTreeMap::new();
        for event in [Event::InitApply(high), Event::InitDone] {
            classes.priority.update(event, &mut listed, |_| ());
        }
        assert!(classes.are_complete().now_or_never().is_some());
        assert_eq!(classes.priority(), Known::Yes(["high".to_owned()].into()));
    }
}
