//! The events of a seeded series.

use std::fmt;

use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

/// Number of events after which no original worker is left.
pub const ROUND: usize = 12;

/// What happens to the workers. A number is the distance of a worker from that of the primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    Drain(usize),
    AllDrained,
    /// The worker returns soon.
    Death(usize),
    /// A spare joins, and the oldest worker is drained and deleted.
    Replacement,
    /// A worker dies for good: the first time that of the backups, and later the oldest.
    Loss(Proof, Spare),
}

/// How Kubernetes learns that a node is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    Deleted,
    OutOfService,
}

/// When a spare worker joins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Spare {
    Before,
    /// Once Kubernetes has removed the pods of the lost one.
    After,
}

pub fn series(seed: u64, length: usize) -> Vec<Event> {
    let mut random = StdRng::seed_from_u64(seed);
    std::iter::repeat_with(|| round(&mut random)).flatten().take(length).collect()
}

fn round(random: &mut StdRng) -> Vec<Event> {
    let mut spares = [Spare::Before, Spare::After];
    spares.shuffle(random);
    let mut round = vec![
        Event::AllDrained,
        Event::Replacement,
        Event::Loss(Proof::Deleted, spares[0]),
        Event::Loss(Proof::OutOfService, spares[1]),
    ];
    while round.len() < ROUND {
        let [drained, dead] = [(); 2].map(|()| [0, 0, 1, 2][random.random_range(0..4)]);
        round.extend([Event::Drain(drained), Event::Death(dead)]);
    }
    // A loss comes first, while the backups are still on an original worker. So three replacements remove all three.
    let is_loss = |event: &Event| matches!(event, Event::Loss(..));
    loop {
        round.shuffle(random);
        if round.iter().take_while(|event| **event != Event::Replacement).any(is_loss) {
            return round;
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Drain(_) => f.write_str("a drain"),
            Self::AllDrained => f.write_str("drains of all nodes"),
            Self::Death(_) => f.write_str("a death and a return"),
            Self::Replacement => f.write_str("a planned replacement"),
            Self::Loss(proof, spare) => {
                let proof = if *proof == Proof::Deleted { "deleted" } else { "out of service" };
                let spare = if *spare == Spare::Before { "before" } else { "afterwards" };
                write!(f, "a loss ({proof}, a spare {spare})")
            }
        }
    }
}
