//! Decides which data version of a database serves.
//!
//! The wanted version is built while another one serves. Once it is proved, that one stops, and then the wanted one gets the
//! clients. After a logical copy, it gets them at once, because the cutover has made the other one read-only. Each decision
//! follows from the stored shards alone, so any interruption is harmless.

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::Standing;

/// The stage that all shards of a new version have reached.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Progress {
    /// It lacks its data or its first backup.
    #[default]
    Building,
    /// It has both, but an instance is missing.
    Usable,
    /// It is ready.
    Proved,
    /// It has every commit of its source, which takes no more.
    CutOver,
}

/// A version that exists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Version {
    /// Its `dataVersion`.
    pub number: i32,
    /// None if one of its shards serves.
    pub standing: Option<Standing>,
    /// Its progress.
    pub progress: Progress,
    /// True if none of its instances runs.
    pub is_stopped: bool,
}

/// The version that the spec asks for, and the limits on the exchange.
#[derive(Clone, Copy, Debug)]
pub struct Request {
    /// The version that is to serve.
    pub number: i32,
    /// Number of former versions that stay.
    pub keeps: usize,
    /// False while no exchange may begin.
    pub may_begin: bool,
}

/// The standing of each version that is to exist. Of the former `versions`, the last replaced comes first.
pub fn decide(versions: &[Version], request: Request) -> BTreeMap<i32, Option<Standing>> {
    let wanted = versions.iter().find(|it| it.number == request.number);
    // A version that is built for no request has never served.
    let others =
        || versions.iter().filter(|it| it.number != request.number && it.standing != Some(Standing::Next));
    let (is_served, are_stopped) =
        (others().any(|it| it.standing.is_none()), others().all(|it| it.is_stopped));
    let progress = wanted.map_or_default(|it| it.progress);
    let (own, replaces) = match wanted.map(|it| it.standing) {
        _ if others().next().is_none() => (Some(None), true),
        Some(None) => (Some(None), true),
        Some(Some(Standing::Former)) if is_served => (Some(Some(Standing::Former)), request.may_begin),
        Some(Some(Standing::Former)) => (Some((!are_stopped).then_some(Standing::Former)), true),
        Some(_)
            if progress == Progress::CutOver
                || (!is_served && are_stopped && progress >= Progress::Usable) =>
        {
            (Some(None), true)
        }
        Some(_) => (Some(Some(Standing::Next)), progress == Progress::Proved),
        None => (request.may_begin.then_some(Some(Standing::Next)), false),
    };
    let has_ended =
        wanted.is_some_and(|it| it.standing.is_none() && it.progress >= Progress::Proved) && are_stopped;
    let kept = others().take(if has_ended { request.keeps } else { usize::MAX });
    // If the exchange cannot end any more, the version that has served last does so again.
    let is_given_up =
        !is_served && !replaces && progress == Progress::Building && others().skip(1).all(|it| it.is_stopped);
    let returns = others().next().filter(|_| is_given_up).map(|it| it.number);
    let standing = |it: &Version| {
        if replaces { Some(Standing::Former) } else { it.standing.filter(|_| returns != Some(it.number)) }
    };
    kept.map(|it| (it.number, standing(it))).chain(own.map(|own| (request.number, own))).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// `1` serves, `2n` is next, and `3f` is former. Then `u`, `p` and `c` tell the progress, and `s` that it is stopped.
    fn parse(text: &str) -> Version {
        let among = |letters: &str| letters.chars().position(|letter| text.contains(letter));
        Version {
            number: text[..1].parse().unwrap(),
            standing: among("nf").map(|at| [Standing::Next, Standing::Former][at]),
            progress: among("upc")
                .map_or_default(|at| [Progress::Usable, Progress::Proved, Progress::CutOver][at]),
            is_stopped: text.contains('s'),
        }
    }

    #[test]
    fn the_old_data_serves_until_the_new_is_proved_and_is_kept_afterwards() {
        for (before, number, may_begin, after) in [
            ("", 3, true, "3"),
            ("1p", 2, false, "1"),
            ("1p", 2, true, "1 2n"),
            ("1p 2nu", 2, true, "1 2n"),
            ("1 2np", 2, false, "1f 2n"),
            ("1f 2np", 2, true, "1f 2n"),
            ("1fs 2nu", 2, true, "1f 2"),
            ("1p 2nc", 2, true, "1f 2"),
            // Withdrawn, or followed by another attempt.
            ("1p 2np", 1, true, "1"),
            ("1f 2np", 1, true, "1"),
            ("1p 2np", 3, true, "1 3n"),
            ("1fs 2np", 3, true, "1 3n"),
            // Taken back.
            ("2p 1fs", 1, false, "1f 2"),
            ("2p 1fs", 1, true, "1f 2f"),
            ("2f 1fs", 1, true, "1f 2f"),
            ("2fs 1fs", 1, true, "1 2f"),
            // The oldest one goes last.
            ("4p 1f 3fs", 4, true, "1f 3f 4"),
            ("4u 1fs 3fs", 4, true, "1f 3f 4"),
            ("4p 1fs 3fs", 4, true, "1f 4"),
        ] {
            let versions: Vec<_> = before.split_whitespace().map(parse).collect();
            let expected = after.split(' ').map(parse).map(|it| (it.number, it.standing)).collect();
            assert_eq!(
                decide(&versions, Request { number, keeps: 1, may_begin }),
                expected,
                "{before} to {number}"
            );
        }
    }

    proptest! {
        /// A person asks for any version at any time. Versions advance and stop at their own pace, and writes get lost.
        #[test]
        fn two_versions_never_take_writes(steps in prop::collection::vec((0..8_u8, 1..5_i32, any::<u8>()), 1..200)) {
            let mut world = BTreeMap::from([(1, parse("1p"))]);
            let (mut number, mut fenced) = (1, Vec::new());
            for (step, which, lost) in steps {
                let (mut all, version) = (Vec::from_iter(world.values().copied()), world.get_mut(&which));
                all.sort_by_key(|it| it.is_stopped);
                match (step, version) {
                    (0, _) => number = which,
                    (1, Some(it)) if it.standing == Some(Standing::Former) => it.is_stopped = true,
                    (2, Some(it)) if it.standing != Some(Standing::Former) => it.progress = Progress::Proved,
                    (3, Some(it)) if it.standing == Some(Standing::Next) && all.iter().any(|it| it.standing.is_none()) => {
                        it.progress = Progress::CutOver;
                        fenced.extend(all.iter().filter(|it| it.standing != Some(Standing::Next)).map(|it| it.number));
                    }
                    _ => {
                        let next = decide(&all, Request { number, keeps: 1, may_begin: true });
                        prop_assert!(all.iter().all(|it| it.standing.is_some() || next.contains_key(&it.number)));
                        world.retain(|number, _| next.contains_key(number));
                        for (number, standing) in next.into_iter().filter(|(number, _)| lost >> number & 1 == 0) {
                            let it = world.entry(number).or_insert(Version { number, ..Version::default() });
                            it.is_stopped &= standing == Some(Standing::Former);
                            it.standing = standing;
                        }
                    }
                }
                let runs = |it: &&Version| it.standing != Some(Standing::Next) && !it.is_stopped;
                if world.values().all(|it| it.standing != Some(Standing::Next)) && world.values().filter(runs).count() == 1 {
                    fenced.clear();
                }
                prop_assert!(world.values().filter(runs).filter(|it| !fenced.contains(&it.number)).count() <= 1, "{world:?}");
            }
        }
    }
}
