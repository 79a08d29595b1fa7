//! Reasons why a call to the topology failed.

use multigres_planner::Reason;
use tonic::Code;

use super::etcd::desired::mark_key;
use super::etcd::merge::MalformedMessage;

/// Reason why a call to the topology failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// There is no topology client.
    #[error("the operator runs without a topology client")]
    Absent,
    /// No server answered. The text does not contain the network error, because it appears in statuses. Users may
    /// choose the address, and could otherwise explore networks that only the operator can reach.
    #[error("{address} does not answer")]
    Unreachable {
        /// The address that was tried last.
        address: String,
        /// Text of the network error.
        why: String,
        /// True if the server may have received the request. False if there was no connection.
        sent: bool,
    },
    /// The server refused the request.
    #[error("{address} refuses: {why}")]
    Refused {
        /// Address of the server.
        address: String,
        /// Status code of the refusal.
        code: Code,
        /// Message of the server.
        why: String,
    },
    /// The record was changed before each attempt to write it.
    #[error("{key} is being written by somebody else")]
    Conflict {
        /// Key of the record.
        key: String,
    },
    /// The root belongs to another cluster.
    #[error(
        "Topology root {root} belongs to {whose}. Records, new pods and backups wait. Use another rootPath, or hand the \
         root over: etcdctl put {} {own}",
        mark_key(root)
    )]
    Foreign {
        /// The root.
        root: String,
        /// Description of its owner.
        whose: String,
        /// The mark of the tenant.
        own: String,
    },
    /// The existing record cannot be read, so the operator must not overwrite it.
    #[error("{key}: {source}")]
    Unreadable {
        /// Key of the record.
        key: String,
        /// The problem.
        source: MalformedMessage,
    },
    /// The call could not be attempted.
    #[error("{what}: {why}")]
    Invalid {
        /// The invalid value.
        what: String,
        /// The reason.
        why: String,
    },
    /// The record is still needed to find a pooler.
    #[error("pod {pod} is still registered in cell {cell}")]
    InUse {
        /// The pod of the pooler.
        pod: String,
        /// Name of the cell.
        cell: String,
    },
    /// The component is not registered in the topology.
    #[error("{what} is not registered")]
    NotRegistered {
        /// The component.
        what: String,
    },
}

impl Error {
    /// The reason for conditions, Events and metrics.
    pub fn reason(&self) -> Reason {
        match self {
            Self::Absent | Self::NotRegistered { .. } => Reason::TopologyUnknown,
            Self::Unreachable { .. } => Reason::TopologyUnreachable,
            Self::Refused { .. } => Reason::TopologyRefused,
            Self::Conflict { .. } => Reason::TopologyConflict,
            Self::Foreign { .. } => Reason::ForeignTopology,
            Self::Unreadable { .. } => Reason::TopologyRecordUnreadable,
            Self::Invalid { .. } => Reason::TopologyInvalid,
            Self::InUse { .. } => Reason::ScalingDown,
        }
    }

    /// Text of the network error or of the server. Empty if there is none.
    pub fn why(&self) -> &str {
        match self {
            Self::Unreachable { why, .. } | Self::Refused { why, .. } => why,
            _ => "",
        }
    }

    /// True if the server does not know the method, because it has another version.
    pub fn is_unimplemented(&self) -> bool {
        matches!(self, Self::Refused { code: Code::Unimplemented, .. })
    }

    /// True if the server may still be executing the request, because it received it but did not answer.
    pub fn may_be_at_work(&self) -> bool {
        matches!(self, Self::Unreachable { sent: true, .. })
    }

    /// True if the request has reached no server.
    pub fn is_unsent(&self) -> bool {
        matches!(self, Self::Unreachable { sent: false, .. })
    }

    /// True if a retry does not help until a person acts.
    pub fn is_lasting(&self) -> bool {
        const OF_THE_REQUEST: [Code; 4] =
            [Code::Unauthenticated, Code::PermissionDenied, Code::InvalidArgument, Code::Unimplemented];
        match self {
            Self::Refused { code, .. } => OF_THE_REQUEST.contains(code),
            Self::Foreign { .. } | Self::Unreadable { .. } | Self::Invalid { .. } => true,
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_omit_the_text_of_network_errors() {
        let why = "tcp connect error: Connection refused (os error 111)".to_owned();
        let error = Error::Unreachable { address: "etcd.example:2379".to_owned(), why, sent: false };
        assert_eq!(error.to_string(), "etcd.example:2379 does not answer");
    }
}
