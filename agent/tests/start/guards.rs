//! Makes each call of each guard in `guards.yaml` fail in turn, and each of its files unreadable.

use serde::Deserialize;

use crate::common::{run, table};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Guard {
    name: String,
    /// Prepares the container, so that the agent acts.
    setup: String,
    /// Makes the action dangerous.
    danger: String,
    call: String,
    /// True after the action.
    has_acted: String,
}

impl Guard {
    /// Tells if the agent acts in spite of a fault, and lists the possible ones.
    fn run(&self, danger: &str, fault: &str) -> (bool, Vec<String>) {
        let Self { name, setup, call, has_acted, .. } = self;
        let script = format!(
            r#"{setup}
            {danger}
            spy; {{ {call}; }} >&2
            if {has_acted}; then echo true; else echo false; fi
            cat "$ROOT/faults""#
        );
        let (output, errors) = run(&script, &[("FAULT", fault)]);
        assert!(!output.is_empty() && !errors.contains("not found"), "{name}, {fault}: {errors}");
        (output.starts_with("true"), output.lines().skip(1).map(str::to_owned).collect())
    }

    fn passed_faults(&self) -> Vec<String> {
        let name = &self.name;
        assert!(self.run("", "").0, "{name}: the agent never acts");
        let (acts, mut faults) = self.run(&self.danger, "");
        assert!(!acts, "{name}: the agent always acts");
        faults.retain(|fault| self.run(&self.danger, fault).0);
        faults.iter().map(|fault| format!("{name}: {fault}")).collect()
    }
}

#[test]
fn each_guard_refuses_whichever_of_its_calls_fails() {
    let passed: Vec<String> = table("start/guards.yaml").iter().flat_map(Guard::passed_faults).collect();
    assert!(passed.is_empty(), "these fail open: {passed:#?}");
}
