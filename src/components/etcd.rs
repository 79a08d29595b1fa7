//! Talks to etcd. This file is the client, with the few operations that the records of Multigres need.

pub mod desired;
mod initialization;
mod lookup;
pub mod merge;
mod readers;
mod reconnect;
pub mod records;
pub mod root;
pub mod servers;

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use multigres_crds::address;
use prost::Message;

use super::proto::etcd::compare::{CompareResult, CompareTarget, TargetUnion};
use super::proto::etcd::request_op::Request;
use super::proto::etcd::{
    Compare, DeleteRangeRequest, DeleteRangeResponse, KeyValue, Member, MemberAddRequest, MemberAddResponse,
    MemberListRequest, MemberListResponse, MemberPromoteRequest, MemberPromoteResponse, MemberRemoveRequest,
    MemberRemoveResponse, MemberUpdateRequest, MemberUpdateResponse, PutRequest, RangeRequest, RangeResponse,
    RequestOp, StatusRequest, StatusResponse, TxnRequest, TxnResponse,
};
use super::rpc::GrpcPeer;
use super::{ClientCredentials, Error, EtcdMember};
use crate::times::{BOUND, CONNECT_ATTEMPT};

/// Most attempts to connect to an endpoint in one call.
const CONNECT_ATTEMPTS: u32 = 8;

/// Members and alarms of an etcd.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EtcdState {
    /// Its members.
    pub members: Vec<EtcdMember>,
    /// True if the database has reached its quota. etcd then refuses every write until the alarm is disarmed.
    pub out_of_space: bool,
}

impl From<Member> for EtcdMember {
    fn from(member: Member) -> Self {
        Self {
            id: member.id,
            peer_urls: member.peer_urls,
            // A member publishes its client URLs when it first starts.
            started: !member.client_urls.is_empty(),
            learner: member.is_learner,
        }
    }
}

/// An etcd with one or more endpoints, for one operation. It connects with the first call.
#[derive(Debug)]
pub struct Etcd {
    endpoints: Vec<GrpcPeer>,
    /// Index of the endpoint that has answered.
    answering: OnceLock<usize>,
}

impl Etcd {
    /// The etcd at `host:port[,host:port…]`.
    pub fn new(addresses: &str, credentials: Option<&ClientCredentials>) -> Result<Self, Error> {
        let endpoints = address::parse(addresses)
            .map_err(|error| Error::Invalid { what: addresses.to_owned(), why: error.to_string() })?;
        let endpoints = endpoints
            .iter()
            .map(|endpoint| GrpcPeer::new(endpoint, credentials))
            .collect::<Result<_, _>>()?;
        Ok(Self { endpoints, answering: OnceLock::new() })
    }

    /// The value of a key.
    pub async fn get(&self, key: &str) -> Result<Option<KeyValue>, Error> {
        let request = RangeRequest { key: key.into(), ..RangeRequest::default() };
        let response: RangeResponse = self.call("/etcdserverpb.KV/Range", request).await?;
        Ok(response.kvs.into_iter().next())
    }

    /// The values of all keys with a prefix, in the order of their keys.
    pub async fn list(&self, prefix: &str) -> Result<Vec<KeyValue>, Error> {
        let request = RangeRequest { key: prefix.into(), range_end: prefix_end(prefix) };
        let response: RangeResponse = self.call("/etcdserverpb.KV/Range", request).await?;
        Ok(response.kvs)
    }

    /// Writes a key if it still has this revision, which is 0 for a missing key. Returns true if it was written.
    pub async fn put_if(&self, key: &str, value: Vec<u8>, revision: i64) -> Result<bool, Error> {
        let put = PutRequest { key: key.into(), value };
        self.transact(key, revision, Request::RequestPut(put)).await
    }

    /// Deletes a key if it still has this revision. Returns true if it was deleted.
    pub async fn delete_if(&self, key: &str, revision: i64) -> Result<bool, Error> {
        let delete = DeleteRangeRequest { key: key.into() };
        self.transact(key, revision, Request::RequestDeleteRange(delete)).await
    }

    /// Deletes a key if it exists.
    pub async fn delete(&self, key: &str) -> Result<(), Error> {
        let request = DeleteRangeRequest { key: key.into() };
        let _: DeleteRangeResponse = self.call("/etcdserverpb.KV/DeleteRange", request).await?;
        Ok(())
    }

    /// Members and alarms, as reported by a quorum.
    pub async fn state(&self) -> Result<EtcdState, Error> {
        let request = MemberListRequest { linearizable: true };
        let list: MemberListResponse = self.call("/etcdserverpb.Cluster/MemberList", request).await?;
        let status: StatusResponse = self.call("/etcdserverpb.Maintenance/Status", StatusRequest {}).await?;
        Ok(EtcdState {
            members: list.members.into_iter().map(EtcdMember::from).collect(),
            out_of_space: status.errors.iter().any(|error| error.contains("NOSPACE")),
        })
    }

