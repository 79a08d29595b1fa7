//! Simulates a cohort whose coordinators compete, and whose messages are lost.

use proptest::prelude::*;
use proptest::sample::select;

use super::*;

/// An entry of the WAL: the term of its primary, and a number that no other entry has.
type Entry = (i64, usize);

#[derive(Clone, Debug, Default)]
struct Node {
    cell: u8,
    wal: Vec<Entry>,
    /// The term that it has promised, and the coordinator.
    promise: (i64, usize),
    /// The term in which it leads, which it may not know to be over.
    leads: Option<i64>,
}

/// The attempt of a coordinator. The first one is the operator, and the others are orchestrators.
#[derive(Clone, Debug, Default)]
struct Attempt {
    term: i64,
    rule: i64,
    recruited: Vec<Option<Position>>,
}

#[derive(Clone, Debug)]
enum Step {
    /// A node writes, if it leads, and these nodes get its WAL.
    Write(usize, Vec<bool>),
    /// A coordinator begins an attempt with the view of one node, which may be outdated.
    Begin(usize, usize),
    /// A coordinator recruits these nodes. The answers of those in the second list are lost.
    Recruit(usize, Vec<bool>, Vec<bool>),
    /// A coordinator promotes the successor, and wants this node.
    Promote(usize, usize),
}

#[derive(Debug, Default)]
struct Cohort {
    nodes: Vec<Node>,
    policy: DurabilityPolicy,
    attempts: [Attempt; 3],
    acknowledged: Vec<Entry>,
    written: usize,
}

fn position(wal: &[Entry]) -> Position {
    Position { rule: (wal.last().map_or(0, |entry| entry.0), 0), lsn: wal.len() as u64 }
}

impl Cohort {
    fn new(cells: &[u8], policy: DurabilityPolicy) -> Self {
        let node = |cell: &u8| Node { cell: *cell, wal: vec![(1, 0)], promise: (1, 0), leads: None };
        let mut cohort = Self { nodes: cells.iter().map(node).collect(), policy, ..Self::default() };
        cohort.nodes[0].leads = Some(1);
        cohort
    }

    fn write(&mut self, leader: usize, reached: &[bool]) {
        let Some(term) = self.nodes[leader].leads else { return };
        self.written += 1;
        self.nodes[leader].wal.push((term, self.written));
        let (wal, mut cells) = (self.nodes[leader].wal.clone(), vec![self.nodes[leader].cell]);
        for (index, node) in self.nodes.iter_mut().enumerate() {
            if index != leader
                && reached[index]
                && node.promise.0 <= term
                && position(&node.wal).rule.0 <= term
            {
                (node.wal, node.leads) = (wal.clone(), None);
                cells.push(node.cell);
            }
        }
        if self.policy.is_met_by(cells.len(), cells.iter().collect::<BTreeSet<_>>().len()) {
            let missing = self.acknowledged.iter().find(|entry| !wal.contains(entry));
            assert!(missing.is_none(), "commit {missing:?} is lost: {self:#?}");
            self.acknowledged = wal;
        }
    }

    fn take(&mut self, step: &Step) {
        let size = self.nodes.len();
        match step {
            Step::Write(node, reached) => self.write(node % size, reached),
            Step::Begin(coordinator, node) => {
                let node = &self.nodes[node % size];
                let rule = position(&node.wal).rule.0;
                let term = node.promise.0.max(rule).max(self.attempts[*coordinator].term) + 1;
                self.attempts[*coordinator] = Attempt { term, rule, recruited: vec![None; size] };
            }
            Step::Recruit(coordinator, asked, lost) => {
                let Attempt { term, recruited, .. } = &mut self.attempts[*coordinator];
                for (index, node) in self.nodes.iter_mut().enumerate().take(recruited.len()) {
                    let is_free = node.promise.0 < *term || node.promise == (*term, *coordinator);
                    if asked[index] && is_free && position(&node.wal).rule.0 < *term {
                        (node.promise, node.leads) = ((*term, *coordinator), None);
                        recruited[index] = (!lost[index]).then(|| position(&node.wal));
                    }
                }
            }
            Step::Promote(coordinator, wanted) => {
                let Attempt { term, rule, recruited } = self.attempts[*coordinator].clone();
                self.attempts[*coordinator].recruited.clear();
                let voters = voters(self.nodes.iter().map(|node| node.cell).zip(recruited));
                let Ok(voter) = successor(&voters, (rule, 0), self.policy, &(wanted % size).to_string())
                else {
                    return;
                };
                let node = &mut self.nodes[voter.pod.parse::<usize>().unwrap()];
                if node.promise == (term, *coordinator) && position(&node.wal).rule.0 < term {
                    node.leads = Some(term);
                }
            }
        }
    }
}

fn voters(members: impl IntoIterator<Item = (u8, Option<Position>)>) -> Vec<Voter> {
    let voter = |(pod, (cell, recruited)): (usize, (u8, _))| Voter {
        pod: pod.to_string(),
        cell: cell.to_string(),
        recruited,
    };
    members.into_iter().enumerate().map(voter).collect()
}

