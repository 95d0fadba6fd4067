/// A member of the voter set: a replica, where it listens, and the versions of the quorum protocol that it supports.
///
/// Source: VotersRecord version 0 (KIP-853).
package struct Voter: Hashable, Sendable {
    package var key: ReplicaKey
    /// One for each controller listener.
    package var endpoints: [QuorumEndpoint]
    package var kraftVersions: KRaftVersionRange

    package init(key: ReplicaKey, endpoints: [QuorumEndpoint] = [], kraftVersions: KRaftVersionRange = .supported) {
        self.key = key
        self.endpoints = endpoints
        self.kraftVersions = kraftVersions
    }

    /// Whether both are equal, apart from the order of their endpoints.
    func isSame(as other: Voter) -> Bool {
        self.key == other.key && self.kraftVersions == other.kraftVersions
            && (self.endpoints == other.endpoints || Set(self.endpoints) == Set(other.endpoints))
    }
}

/// The address of a controller listener.
package struct QuorumEndpoint: Hashable, Sendable {
    /// One of `controller.listener.names`.
    package var listenerName: String
    package var host: String
    package var port: UInt16

    package init(listenerName: String, host: String, port: UInt16) {
        self.listenerName = listenerName
        self.host = host
        self.port = port
    }
}

extension [QuorumEndpoint] {
    /// The endpoint of the listener with this name.
    package func named(_ listenerName: String) -> QuorumEndpoint? {
        self.first { $0.listenerName == listenerName }
    }
}

/// Levels of the feature `kraft.version`, inclusive. At level 0 the voters are configured, and at level 1 they are in
/// the log. A range from another node may be empty.
package struct KRaftVersionRange: Hashable, Sendable {
    package var min: Int16
    package var max: Int16

    package init(min: Int16, max: Int16) {
        self.min = min
        self.max = max
    }

    /// The levels that this program supports.
    package static var supported: KRaftVersionRange { KRaftVersionRange(min: 0, max: 1) }

    package func contains(_ level: Int16) -> Bool { self.min >= 0 && self.min <= level && level <= self.max }
}