    /// Adds a member without a vote. It must be started afterwards.
    pub async fn add_learner(&self, peer_url: &str) -> Result<(), Error> {
        let request = MemberAddRequest { peer_urls: vec![peer_url.to_owned()], is_learner: true };
        self.call("/etcdserverpb.Cluster/MemberAdd", request).await.map(|_: MemberAddResponse| ())
    }

    /// Gives a member its vote. etcd refuses this until the member has caught up.
    pub async fn promote_member(&self, id: u64) -> Result<(), Error> {
        let request = MemberPromoteRequest { id };
        self.call("/etcdserverpb.Cluster/MemberPromote", request).await.map(|_: MemberPromoteResponse| ())
    }

    /// Replaces the URLs by which the others reach a member.
    pub async fn update_member(&self, id: u64, peer_urls: Vec<String>) -> Result<(), Error> {
        let request = MemberUpdateRequest { id, peer_urls };
        self.call("/etcdserverpb.Cluster/MemberUpdate", request).await.map(|_: MemberUpdateResponse| ())
    }

    /// Removes a member, whose data can then no longer be used.
    pub async fn remove_member(&self, id: u64) -> Result<(), Error> {
        let request = MemberRemoveRequest { id };
        self.call("/etcdserverpb.Cluster/MemberRemove", request).await.map(|_: MemberRemoveResponse| ())
    }

    async fn transact(&self, key: &str, revision: i64, request: Request) -> Result<bool, Error> {
        let unchanged = Compare {
            result: CompareResult::Equal.into(),
            target: CompareTarget::Mod.into(),
            key: key.into(),
            target_union: Some(TargetUnion::ModRevision(revision)),
        };
        let request =
            TxnRequest { compare: vec![unchanged], success: vec![RequestOp { request: Some(request) }] };
        let response: TxnResponse = self.call("/etcdserverpb.KV/Txn", request).await?;
        Ok(response.succeeded)
    }

    /// Tries the endpoints until one answers. The remaining time is divided among them, so that an endpoint that drops
    /// all packets does not use up all of it.
    ///
    /// Later calls go only to that endpoint. Users write the list, so the next one may be the etcd of another cluster,
    /// which must not get a write that was decided by reading this one.
    async fn call<Q, A>(&self, method: &'static str, request: Q) -> Result<A, Error>
    where
        Q: Message + Clone + 'static,
        A: Message + Default + 'static,
    {
        let deadline = Instant::now() + BOUND;
        let candidates = self.answering.get().map_or(0..self.endpoints.len(), |index| *index..index + 1);
        let mut result =
            Err(Error::Invalid { what: "etcd".to_owned(), why: "it has no endpoint".to_owned() });
        for (left, index) in (1..=candidates.len()).rev().zip(candidates) {
            let share =
                deadline.saturating_duration_since(Instant::now()) / u32::try_from(left).unwrap_or(u32::MAX);
            result = call_with_attempts(&self.endpoints[index], method, &request, share).await;
            if !matches!(result, Err(Error::Unreachable { .. })) {
                self.answering.get_or_init(|| index);
                break;
            }
        }
        result
    }
}

/// Calls an endpoint, and connects again if that fails, because a Service may lead to a dead member. No request is sent
/// twice.
async fn call_with_attempts<Q, A>(
    endpoint: &GrpcPeer,
    method: &'static str,
    request: &Q,
    bound: Duration,
) -> Result<A, Error>
where
    Q: Message + Clone + 'static,
    A: Message + Default + 'static,
{
    let (deadline, mut attempts) = (Instant::now() + bound, 0);
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let result = endpoint.call(method, request.clone(), left).await;
        attempts += 1;
        let is_unsent = result.as_ref().is_err_and(Error::is_unsent);
        if !is_unsent || attempts == CONNECT_ATTEMPTS || Instant::now() + CONNECT_ATTEMPT > deadline {
            return result;
        }
    }
}

/// The first key after all keys with the prefix.
fn prefix_end(prefix: &str) -> Vec<u8> {
    let mut end = prefix.as_bytes().to_vec();
    // UTF-8 never contains the byte 0xff.
    if let Some(last) = end.last_mut() {
        *last += 1;
    }
    end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_prefix_excludes_other_keys() {
        let end = prefix_end("/root/cells/");
        assert!(b"/root/cells/zzz".as_slice() < &end[..] && &end[..] <= b"/root/cells0".as_slice());
    }
}
