//! Makes each call of each guard in a table fail in turn, and each of its files unreadable.

use serde::Deserialize;

use super::{run, table};

/// Lists the possible faults in `$ROOT/faults`: each file of the container, and from now on each call of a stub. `$FAULT` is the
/// one that happens: the file cannot be read, or the call is killed.
pub const SPY: &str = r#"
    (cd "$ROOT" && find data etc -type f) >"$ROOT/faults"
    case $FAULT in data/* | etc/*) ln -sf "${FAULT##*/}" "$ROOT/loop" && mv "$ROOT/loop" "$ROOT/$FAULT" ;; esac
    mkdir "$ROOT/spied"
    for program in $(ls "$ROOT/stubs" | grep -v ^on_); do
        mv "$ROOT/stubs/$program" "$ROOT/spied"
        stub "$program" 'call="${0##*/} #$(grep -c "^${0##*/} #" "$ROOT/faults")"
            echo "$call" >>"$ROOT/faults"
            [ "$call" != "$FAULT" ] || exit 137
            exec "$ROOT/spied/${0##*/}" "$@"'
    done"#;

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
    fn run(&self, spy: &str, danger: &str, fault: &str) -> (bool, Vec<String>) {
        let Self { name, setup, call, has_acted, .. } = self;
        let script = format!(
            r#"{setup}
            {danger}
            {spy}
            {{ {call}; }} >&2
            if {has_acted}; then echo true; else echo false; fi
            cat "$ROOT/faults""#
        );
        let (output, errors) = run(&script, &[("FAULT", fault)]);
        assert!(!output.is_empty() && !errors.contains("not found"), "{name}, {fault}: {errors}");
        (output.starts_with("true"), output.lines().skip(1).map(str::to_owned).collect())
    }

    fn passed_faults(&self, spy: &str) -> Vec<String> {
        let name = &self.name;
        assert!(self.run(spy, "", "").0, "{name}: the agent never acts");
        let (acts, mut faults) = self.run(spy, &self.danger, "");
        assert!(!acts, "{name}: the agent always acts");
        faults.retain(|fault| self.run(spy, &self.danger, fault).0);
        faults.iter().map(|fault| format!("{name}: {fault}")).collect()
    }
}

/// Checks the guards in a file. `spy` is a script like [`SPY`].
pub fn check(file: &str, spy: &str) {
    let passed: Vec<String> =
        table::<Guard>(file).iter().flat_map(|guard| guard.passed_faults(spy)).collect();
    assert!(passed.is_empty(), "these fail open: {passed:#?}");
}
