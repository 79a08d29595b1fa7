//! Makes each call of each guard in `guards.yaml` fail in turn.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::{run, table};

/// The only programs on the path of a guard.
const PROGRAMS: &str = "cat chmod cmp cp cut date flock grep initdb ls mkdir mktemp mv od paste pg_controldata pg_ctl pg_isready \
    pg_rewind pg_waldump pgbackrest postgres psql rm sed sh sha1sum sleep sort stat sync tail tee timeout touch truncate uname uniq xargs";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Guard {
    name: String,
    /// Prepares the script, so that it acts.
    setup: String,
    /// Makes the action dangerous.
    danger: String,
    call: String,
    /// True after the action.
    has_acted: String,
    /// The programs after whose failure the action passes, each with the reason why it may.
    #[serde(default)]
    excused: BTreeMap<String, String>,
}

impl Guard {
    /// Tells if the script acts when a call fails, and lists its calls.
    fn run(&self, danger: &str, failing: &str) -> (bool, Vec<String>) {
        let Self { name, setup, call, has_acted, .. } = self;
        let script = format!(
            r#"mkdir "$ROOT/spies"; : >"$ROOT/calls"
            for program in {PROGRAMS}; do ln -s "$HERE/spy.sh" "$ROOT/spies/$program"; done
            {setup}
            {danger}
            REAL_PATH=$PATH PATH=$ROOT/spies /bin/sh "$ROOT"/etc/{call} >&2
            if {has_acted}; then echo true; else echo false; fi
            cat "$ROOT/calls""#
        );
        let (output, errors) = run(&script, &[("FAILING", failing)]);
        assert!(!output.is_empty() && !errors.contains("not found"), "{name}, {failing}: {errors}");
        (output.starts_with("true"), output.lines().skip(1).map(str::to_owned).collect())
    }

    fn faults(&self) -> Vec<String> {
        let name = &self.name;
        assert!(self.run("", "").0, "{name}: the script never acts");
        let (acts, mut calls) = self.run(&self.danger, "");
        assert!(!acts, "{name}: the script always acts");
        let is_excused = |call: &str| self.excused.contains_key(call.split(' ').next().unwrap());
        calls.retain(|call| self.run(&self.danger, call).0 != is_excused(call));
        calls.iter().map(|call| format!("{name}: {call}")).collect()
    }
}

#[test]
fn each_guard_refuses_whichever_of_its_calls_fails() {
    let faults: Vec<String> = table("guards.yaml").iter().flat_map(Guard::faults).collect();
    assert!(faults.is_empty(), "these fail open, or need no excuse: {faults:#?}");
}