/// Steps in the order in which they have an effect, which two such series then mix.
fn round() -> impl Strategy<Value = Vec<Step>> {
    let some = |share: f64| proptest::collection::vec(proptest::bool::weighted(share), 5);
    let writes = || proptest::collection::vec(some(0.4), 5);
    (0..3_usize, 0..5_usize, 0..5_usize, some(0.7), some(0.1), writes()).prop_map(
        |(coordinator, view, wanted, asked, lost, writes)| {
            let attempt = [
                Step::Begin(coordinator, view),
                Step::Recruit(coordinator, asked, lost),
                Step::Promote(coordinator, wanted),
            ];
            let writes = writes.into_iter().enumerate().map(|(node, reached)| Step::Write(node, reached));
            attempt.into_iter().chain(writes).collect()
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3000, ..ProptestConfig::default() })]

    #[test]
    fn no_handover_loses_a_commit(
        cells in proptest::collection::vec(0..3_u8, 2..=5),
        policy in select(&[DurabilityPolicy::AtLeast2, DurabilityPolicy::MultiCellAtLeast2]),
        rounds in proptest::collection::vec(round(), 1..8),
        delays in proptest::collection::vec(select(&[0, 0, 0, 1, 9_usize]), 64),
    ) {
        let mut steps: Vec<_> = rounds.concat().into_iter().enumerate().collect();
        steps.sort_by_key(|(index, _)| index + delays[*index]);
        let mut cohort = Cohort::new(&cells, policy);
        for (_, step) in &steps {
            cohort.take(step);
        }
    }

    #[test]
    fn an_election_waits_exactly_if_the_last_copy_of_a_commit_can_be_absent(
        members in proptest::collection::vec((0..3_u8, select(&["votes", "absent", "emptied"][..])), 2..=5),
        policy in select(&[DurabilityPolicy::AtLeast2, DurabilityPolicy::MultiCellAtLeast2]),
    ) {
        let cohort = voters(members.iter().map(|&(cell, state)| (cell, (state == "votes").then(Position::default))));
        let all = || cohort.iter().zip(members.iter().map(|member| member.1));
        let emptied: Vec<_> = all().filter(|one| one.1 == "emptied").map(|one| one.0.pod.as_str()).collect();
        let can_commit = |a: &Voter, b: &Voter| a != b && policy.is_met_by(2, 1 + usize::from(a.cell != b.cell));
        let can_lose = all().any(|a| all().any(|b| a.1 == "absent" && b.1 != "votes" && can_commit(a.0, b.0)));
        prop_assert_eq!(needs_absent_voter(&cohort, policy, &emptied), can_lose);
    }
}

#[test]
fn the_wanted_voter_leads_unless_another_one_is_ahead() {
    use DurabilityPolicy::{AtLeast2, MultiCellAtLeast2};
    let at = |subterm, lsn| Some(Position { rule: (3, subterm), lsn });
    for (positions, policy, expected) in [
        ([at(1, 9), at(1, 9), at(1, 9)], AtLeast2, Ok("1")),
        ([None, at(1, 9), at(1, 9)], AtLeast2, Ok("1")),
        ([at(1, 8), at(1, 8), at(1, 9)], AtLeast2, Ok("2")),
        ([at(1, 8), at(0, 9), at(1, 7)], AtLeast2, Ok("0")),
        ([at(1, 9), None, at(1, 9)], AtLeast2, Ok("0")),
        ([None, at(1, 9), None], AtLeast2, Err(Refusal::TooFew)),
        ([at(1, 9), at(1, 9), None], MultiCellAtLeast2, Err(Refusal::TooFew)),
        ([at(2, 9), at(1, 9), at(1, 9)], AtLeast2, Err(Refusal::OtherRule)),
        ([None, at(0, 9), at(0, 9)], AtLeast2, Err(Refusal::OtherRule)),
    ] {
        let cohort = voters([0, 0, 1].into_iter().zip(positions));
        let found = successor(&cohort, (3, 1), policy, "1").map(|voter| voter.pod.as_str());
        assert_eq!(found, expected, "{positions:?}");
    }
}

#[test]
fn positions_are_read_as_numbers() {
    assert_eq!(lsn("1/A0000028"), Some(0x1_A000_0028));
    assert!(lsn("0/FF") < lsn("0/100"));
    assert_eq!(["", "1", "1/", "x/1", "1/100000000"].map(lsn), [None; 5]);
}

#[test]
fn a_winner_is_confirmed_only_by_a_quorum_that_is_not_ahead_of_it() {
    let at = |term, lsn| Some(Position { rule: (term, 0), lsn });
    for (positions, expected) in [
        ([at(3, 5), at(3, 5), at(3, 4)], Ok(())),
        ([at(3, 5), at(3, 9), at(3, 5)], Ok(())),
        ([at(3, 5), at(3, 9), at(3, 9)], Err(Refusal::TooFew)),
        ([at(3, 5), at(3, 9), None], Err(Refusal::TooFew)),
        ([None, at(3, 5), at(3, 5)], Err(Refusal::TooFew)),
        ([at(3, 5), at(4, 1), at(3, 5)], Err(Refusal::OtherRule)),
        ([at(2, 5), at(3, 1), at(3, 1)], Err(Refusal::OtherRule)),
    ] {
        let voter = |(pod, recruited)| Voter { pod: String::from(pod), cell: String::new(), recruited };
        let cohort: Vec<Voter> = "abc".chars().zip(positions).map(voter).collect();
        assert_eq!(confirm(&cohort, (3, 0), DurabilityPolicy::AtLeast2, "a"), expected, "{positions:?}");
    }
}
