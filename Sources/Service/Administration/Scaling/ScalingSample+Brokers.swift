import Client
package import Controller
package import Core

/// One broker with its state and its replicas.
package struct BrokerSummary: Equatable, Sendable {
    package var id: NodeID
    package var state: State
    package var zone: String?
    /// Nil if it is not registered.
    package var address: String?
    package var holding: ClusterLoad.Holding
    /// Nil if it is down.
    package var disk: DiskSpace?
    package var isFenced: Bool

    package enum State: String, Sendable {
        case active
        /// It is fenced, or does not respond.
        case down
        /// It is decommissioned and still has replicas.
        case decommissioning
        /// It is decommissioned and empty.
        case decommissioned
        /// It is only named by partitions or by `apus.brokers.decommissioned`.
        case unregistered
    }

    package var json: JSONValue {
        .object([
            "id": .integer(Int64(self.id.rawValue)), "state": .string(self.state.rawValue),
            "fenced": .boolean(self.isFenced),
            "zone": self.zone.map { .string($0) } ?? .null, "address": self.address.map { .string($0) } ?? .null,
            "replicas": .integer(Int64(self.holding.replicas)), "leaders": .integer(Int64(self.holding.leaders)),
            "bytes": .integer(self.holding.bytes),
            "diskTotalBytes": self.disk.map { .integer($0.totalBytes) } ?? .null,
            "diskUsedBytes": self.disk.map { .integer($0.usedBytes) } ?? .null,
        ])
    }
}

extension ScalingSample {
    /// All brokers, ascending by id.
    package var brokers: [BrokerSummary] {
        let holdings = self.load.holdings
        return self.decommissioned.union(self.load.brokers.map(\.id)).sorted().map { id in
            let broker = self.load.broker(id)
            let state: BrokerSummary.State =
                if self.decommissioned.contains(id), holdings[id] != nil {
                    .decommissioning
                } else if broker?.isRegistered != true {
                    .unregistered
                } else if self.decommissioned.contains(id) {
                    .decommissioned
                } else {
                    broker?.isUp == true ? .active : .down
                }
            let address = self.endpoints[id].map { "\($0.host.bracketedIfIPv6):\($0.port)" }
            return BrokerSummary(
                id: id, state: state, zone: broker?.zone, address: address,
                holding: holdings[id] ?? ClusterLoad.Holding(), disk: broker?.disk, isFenced: self.fenced.contains(id))
        }
    }
}
