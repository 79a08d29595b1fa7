//! Plans the replacement of outdated pods.

use super::{MemberAction, MemberPlan, MemberStep};

/// The pod of a member, or the place of a missing one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberPod<'a> {
    /// Name of the pod.
    pub name: &'a str,
    /// True if it serves, and is not being deleted.
    pub is_ready: bool,
    /// True if it has an older template, and is not being deleted.
    pub is_outdated: bool,
    /// True if its etcd does not start, or does not stay up.
    pub fails: bool,
}

/// Adds the rollout to the plan for the members. A pod that serves is replaced only while all others serve, and no member
/// changes. One that does not serve is replaced at once, because its template may be the cause, unless the current
/// template fails too.
pub fn with_rollout(members: MemberPlan, pods: &[MemberPod<'_>]) -> MemberPlan {
    let step = |pod: &MemberPod<'_>, action| MemberPlan {
        step: Some(MemberStep { pod: pod.name.to_owned(), action }),
        wait: None,
    };
    let may_renew = members.step.is_none() && !pods.iter().any(|pod| pod.fails && !pod.is_outdated);
    let mut outdated = pods.iter().filter(|pod| pod.is_outdated);
    if let Some(pod) = outdated.clone().find(|pod| !pod.is_ready).filter(|_| may_renew) {
        return step(pod, MemberAction::Renew);
    }
    let Some(next) = outdated.next_back().filter(|_| members == MemberPlan::default()) else {
        return members;
    };
    match pods.iter().find(|pod| !pod.is_ready && !pod.is_outdated) {
        None => step(next, MemberAction::Evict),
        Some(down) => MemberPlan {
            step: None,
            wait: Some(format!("member {} is restarted once {} is ready", next.name, down.name)),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A letter for each pod: `c` is current, `f` is current and fails, and `o` is outdated. Capitals are ready.
    fn pods(letters: &str) -> Vec<MemberPod<'static>> {
        let pod = |(letter, name): (char, &'static str)| MemberPod {
            name,
            is_ready: letter.is_uppercase(),
            is_outdated: letter.eq_ignore_ascii_case(&'o'),
            fails: letter == 'f',
        };
        letters.chars().zip(["0", "1", "2"]).map(pod).collect()
    }

    #[test]
    fn a_serving_pod_is_replaced_only_while_all_others_serve() {
        use MemberAction::{Evict, Renew};
        for (letters, step, wait) in [
            ("CCC", None, None),
            ("CcC", None, None),
            ("OOO", Some(("2", Evict)), None),
            ("OOC", Some(("1", Evict)), None),
            ("O", Some(("0", Evict)), None),
            ("OOc", None, Some("member 1 is restarted once 2 is ready")),
            ("cOO", None, Some("member 2 is restarted once 0 is ready")),
            ("ooc", Some(("0", Renew)), None),
            ("oof", None, Some("member 1 is restarted once 2 is ready")),
            ("oOO", Some(("0", Renew)), None),
        ] {
            let plan = with_rollout(MemberPlan::default(), &pods(letters));
            assert_eq!(
                plan.step,
                step.map(|(pod, action)| MemberStep { pod: pod.to_owned(), action }),
                "{letters}"
            );
            assert_eq!(plan.wait.as_deref(), wait, "{letters}");
        }
    }

    #[test]
    fn changes_of_members_come_before_the_rollout() {
        let waits = MemberPlan { step: None, wait: Some("a member".to_owned()) };
        let step = MemberStep { pod: "1".to_owned(), action: MemberAction::Restart };
        let acts = MemberPlan { step: Some(step), wait: None };
        assert_eq!(with_rollout(waits.clone(), &pods("OOO")), waits);
        assert_eq!(with_rollout(acts.clone(), &pods("oOO")), acts);
        // The change may wait for this pod.
        assert_eq!(with_rollout(waits, &pods("oOO")).step.unwrap().action, MemberAction::Renew);
    }
}
