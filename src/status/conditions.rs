//! Computes conditions in the form that `kubectl wait`, kstatus and GitOps tools expect.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use k8s_openapi::jiff::Timestamp;
use multigres_crds::v1alpha1::{self, CHANGES_WAITING, PROGRESSING, READY, STALLED, Truth};
use multigres_crds::window;
use multigres_planner::Reason;

use super::survey::Survey;

/// A condition without its transition time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConditionState {
    /// Type of the condition.
    pub type_: &'static str,
    /// Status of the condition.
    pub status: Truth,
    /// Reason, a stable name on which programs can rely.
    pub reason: Reason,
    /// Explanation for people.
    pub message: String,
}

impl ConditionState {
    /// Creates a condition.
    pub fn new(
        type_: &'static str,
        status: impl Into<Truth>,
        reason: Reason,
        message: impl Into<String>,
    ) -> Self {
        Self { type_, status: status.into(), reason, message: message.into() }
    }
}

/// A problem that prevents the operator from reaching the desired state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trouble {
    /// Reason, a stable name on which programs can rely.
    pub reason: Reason,
    /// Explanation for people.
    pub message: String,
    /// True if a person must act.
    pub lasting: bool,
}

impl Trouble {
    /// A problem that remains until a person acts.
    pub fn lasting(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into(), lasting: true }
    }

    /// A problem that may pass without help.
    pub fn passing(reason: Reason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into(), lasting: false }
    }
}

/// A requirement, in addition to ready pods, that an object needs to be ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Requirement {
    /// True if it is met.
    pub met: Truth,
    /// Reason if it is not met.
    pub reason: Reason,
    /// Explanation for people if it is not met.
    pub message: String,
}

/// Facts about a child that its workloads do not show.
#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    /// Problems that occurred.
    pub troubles: Vec<Trouble>,
    /// Requirements that must be met.
    pub requirements: Vec<Requirement>,
    /// Reason and message of the pending work on pods or volumes.
    pub awaits: Option<(Reason, String)>,
    /// True if the child is paused, so that the operator writes nothing.
    pub paused: bool,
}

/// The conditions of a child, from its workloads and other facts.
pub fn child_conditions(survey: &Survey, circumstances: &Circumstances) -> Vec<ConditionState> {
    let progress = progress(survey, circumstances);
    let lasting = circumstances.troubles.iter().find(|trouble| trouble.lasting);
    let stalled = match lasting {
        Some(trouble) => ConditionState::new(STALLED, true, trouble.reason, &trouble.message),
        None => ConditionState::new(STALLED, false, Reason::Reconciled, "Nothing blocks the reconciliation."),
    };
    let progressing = match &progress {
        Some((reason, message)) => ConditionState::new(PROGRESSING, true, *reason, message),
        None => ConditionState::new(PROGRESSING, false, Reason::Reconciled, "All objects match the spec."),
    };
    let reconciling = reconciling(&progressing, &stalled);
    let mut conditions = vec![readiness(survey, circumstances, progress), progressing, reconciling, stalled];
    conditions.extend(circumstances.paused.then(paused));
    conditions
}

/// The condition of an object that is paused.
pub fn paused() -> ConditionState {
    ConditionState::new(
        "Paused",
        true,
        Reason::Paused,
        "The operator writes nothing until the cluster is unpaused.",
    )
}

/// The condition of an object whose disruption waits for the window that begins at this time.
pub fn awaiting_window(what: &str, start: Timestamp) -> ConditionState {
    let message = format!(
        "A change waits for the window of {}: {what}. To start it now, use kubectl multigres proceed.",
        window::display(start)
    );
    ConditionState::new(CHANGES_WAITING, true, Reason::AwaitingWindow, message)
}

/// The condition `Reconciling`, which is true if the operator will finish without help. It must be false for a
/// stalled object: kstatus checks this condition first, and GitOps tools would wait although a person has to act.
pub fn reconciling(progressing: &ConditionState, stalled: &ConditionState) -> ConditionState {
    let (status, said) = match stalled.status {
        Truth::True => (Truth::False, stalled),
        _ => (progressing.status, progressing),
    };
    ConditionState { type_: "Reconciling", status, ..said.clone() }
}

