//! Watches the objects on which the trust in the webhooks' certificate depends.

use futures::stream::{self, BoxStream, StreamExt};
use k8s_openapi::api::admissionregistration::v1::{
    MutatingWebhookConfiguration, ValidatingWebhookConfiguration,
};
use k8s_openapi::api::core::v1::Secret;
use kube::api::Api;
use kube::runtime::WatchStreamExt;
use kube::runtime::watcher::{self, Event, watcher as watch};
use kube::{Client, Resource};
use multigres_certs::Bundle;
use multigres_webhooks::wire::configuration;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::configurations::{Own, bundles};
use crate::api_error;
use crate::observe::{WATCH_SECONDS, watch_backoff};

/// A webhook configuration of either kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WebhookKind {
    Mutating,
    Validating,
}

/// A change of the Secret or of a webhook configuration. The value is None if the object does not exist.
pub(super) enum OwnChange {
    Secret(Option<Box<Secret>>),
    Configuration(WebhookKind, Option<Value>),
}

/// The last observed state of an object.
#[derive(Debug, Default)]
enum WatchedObject<T> {
    #[default]
    NotYet,
    Absent,
    Present(T),
}

impl<T> WatchedObject<T> {
    fn present(&self) -> Option<&T> {
        match self {
            Self::Present(object) => Some(object),
            Self::NotYet | Self::Absent => None,
        }
    }

    fn is_known(&self) -> bool {
        !matches!(self, Self::NotYet)
    }
}

impl<T> From<Option<T>> for WatchedObject<T> {
    fn from(object: Option<T>) -> Self {
        object.map_or(Self::Absent, Self::Present)
    }
}

/// The last observed state of the Secret and of both webhook configurations.
#[derive(Debug, Default)]
pub(super) struct OwnObjects {
    secret: WatchedObject<Box<Secret>>,
    mutating: WatchedObject<Value>,
    validating: WatchedObject<Value>,
}

impl OwnObjects {
    /// Stores the new state of an object.
    pub(super) fn apply(&mut self, change: OwnChange) {
        match change {
            OwnChange::Secret(secret) => self.secret = secret.into(),
            OwnChange::Configuration(WebhookKind::Mutating, configuration) => {
                self.mutating = configuration.into();
            }
            OwnChange::Configuration(WebhookKind::Validating, configuration) => {
                self.validating = configuration.into();
            }
        }
    }

    /// True once the Secret and both configurations have been observed.
    pub(super) fn are_known(&self) -> bool {
        self.secret.is_known() && self.configurations_are_known()
    }

    pub(super) fn configurations_are_known(&self) -> bool {
        self.mutating.is_known() && self.validating.is_known()
    }

    pub(super) fn secret(&self) -> Option<&Secret> {
        self.secret.present().map(AsRef::as_ref)
    }

    pub(super) fn configurations(&self) -> impl Iterator<Item = (WebhookKind, &Value)> {
        let both = [(WebhookKind::Mutating, &self.mutating), (WebhookKind::Validating, &self.validating)];
        both.into_iter().filter_map(|(phase, configuration)| Some((phase, configuration.present()?)))
    }

    /// The CA bundles of all webhooks. If one of the two configurations was deleted, API servers still call the
    /// webhooks of the other one.
    pub(super) fn bundles(&self) -> Vec<Bundle> {
        self.configurations().flat_map(|(_, configuration)| bundles(configuration)).collect()
    }

    /// Explains why a configuration belongs to another operator. None if neither does.
    pub(super) fn objection(&self, own: &Own) -> Option<String> {
        self.configurations().find_map(|(_, configuration)| own.objection(configuration))
    }

    /// True if all webhooks use the Service of this operator.
    pub(super) fn use_service_of(&self, own: &Own) -> bool {
        self.configurations().all(|(_, configuration)| own.serves(configuration))
    }
}

/// Returns the current state of the Secret and of both configurations, and then each change. Never ends.
pub(super) fn changes(client: &Client, namespace: &str, secret: &str) -> BoxStream<'static, OwnChange> {
    let secrets: Api<Secret> = Api::namespaced(client.clone(), namespace);
    let secrets = observe(secrets, secret).map(|secret| OwnChange::Secret(secret.map(Box::new))).boxed();
    let mutating = observe_configuration::<MutatingWebhookConfiguration>(client, WebhookKind::Mutating);
    let validating = observe_configuration::<ValidatingWebhookConfiguration>(client, WebhookKind::Validating);
    stream::select_all([secrets, mutating, validating]).boxed()
}

fn observe_configuration<K>(client: &Client, phase: WebhookKind) -> BoxStream<'static, OwnChange>
where
    K: Resource<DynamicType = (), Scope = kube::core::ClusterResourceScope> + Serialize,
    K: Clone + std::fmt::Debug + DeserializeOwned + Send + 'static,
{
    let found = observe(Api::<K>::all(client.clone()), configuration::NAME);
    found.map(move |found| OwnChange::Configuration(phase, found.map(|found| json!(found)))).boxed()
}

/// Watches one object. Logs errors and restarts the watch.
fn observe<K>(api: Api<K>, name: &str) -> BoxStream<'static, Option<K>>
where
    K: Resource<DynamicType = ()> + Clone + std::fmt::Debug + DeserializeOwned + Send + 'static,
{
    let config = watcher::Config::default().fields(&format!("metadata.name={name}")).timeout(WATCH_SECONDS);
    let mut listed = None;
    let found = watch(api, config).backoff(watch_backoff()).filter_map(move |event| {
        let observed = match event {
            Ok(Event::Init) => {
                listed = None;
                None
            }
            Ok(Event::InitApply(object)) => {
                listed = Some(object);
                None
            }
            Ok(Event::InitDone) => Some(listed.take()),
            Ok(Event::Apply(object)) => Some(Some(object)),
            Ok(Event::Delete(_)) => Some(None),
            Err(error) => {
                let error = api_error::watch_message(&error);
                tracing::warn!(kind = %K::kind(&()), %error, "watch failed; it is tried again");
                None
            }
        };
        std::future::ready(observed)
    });
    found.boxed()
}
