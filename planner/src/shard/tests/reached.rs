//! Tests the positions by which a starting standby notices that its volume was rolled back.

use super::*;

fn with_claims() -> Passes {
    Passes::new(shard(), |shard| {
        shard.roles.written = Some(90);
        shard.claims = shard.pod_names().into_iter().map(|pod| (pod, "first".to_owned())).collect();
    })
}

/// A pass in which `a-0` has replayed a number of bytes. Returns the positions for the pods.
fn pass(passes: &mut Passes, replayed: u64) -> Vec<(String, u64)> {
    passes.shard.member("a-0").replayed = format!("0/{replayed:X}");
    told(passes)
}

fn told(passes: &mut Passes) -> Vec<(String, u64)> {
    passes.at(0);
    passes.memory.reached(&passes.shard)
}

fn restart(passes: &mut Passes) {
    passes.shard.recorded_data = std::mem::take(&mut passes.memory).known_data(&passes.shard);
}

fn of_standby(bytes: u64) -> [(String, u64); 1] {
    [("a-0".to_owned(), bytes)]
}

#[test]
fn a_standby_that_does_not_serve_is_told_its_highest_position() {
    let mut passes = with_claims();
    assert_eq!(pass(&mut passes, 50), []);
    assert_eq!(passes.memory.known_data(&passes.shard)["a-0"].replayed_bytes, None, "the status stays");
    passes.shard.named("a-0").serving = false;
    assert_eq!(pass(&mut passes, 20), of_standby(50), "it catches up");
    assert_eq!(pass(&mut passes, 99), of_standby(90), "it has diverged");

    passes.shard.roles.written = Some(200);
    passes.shard.stop("a-0");
    assert_eq!(pass(&mut passes, 150), of_standby(90), "it does not follow");
    passes.shard.roles.written = None;
    passes.shard.forget("a-0");
    restart(&mut passes);
    assert_eq!(told(&mut passes), of_standby(90), "a new operator finds neither a primary nor a pod");
    passes.shard.roles.written = Some(70);
    assert_eq!(told(&mut passes), of_standby(70), "a rewind to the next primary may follow");
    passes.shard.roles.written = Some(300);
    assert_eq!(told(&mut passes), of_standby(70));
}

#[test]
fn data_on_a_new_claim_counts_as_rolled_back_unless_all_claims_are_new() {
    let mut passes = with_claims();
    pass(&mut passes, 50);
    restart(&mut passes);
    passes.shard.named("a-0").serving = false;
    passes.shard.member("a-0").streaming = false;
    let all = of_standby(i64::MAX.cast_unsigned());
    passes.shard.claims.remove("a-0");
    assert_eq!(told(&mut passes), all, "the next pod may start before the next pass");
    passes.shard.claims.insert("a-0".to_owned(), "second".to_owned());
    assert_eq!(told(&mut passes), all);

    let claims = std::mem::take(&mut passes.shard.claims);
    assert_eq!(told(&mut passes), []);
    passes.shard.claims = claims;
    passes.shard.member("a-0").streaming = true;
    assert_eq!(pass(&mut passes, 10), of_standby(10), "it follows again");
}
