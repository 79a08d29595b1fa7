//! Decides how a changed configuration reaches the instances of a shard and its ConfigMap, from which servers start.
//!
//! A configuration is known by its digest: that of the values that need a restart, a slash, and that of everything.
//!
//! A reload reaches the primary and the ConfigMap only after a standby has taken it. The ConfigMap waits only for a trial that
//! can take place, and never keeps an old value that needs a restart. So any series of edits converges.

use crate::roles::Roles;

/// True if a server with the `loaded` configuration gets the `wanted` one only by a restart.
pub fn needs_restart(loaded: &str, wanted: &str) -> bool {
    loaded.split('/').next() != wanted.split('/').next()
}

/// The way of a shard to the configuration of its spec.
#[derive(Clone, Debug)]
pub struct Change<'s> {
    roles: &'s Roles,
    wanted: &'s str,
    /// The pods, each with the configuration that it was last seen with.
    loaded: Vec<(&'s str, &'s str)>,
}

impl<'s> Change<'s> {
    /// `loaded` has the pods whose configuration is known, each with its digest.
    pub fn new(roles: &'s Roles, wanted: &'s str, loaded: impl Iterator<Item = (&'s str, &'s str)>) -> Self {
        Self { roles, wanted, loaded: loaded.collect() }
    }

    fn loaded(&self, pod: &str) -> Option<&str> {
        self.loaded.iter().find(|(name, _)| *name == pod).map(|(_, digest)| *digest)
    }

    /// The instances that try a change: the standbys that follow, or an instance that is alone.
    fn testers(&self) -> impl Iterator<Item = &'s String> {
        let roles = self.roles;
        let is_tester = move |pod: &&String| roles.members.len() == 1 || roles.primary.as_ref() != Some(*pod);
        roles.members.keys().filter(is_tester).filter(|pod| roles.has_joined(pod))
    }

    /// The instances that reload now, in their order. Each must succeed before the next one is asked.
    pub fn order(&self) -> Vec<&'s String> {
        if !self.roles.is_led() {
            return Vec::new();
        }
        let is_able = |pod: &&String| self.loaded(pod).is_some_and(|it| !needs_restart(it, self.wanted));
        let mut order: Vec<_> = self.testers().filter(is_able).collect();
        let primary = self.roles.primary.iter().find(|pod| !order.is_empty() && !order.contains(pod));
        order.extend(primary.filter(is_able));
        order.retain(|pod| self.loaded(pod) != Some(self.wanted));
        order
    }

    /// True if the change is yet to pass its trial. `confirmed` is the last configuration that all instances had, and
    /// `is_refused` tells if one has refused the wanted one.
    ///
    /// Without a trial that can take place, nothing waits for one. The change may be what lets a primary start, or what
    /// lets the only standby start that could try it.
    pub fn awaits_trial(&self, confirmed: Option<&str>, is_refused: bool) -> bool {
        let may_try = |pod: &String| self.loaded(pod).is_none_or(|it| !needs_restart(it, self.wanted));
        confirmed.is_some_and(|it| it != self.wanted)
            && self.loaded.iter().all(|(_, digest)| *digest != self.wanted)
            && (is_refused || self.roles.is_led() && self.testers().any(may_try))
    }

    /// True if the ConfigMap may keep its `stored` configuration during a trial. If that has other values that need a restart,
    /// each new pod would be outdated at once.
    pub fn may_keep(&self, stored: &str) -> bool {
        !needs_restart(stored, self.wanted)
    }
}

#[cfg(test)]
mod tests {
    use multigres_crds::v1alpha1::Truth;

    use super::*;
    use crate::roles::{PoolerState, Role};

    #[test]
    fn the_primary_reloads_last_and_only_what_a_standby_has_proven() {
        // The first instance is the primary. Each has its digest, and streams or not.
        for (serves, instances, expected, awaits_trial) in [
            (true, &[("a/1", false), ("a/1", true), ("a/1", true)][..], "1 2 0", true),
            (true, &[("a/1", false), ("a/2", true), ("a/1", false)], "0", false),
            (true, &[("a/2", false), ("a/2", true), ("a/1", true)], "2", false),
            (true, &[("a/1", false)], "0", true),
            (false, &[("a/1", false), ("a/1", true), ("a/1", true)], "", false),
            (true, &[("a/1", false), ("a/1", false), ("a/2", false)], "", false),
            (true, &[("a/1", false), ("b/1", true)], "", false),
            (true, &[("b/1", false), ("a/2", true), ("b/1", true)], "", false),
            (true, &[("a/1", false), ("", true)], "", true),
        ] {
            let instances: Vec<_> = ["0", "1", "2"].into_iter().zip(instances).collect();
            let member = |&(pod, &(_, streaming)): &(&str, &(&str, bool))| {
                let role = Some(if pod == "0" { Role::Primary } else { Role::Standby });
                (pod.to_owned(), PoolerState { role, streaming, in_cohort: true, ..PoolerState::default() })
            };
            let roles = Roles {
                primary: Some("0".to_owned()),
                serving_writes: Truth::from(serves),
                members: instances.iter().map(member).collect(),
                ..Roles::default()
            };
            let loaded = instances.iter().map(|(pod, (digest, _))| (*pod, *digest));
            let change = Change::new(&roles, "a/2", loaded.filter(|(_, digest)| !digest.is_empty()));
            let order = change.order().into_iter().cloned().collect::<Vec<_>>().join(" ");
            assert_eq!(order, expected, "{instances:?}");
            assert_eq!(change.awaits_trial(Some("a/1"), false), awaits_trial, "{instances:?}");
        }
    }
}
