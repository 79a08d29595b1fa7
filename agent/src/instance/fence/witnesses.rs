//! Tells a primary whose standbys are stopped from one that is cut off.
//!
//! The port of the API server shows that the node has its network, and that of the topology that the pod reaches other pods. A
//! zone that is cut off may have both, but its API server is not ready. A witness counts only once it has answered, because a
//! NetworkPolicy may hide it.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use anyhow::Result;

use crate::postgres::session::tls;
use crate::system::{facts, pause, variable};

/// The number of questions that a witness gets. A Service leads to dead pods for a minute.
const ATTEMPTS: usize = 25;
/// The time that each gets.
const LIMIT: Duration = Duration::from_secs(5);

struct Witness {
    name: &'static str,
    answers: fn(SocketAddr) -> bool,
    /// Milliseconds between two questions.
    pace: u64,
}

const WITNESSES: [Witness; 3] = [
    Witness {
        name: "the API server",
        answers: |address| TcpStream::connect_timeout(&address, LIMIT).is_ok(),
        pace: 40,
    },
    Witness { name: "the topology", answers: is_reached, pace: 40 },
    Witness { name: "a ready API server", answers: |address| is_ready(address).unwrap_or(false), pace: 300 },
];

/// The addresses at which each witness has answered.
#[derive(Clone, Default)]
pub struct Witnesses(Arc<Mutex<[Vec<SocketAddr>; 3]>>);

impl Witnesses {
    /// Looks the addresses up from time to time, beside the caller. A pod that is cut off cannot, and would wait for long.
    pub fn follow() -> Self {
        let witnesses = Self::default();
        let known = witnesses.clone();
        thread::spawn(move || {
            loop {
                known.refresh();
                pause(60_000);
            }
        });
        witnesses
    }

    fn known(&self) -> [Vec<SocketAddr>; 3] {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn refresh(&self) {
        let api = variable("KUBERNETES_SERVICE_HOST").zip(variable("KUBERNETES_SERVICE_PORT"));
        let api = Vec::from_iter(
            api.and_then(|(host, port)| Some(SocketAddr::new(host.parse().ok()?, port.parse().ok()?))),
        );
        let names = facts().map_or_default(|facts| facts.topology);
        let mut topology: Vec<_> = names.iter().flat_map(ToSocketAddrs::to_socket_addrs).flatten().collect();
        topology.sort_unstable();
        for (at, found) in [api.clone(), topology, api].into_iter().enumerate() {
            if self.known()[at] != found && WITNESSES[at].is_at(&found) {
                self.0.lock().unwrap_or_else(PoisonError::into_inner)[at] = found;
            }
        }
    }

    /// The name of a witness that no longer answers. The two quick ones are asked at once.
    pub fn unreached(&self) -> Option<&'static str> {
        let known = self.known();
        let ask = |at: usize| {
            (!known[at].is_empty() && !WITNESSES[at].is_at(&known[at])).then_some(WITNESSES[at].name)
        };
        thread::scope(|scope| {
            let (api, topology) = (scope.spawn(|| ask(0)), ask(1));
            api.join().ok().flatten().or(topology)
        })
        .or_else(|| ask(2))
    }
}

impl Witness {
    fn is_at(&self, addresses: &[SocketAddr]) -> bool {
        let ((successes, success), answers) = (channel(), self.answers);
        addresses.iter().copied().cycle().take(ATTEMPTS).any(|address| {
            let successes = successes.clone();
            thread::spawn(move || answers(address).then(|| successes.send(())));
            success.recv_timeout(Duration::from_millis(self.pace)).is_ok()
        })
    }
}

/// With two dead nodes, etcd lacks its quorum. Its Service then refuses, because no member is ready.
fn is_reached(address: SocketAddr) -> bool {
    TcpStream::connect_timeout(&address, LIMIT)
        .err()
        .is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused)
}

/// An API server needs the quorum of its own etcd for this. The question has no secret, and a refusal counts as an answer.
fn is_ready(address: SocketAddr) -> Result<bool> {
    let socket = TcpStream::connect_timeout(&address, LIMIT)?;
    socket.set_read_timeout(Some(LIMIT))?;
    let connection = rustls::ClientConnection::new(Arc::new(tls()?), address.ip().into())?;
    let (mut stream, mut status) = (rustls::StreamOwned::new(connection, socket), [0; 10]);
    stream.write_all(b"GET /readyz HTTP/1.0\r\n\r\n")?;
    stream.read_exact(&mut status)?;
    Ok(!status.ends_with(b" 5"))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_witness_needs_one_living_server_and_only_the_topology_may_refuse() {
        let listen = || TcpListener::bind("127.0.0.1:0").unwrap();
        let (server, closed) = (listen(), listen().local_addr().unwrap());
        let open = server.local_addr().unwrap();
        for (known, expected) in [
            ([vec![], vec![], vec![]], None),
            ([vec![closed, closed, open], vec![closed], vec![]], None),
            ([vec![closed], vec![open], vec![]], Some("the API server")),
            ([vec![open], vec![open], vec![open]], Some("a ready API server")),
        ] {
            assert_eq!(Witnesses(Arc::new(Mutex::new(known))).unreached(), expected);
        }
    }
}
