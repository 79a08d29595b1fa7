use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use super::*;

/// A prefix with these paths. Its clock begins at second 1000.
#[derive(Default)]
struct Fake {
    paths: RefCell<BTreeSet<String>>,
    /// A path that appears while an entry is written, and one that appears in the first pause.
    meanwhile: [&'static str; 2],
    archived: Option<i64>,
    /// The number of the call that fails, and of those so far.
    failing: Option<usize>,
    calls: Cell<usize>,
    waited: Cell<Duration>,
}

impl Fake {
    fn with(paths: &str) -> Self {
        Self { paths: RefCell::new(paths.split_whitespace().map(str::to_owned).collect()), ..Self::default() }
    }

    fn call(&self) -> Result<()> {
        ensure!(Some(self.calls.replace(self.calls.get() + 1)) != self.failing, "failed");
        Ok(())
    }

    fn add(&self, path: &str) {
        self.paths.borrow_mut().extend((!path.is_empty()).then(|| path.to_owned()));
    }

    fn names(&self, directory: &str) -> Vec<String> {
        let name = |path: &String| {
            Some(path.strip_prefix(directory)?.strip_prefix('/')?.split('/').next()?.to_owned())
        };
        self.paths.borrow().iter().filter_map(name).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

impl Prefix for Fake {
    fn place(&self) -> &'static str {
        "p"
    }

    fn has_backups(&self) -> Result<bool> {
        self.call().map(|()| self.paths.borrow().contains("backup"))
    }

    fn used(&self, directory: &str) -> Result<Vec<String>> {
        self.call().map(|()| self.names(directory))
    }

    fn enter(&self, mark: &str, kind: &str) -> Result<String> {
        self.call()?;
        self.add(self.meanwhile[0]);
        self.add(&format!("owner/{mark}/{kind}new"));
        Ok(format!("{kind}new"))
    }

    fn remove(&self, path: &str) -> Result<()> {
        self.call()?;
        self.paths.borrow_mut().retain(|found| found != path && !found.starts_with(&format!("{path}/")));
        Ok(())
    }

    fn time_of(&self, _: &str) -> Result<i64> {
        self.call().map(|()| 1000)
    }

    fn last_archived(&self) -> Result<Option<i64>> {
        self.call().map(|()| self.archived)
    }

    fn wait(&self, time: Duration) -> Duration {
        self.add(if time.is_zero() { "" } else { self.meanwhile[1] });
        self.waited.set(self.waited.get() + time);
        self.waited.get()
    }
}

fn claim(owner: &str, former: Option<&str>, is_new: bool, awaits_data: bool) -> Claim {
    Claim { owner: owner.to_owned(), former: former.map(str::to_owned), is_new, awaits_data }
}

fn outcome(result: &Result<Option<String>>) -> &'static str {
    match result {
        Ok(_) => "ok",
        Err(error) if error.is::<Foreign>() => "foreign",
        Err(_) => "fails",
    }
}

#[test]
fn a_prefix_is_marked_unless_it_is_that_of_another_database() {
    let (own, other) = ("ns_c_1", Some("ns_c_2"));
    let (new, primary) = (claim(own, None, true, true), claim(own, None, false, false));
    let (taker, named) = (claim(own, other, false, false), claim(own, other, true, true));
    let (recovered, unsure) = (claim(own, other, false, true), claim("ns_c_", None, false, false));
    let asks = "backup owner/ns_c_2/from-ns_c_1-pending-x";
    for (what, claim, before, during, expected, after) in [
        ("empty", &new, "", "", "ok", "ns_c_1"),
        ("created again", &new, "owner/ns_c_1/x", "", "ok", "ns_c_1"),
        ("unmarked backups of another", &new, "backup", "", "ok", ""),
        ("own unmarked backups", &primary, "backup", "", "ok", "ns_c_1"),
        ("nothing to write", &primary, "owner/ns_c_1/x", "owner/written_c_1/x", "ok", "ns_c_1"),
        ("another namespace", &new, "owner/other_c_1/x", "", "foreign", "other_c_1"),
        ("another Kubernetes", &primary, "backup owner/ns_c_2/x", "", "foreign", "ns_c_2"),
        ("half handed over", &primary, "owner/ns_c_1/x owner/ns_c_2/x", "", "foreign", "ns_c_1 ns_c_2"),
        ("an incomplete mark", &primary, "owner/ns_c_/x", "", "ok", "ns_c_ ns_c_1"),
        ("an unknown Kubernetes", &unsure, "owner/ns_c_1/x", "", "ok", "ns_c_1"),
        ("another is faster", &new, "", "owner/other_c_1/x", "foreign", "other_c_1"),
        ("a takeover", &taker, "backup owner/ns_c_2/x", "", "ok", "ns_c_1"),
        ("a takeover from a third", &taker, "backup owner/ns_c_3/x", "", "foreign", "ns_c_3"),
        ("it was taken back", &taker, "backup owner/ns_c_2/from-ns_c_1-x", "", "foreign", "ns_c_2"),
        ("a return", &taker, asks, "", "ok", "ns_c_1"),
        ("a late return", &taker, asks, "owner/ns_c_2/from-ns_c_1-y", "foreign", "ns_c_2"),
        ("a named owner without a mark", &named, "", "", "fails", ""),
        ("a new database beside a named owner", &named, "owner/ns_c_2/x", "", "foreign", "ns_c_2"),
        (
            "a recovery after a return",
            &recovered,
            "backup owner/ns_c_1/from-ns_c_2-pending-x owner/ns_c_2/y",
            "",
            "foreign",
            "ns_c_1 ns_c_2",
        ),
        // The entry of an instance that has won stays.
        ("it is late", &new, "owner/ns_c_1/x", "owner/o_c_1/x", "foreign", "ns_c_1 o_c_1"),
    ] {
        let run = |failing| {
            let prefix = Fake { meanwhile: [during, ""], failing, ..Fake::with(before) };
            (
                outcome(&mark(&prefix, claim, Purpose::Write)),
                prefix.names("owner").join(" "),
                prefix.calls.get(),
            )
        };
        let (ended, marks, calls) = run(None);
        assert_eq!((ended, &*marks), (expected, after), "{what}");
        assert!((0..calls).all(|call| run(Some(call)).0 != "ok"), "{what}: a failed call passes");
    }
}

#[test]
fn the_new_owner_waits_until_the_former_one_has_closed_or_is_silent() {
    let claim = claim("new_c_1", Some("old_c_1"), false, true);
    let (closing, closed) = ("owner/new_c_1/closing-old_c_1-a", "owner/new_c_1/closed-old_c_1-a");
    for (what, backups, archived, answer, expected, seconds, marks) in [
        ("it closes", "backup", 999, closed, "", 3, "new_c_1"),
        ("it has stopped long ago", "backup", 600, "", "has not answered", 60, "new_c_1"),
        ("it has just stopped", "backup", 999, "", "has not answered", 459, "new_c_1"),
        ("it stops while it closes", "backup", 999, closing, "has not answered", 459, "new_c_1"),
        ("it archives without an answer", "backup", 1061, "", "still archives", 0, "new_c_1 old_c_1"),
        ("it has no backups", "", 999, "", "has the mark old_c_1, but no backups", 0, "old_c_1"),
    ] {
        let fake = |failing| Fake {
            meanwhile: ["", answer],
            archived: Some(archived),
            failing,
            ..Fake::with(&format!("{backups} owner/old_c_1/a"))
        };
        let said = |prefix: &Fake| {
            mark(prefix, &claim, Purpose::Take)
                .map_or_else(|error| error.to_string(), Option::unwrap_or_default)
        };
        let prefix = fake(None);
        let first = said(&prefix);
        assert!(first.contains(expected) && first.is_empty() == expected.is_empty(), "{what}: {first}");
        assert_eq!(
            (prefix.waited.get().as_secs(), &*prefix.names("owner").join(" ")),
            (seconds, marks),
            "{what}"
        );
        assert!((0..prefix.calls.get()).all(|call| said(&fake(Some(call))) == "failed"), "{what}");
        assert_eq!(said(&prefix), first, "{what}: each later attempt says the same");
        if marks == "new_c_1" {
            assert_eq!(prefix.takeover("new_c_1", "old_c_1").unwrap(), Some(Takeover::Pending), "{what}");
            mark(&prefix, &claim, Purpose::Write).unwrap();
            assert_eq!(prefix.takeover("new_c_1", "old_c_1").unwrap(), Some(Takeover::Done), "{what}");
        }
    }
}

/// Both have found the prefix empty before either writes, so each sees the entry of the other.
#[test]
fn two_new_clusters_never_both_get_a_prefix() {
    for (own, other) in [("a_c_1", "owner/b_c_1/x"), ("b_c_1", "owner/a_c_1/x")] {
        let prefix = Fake { meanwhile: [other, ""], ..Fake::default() };
        assert_eq!(outcome(&mark(&prefix, &claim(own, None, true, true), Purpose::Write)), "foreign");
        assert_eq!(Vec::from_iter(prefix.paths.take()), [other]);
    }
}
