//! The annotations with which a pod asks Karpenter and the cluster autoscaler to leave it alone.

use serde_json::{Map, Value};

const ANNOTATIONS: [(&str, &str); 2] =
    [("karpenter.sh/do-not-disrupt", "true"), ("cluster-autoscaler.kubernetes.io/safe-to-evict", "false")];
/// The annotation that lists those which the operator has added.
const ADDED: &str = "multigres.com/added-for-backup";

/// The state of these annotations on a pod.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Autoscalers {
    absent: [bool; 2],
    /// For each, true if it is still as the operator has added it. None if that has added none.
    added: Option<[bool; 2]>,
}

impl Autoscalers {
    /// Projects the annotations of a pod.
    pub(super) fn project(annotations: &Value) -> Self {
        let own =
            |added: &str| ANNOTATIONS.map(|(key, value)| added.contains(key) && annotations[key] == value);
        Self {
            absent: ANNOTATIONS.map(|(key, _)| annotations[key].is_null()),
            added: annotations[ADDED].as_str().map(own),
        }
    }

    /// The merge patch of the annotations, if they must change. Those of the user stay as they are.
    pub fn patch(self, must_stay: bool) -> Option<Value> {
        let chosen = match self.added {
            None if must_stay && self.absent.contains(&true) => self.absent,
            Some(added) if !must_stay => added,
            _ => return None,
        };
        let pairs: Vec<_> =
            ANNOTATIONS.into_iter().zip(chosen).filter_map(|(pair, is)| is.then_some(pair)).collect();
        let keys = pairs.iter().map(|(key, _)| *key).collect::<Vec<_>>().join(",");
        let mut patch = Map::new();
        for (key, value) in pairs {
            patch.insert(key.to_owned(), must_stay.then_some(value).into());
        }
        patch.insert(ADDED.to_owned(), must_stay.then_some(keys).into());
        Some(Value::Object(patch))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn converged(mut annotations: Value, must_stay: bool) -> Value {
        if let Some(Value::Object(patch)) = Autoscalers::project(&annotations).patch(must_stay) {
            let all = annotations.as_object_mut().unwrap();
            all.extend(patch);
            all.retain(|_, value| !value.is_null());
        }
        assert_eq!(Autoscalers::project(&annotations).patch(must_stay), None);
        annotations
    }

    #[test]
    fn only_absent_annotations_are_added_and_only_added_ones_removed() {
        let [(first, _), (second, _)] = ANNOTATIONS;
        for own in [
            json!({}),
            json!({first: "true"}),
            json!({second: "true"}),
            json!({first: "1h", second: "false"}),
        ] {
            let during = converged(own.clone(), true);
            for (key, value) in ANNOTATIONS {
                assert_eq!(during[key], own[key].as_str().unwrap_or(value));
            }
            assert_eq!(converged(during, false), own);
        }
        let mut edited = converged(json!({}), true);
        edited[first] = "false".into();
        assert_eq!(converged(converged(edited, true), false), json!({first: "false"}));
    }
}