fn progress(survey: &Survey, circumstances: &Circumstances) -> Option<(Reason, String)> {
    if let Some(trouble) = circumstances.troubles.iter().find(|trouble| !trouble.lasting) {
        return Some(match &circumstances.awaits {
            // A pod may wait for a node for long, and must not hide the pending work meanwhile.
            Some((reason, work)) if matches!(trouble.reason, Reason::PodCannotStart | Reason::NoAnswer) => {
                (*reason, format!("{work}. {}", trouble.message))
            }
            _ => (trouble.reason, trouble.message.clone()),
        });
    }
    if let Some(missing) = survey.missing.first() {
        return Some((Reason::Creating, format!("{missing} does not exist yet")));
    }
    if let Some(awaits) = &circumstances.awaits {
        return Some(awaits.clone());
    }
    if let Some(message) = survey.not_rolled_out() {
        return Some((Reason::RollingOut, message));
    }
    survey.not_ready().map(|message| (Reason::PodsNotReady, message))
}

fn readiness(
    survey: &Survey,
    circumstances: &Circumstances,
    progress: Option<(Reason, String)>,
) -> ConditionState {
    let not_ready =
        |status: Truth, reason, message: String| ConditionState::new(READY, status, reason, message);
    if let Some(trouble) = circumstances.troubles.first() {
        return not_ready(Truth::False, trouble.reason, trouble.message.clone());
    }
    if let Some(missing) = survey.missing.first() {
        return not_ready(Truth::False, Reason::Creating, format!("{missing} does not exist yet"));
    }
    // Report pods that are not ready before pending changes.
    if let Some(message) = survey.not_ready() {
        return not_ready(Truth::False, Reason::PodsNotReady, message);
    }
    if let Some((reason, message)) = progress {
        return not_ready(Truth::False, reason, message);
    }
    match circumstances.requirements.iter().find(|requirement| requirement.met != Truth::True) {
        Some(requirement) => not_ready(requirement.met, requirement.reason, requirement.message.clone()),
        None => ConditionState::new(READY, true, Reason::Ready, "Everything is ready."),
    }
}

