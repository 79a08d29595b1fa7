//! Keeps the ways of clients to a shard open: its Services, certificates and free connections, and the gateways' connections.

pub mod certificates;
pub mod gateway_connections;
pub mod reserve;
pub mod routes;
pub mod shard_map;

use std::collections::BTreeMap;

use multigres_planner::Moment;
use multigres_planner::shard::{PrimaryRoute, ReadRoutes};

/// The state about the clients of a shard.
#[derive(Default)]
pub struct Memory {
    /// Moment at which each Secret with a certificate was last valid.
    certificates_checked: BTreeMap<String, Moment>,
    /// See [`certificates::authority`].
    authority: Option<String>,
    lost_poolers: gateway_connections::Lost,
    /// The state of the primary's Service, once it was read.
    primary_route: Option<PrimaryRoute>,
    /// The pods that this Service has left and that may still have its sessions, with the moment of leaving.
    former_primaries: BTreeMap<String, Moment>,
    read_routes: ReadRoutes,
    /// True if the gateways were last told that the shard is closed.
    was_closed: bool,
    /// Moment at which the reserved connections were last checked.
    reserve_checked: Option<Moment>,
}
