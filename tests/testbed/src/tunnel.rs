//! Forwards ports of the loopback interface into a node's network, which is isolated.
//!
//! A socket belongs to the network namespace of the thread that created it. So the listeners are created outside,
//! and a thread inside the namespace creates the connections.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::fd::AsFd;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::anyhow;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use crate::background::Background;

/// Forwards connections until it is dropped.
pub struct Tunnel {
    pub entrance: Entrance,
    _thread: Background,
}

/// Opens ways into the network of a node, for as long as that exists.
#[derive(Clone)]
pub struct Entrance {
    ways: mpsc::UnboundedSender<Way>,
    ports: Arc<Mutex<HashMap<SocketAddr, u16>>>,
}

struct Way {
    from: TcpListener,
    to: SocketAddr,
}

impl Tunnel {
    /// A tunnel into a network namespace.
    pub fn into(network: File) -> anyhow::Result<Self> {
        let (ways, requested) = mpsc::unbounded_channel();
        let thread = Background::start("tunnel", move || {
            move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network))?;
            Ok(forward_all(requested))
        })?;
        Ok(Self { entrance: Entrance { ways, ports: Arc::default() }, _thread: thread })
    }
}

impl Entrance {
    /// The port of the loopback interface that leads to an address of a pod, a Service or the node.
    pub fn port_of(&self, to: SocketAddr) -> anyhow::Result<u16> {
        let mut ports = self.ports.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(port) = ports.get(&to) {
            return Ok(*port);
        }
        let listener = listen()?;
        let port = listener.local_addr()?.port();
        self.forward(listener, to)?;
        ports.insert(to, port);
        Ok(port)
    }

    /// Forwards connections at `from` to an address in the namespace.
    pub(crate) fn forward(&self, from: TcpListener, to: SocketAddr) -> anyhow::Result<()> {
        from.set_nonblocking(true)?;
        self.ways.send(Way { from, to }).map_err(|_| anyhow!("the tunnel has collapsed"))
    }
}

/// Listens at a free port of the loopback interface.
pub fn listen() -> io::Result<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
}

async fn forward_all(mut requested: mpsc::UnboundedReceiver<Way>) {
    while let Some(way) = requested.recv().await {
        tokio::spawn(async move {
            if let Err(error) = forward(way).await {
                tracing::warn!("forwarding connections: {error}");
            }
        });
    }
}

async fn forward(way: Way) -> io::Result<()> {
    let listener = tokio::net::TcpListener::from_std(way.from)?;
    loop {
        let (mut outside, _) = listener.accept().await?;
        tokio::spawn(async move {
            // If no server listens, the connection is closed at once, and the client handles this.
            let mut inside = TcpStream::connect(way.to).await?;
            tokio::io::copy_bidirectional(&mut outside, &mut inside).await
        });
    }
}