/// Adds the transition times. A condition whose status has not changed keeps its own.
pub fn conditions(
    before: &[Condition],
    generation: Option<i64>,
    now: &Time,
    current: Vec<ConditionState>,
) -> Vec<Condition> {
    let condition = |state: ConditionState| {
        let status = state.status.as_str();
        let same = v1alpha1::condition(before, state.type_).filter(|condition| condition.status == status);
        Condition {
            type_: state.type_.to_owned(),
            status: status.to_owned(),
            reason: state.reason.as_str().to_owned(),
            message: state.message,
            observed_generation: generation,
            last_transition_time: same
                .map_or_else(|| now.clone(), |condition| condition.last_transition_time.clone()),
        }
    };
    current.into_iter().map(condition).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observe::{ObjectKey, Workload};

    fn survey(workload: Workload) -> Survey {
        let key = ObjectKey::new("StatefulSet", "n", "s");
        Survey { missing: Vec::new(), workloads: [(key, workload)].into() }
    }

    const COMPLETE: Workload = Workload { current: true, desired: 2, ready: 2, updated: 2, existing: 2 };

    /// Status and reason of Ready, Progressing and Stalled.
    fn main_conditions(survey: &Survey, circumstances: &Circumstances) -> [(Truth, &'static str); 3] {
        let conditions = child_conditions(survey, circumstances);
        ["Ready", "Progressing", "Stalled"].map(|type_| {
            let condition = conditions.iter().find(|condition| condition.type_ == type_).unwrap();
            (condition.status, condition.reason.as_str())
        })
    }

    #[test]
    fn conditions_follow_from_the_workloads() {
        let nothing = Circumstances::default();
        let quiet = (Truth::False, "Reconciled");
        let created = Workload { desired: 2, ..Workload::default() };
        let starting = ((Truth::False, "PodsNotReady"), (Truth::True, "PodsNotReady"));
        for (workload, ready, progressing) in [
            (COMPLETE, (Truth::True, "Ready"), quiet),
            (Workload { ready: 1, ..COMPLETE }, starting.0, starting.1),
            // The first start replaces no pods, so it is not a rollout.
            (created, starting.0, starting.1),
            (Workload { current: true, ..created }, starting.0, starting.1),
            (Workload { current: true, updated: 1, existing: 1, ..created }, starting.0, starting.1),
            (Workload { updated: 1, ..COMPLETE }, (Truth::False, "RollingOut"), (Truth::True, "RollingOut")),
            (
                Workload { current: false, ..COMPLETE },
                (Truth::False, "RollingOut"),
                (Truth::True, "RollingOut"),
            ),
            (Workload { existing: 3, ..COMPLETE }, (Truth::False, "RollingOut"), (Truth::True, "RollingOut")),
            (
                Workload { desired: 0, ready: 0, updated: 0, existing: 0, current: true },
                (Truth::True, "Ready"),
                quiet,
            ),
        ] {
            assert_eq!(
                main_conditions(&survey(workload), &nothing),
                [ready, progressing, quiet],
                "{workload:?}"
            );
        }
    }

    #[test]
    fn missing_objects_are_reported_as_creating() {
        let missing = Survey { missing: vec![ObjectKey::new("Service", "n", "s")], ..survey(COMPLETE) };
        let [ready, progressing, _] = main_conditions(&missing, &Circumstances::default());
        assert_eq!((ready, progressing), ((Truth::False, "Creating"), (Truth::True, "Creating")));
    }

    #[test]
    fn only_lasting_problems_stall_an_object() {
        for (lasting, stalled, progressing) in [
            (true, (Truth::True, "NameTaken"), (Truth::False, "Reconciled")),
            (false, (Truth::False, "Reconciled"), (Truth::True, "NameTaken")),
        ] {
            let trouble = Trouble { reason: Reason::NameTaken, message: String::new(), lasting };
            let circumstances = Circumstances { troubles: vec![trouble], ..Circumstances::default() };
            let expected = [(Truth::False, "NameTaken"), progressing, stalled];
            assert_eq!(main_conditions(&survey(COMPLETE), &circumstances), expected);
        }
    }

    #[test]
    fn stalled_objects_are_not_reconciling() {
        let missing = Survey { missing: vec![ObjectKey::new("Service", "n", "s")], ..survey(COMPLETE) };
        for (lasting, expected) in [(true, (Truth::False, "NameTaken")), (false, (Truth::True, "NameTaken"))]
        {
            let trouble = Trouble { reason: Reason::NameTaken, message: String::new(), lasting };
            let circumstances = Circumstances { troubles: vec![trouble], ..Circumstances::default() };
            let conditions = child_conditions(&missing, &circumstances);
            let condition = conditions.iter().find(|condition| condition.type_ == "Reconciling").unwrap();
            assert_eq!((condition.status, condition.reason.as_str()), expected);
        }
    }

    #[test]
    fn an_unknown_requirement_makes_readiness_unknown() {
        for met in [Truth::Unknown, Truth::False] {
            let requirement = Requirement { met, reason: Reason::TopologyUnknown, message: String::new() };
            let circumstances = Circumstances { requirements: vec![requirement], ..Circumstances::default() };
            assert_eq!(main_conditions(&survey(COMPLETE), &circumstances)[0], (met, "TopologyUnknown"));
        }
    }

    #[test]
    fn pending_work_is_reported() {
        let awaits = Some((Reason::AwaitingTopology, "x".to_owned()));
        let circumstances = Circumstances { awaits, ..Circumstances::default() };
        for workload in [COMPLETE, Workload { updated: 0, ..COMPLETE }] {
            assert_eq!(
                main_conditions(&survey(workload), &circumstances)[1],
                (Truth::True, "AwaitingTopology")
            );
        }
    }

    #[test]
    fn a_pod_that_waits_for_a_node_does_not_hide_pending_work() {
        let circumstances = Circumstances {
            troubles: vec![Trouble::passing(Reason::PodCannotStart, "No node fits.")],
            awaits: Some((Reason::AwaitingQuorum, "too few follow".to_owned())),
            ..Circumstances::default()
        };
        let conditions = child_conditions(&survey(COMPLETE), &circumstances);
        assert_eq!(
            [conditions[0].reason, conditions[1].reason],
            [Reason::PodCannotStart, Reason::AwaitingQuorum]
        );
        assert_eq!(conditions[1].message, "too few follow. No node fits.");
    }

    #[test]
    fn a_condition_keeps_its_transition_time_while_unchanged() {
        let at = |seconds| Time(k8s_openapi::jiff::Timestamp::from_second(seconds).unwrap());
        let state = |status: bool| vec![ConditionState::new("Ready", status, Reason::Ready, "m")];
        let first = conditions(&[], Some(1), &at(1), state(true));
        let same = conditions(&first, Some(2), &at(2), state(true));
        assert_eq!((&same[0].last_transition_time, same[0].observed_generation), (&at(1), Some(2)));
        let other = conditions(&same, Some(2), &at(3), state(false));
        assert_eq!(other[0].last_transition_time, at(3));
    }
}
