//! Remembers the claims of the voters, and how far they have replayed WAL. Only this tells a volume that was rolled back from one
//! that lags. The status keeps it for the next process.

use std::collections::BTreeMap;

use multigres_crds::v1alpha1::KnownData;

use super::ShardState;
use crate::succession::lsn;

/// More WAL than any volume has.
const ALL: u64 = i64::MAX.cast_unsigned();

/// The data of each voter, by the name of its pod.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Reached(BTreeMap<String, KnownData>);

impl Reached {
    pub(super) fn update(&mut self, shard: &ShardState) {
        let roles = &shard.roles;
        for (pod, recorded) in &shard.recorded_data {
            self.0.entry(pod.clone()).or_insert_with(|| recorded.clone());
        }
        if let Some(written) = roles.written {
            for (pod, member) in roles.members.iter().filter(|(_, member)| !member.is_reader) {
                let is_primary = roles.primary.as_ref() == Some(pod);
                // A pooler may outlive its claim for a moment.
                let claim = shard.claims.get(pod).filter(|_| shard.living(pod).is_some());
                let Some(claim) = claim.filter(|_| is_primary || member.streaming) else { continue };
                let known = self.0.entry(pod.clone()).or_default();
                if known.claim_uid != *claim || is_primary {
                    *known = KnownData { claim_uid: claim.clone(), replayed_bytes: None };
                }
                known.replayed_bytes =
                    known.replayed_bytes.max(lsn(&member.replayed).filter(|_| !is_primary));
            }
            // A rewind discards the WAL beyond that of a later primary, and gives the standby all that this one has written.
            for known in self.0.values_mut() {
                known.replayed_bytes = known.replayed_bytes.map(|bytes| bytes.min(written));
            }
        }
        let pods = shard.pod_names();
        self.0.retain(|pod, _| pods.contains(pod) && !roles.is_reader(pod));
    }

    /// The record for the status. Only the instances whose pods may start next have positions, because the others move all the time.
    pub(super) fn record(&self, shard: &ShardState) -> BTreeMap<String, KnownData> {
        let mut record = self.0.clone();
        for (_, known) in record.iter_mut().filter(|(pod, _)| is_serving(shard, pod)) {
            known.replayed_bytes = None;
        }
        record
    }

    /// The bytes of WAL that the data of these instances must have. Kubernetes restores a snapshot into a new claim, so data on
    /// one never has enough. If all claims are new, only the archive can tell.
    pub(super) fn of_absent(&self, shard: &ShardState) -> Vec<(String, u64)> {
        let has_its_claim =
            |(pod, known): (&String, &KnownData)| shard.claims.get(pod) == Some(&known.claim_uid);
        let has_witness = self.0.iter().any(has_its_claim);
        let needed = |(pod, known): (&String, &KnownData)| {
            let bytes =
                if has_witness && !has_its_claim((pod, known)) { ALL } else { known.replayed_bytes? };
            Some((pod.clone(), bytes))
        };
        self.0.iter().filter(|(pod, _)| !is_serving(shard, pod)).filter_map(needed).collect()
    }
}

fn is_serving(shard: &ShardState, pod: &str) -> bool {
    shard.living(pod).is_some_and(|pod| pod.serving)
}
