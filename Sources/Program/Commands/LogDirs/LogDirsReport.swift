import Administration
import Client
import Configuration
import Core

/// The output of `apus log-dirs describe`.
struct LogDirsReport {
    let brokers: [BrokerDirectories]

    /// A line for each log directory.
    var text: String {
        var table = TextTable([
            .init("Broker", .right), .init("Directory"), .init("State"), .init("Replicas", .right),
            .init("Arriving", .right), .init("Size", .right), .init("Free", .right), .init("Volume", .right),
        ])
        for found in self.brokers {
            for directory in found.directories {
                let arriving = directory.replicas.count(where: \.isFuture)
                table.add([
                    "\(found.broker)", directory.path, directory.state, "\(directory.replicas.count - arriving)",
                    "\(arriving)", GroupReport.size(directory.size), directory.usableBytes.map(GroupReport.size) ?? "-",
                    directory.totalBytes.map(GroupReport.size) ?? "-",
                ])
            }
        }
        return table.text
    }

    /// A line for each replica and each copy.
    var replicasText: String {
        var table = TextTable([
            .init("Broker", .right), .init("Directory"), .init("Partition"), .init("State"), .init("Size", .right),
            .init("Lag", .right),
        ])
        for found in self.brokers {
            for directory in found.directories {
                for replica in directory.replicas {
                    table.add([
                        "\(found.broker)", directory.path, "\(replica.name)", replica.isFuture ? "arriving" : "here",
                        GroupReport.size(replica.size), "\(replica.offsetLag)",
                    ])
                }
            }
        }
        return table.text
    }

    /// Sizes are in bytes. Unknown values are null.
    var json: JSONValue {
        .array(self.brokers.flatMap { found in found.directories.map { $0.json(of: found.broker) } })
    }
}

extension BrokerDirectories {
    /// The same directories with only the replicas of some topics.
    func keeping(_ topics: Set<String>) -> BrokerDirectories {
        var directories = self.directories
        for index in directories.indices { directories[index].replicas.removeAll { !topics.contains($0.name.topic) } }
        return BrokerDirectories(broker: self.broker, directories: directories)
    }
}

extension BrokerDirectories.Directory {
    fileprivate var state: String { self.isOffline ? "offline" : self.isCordoned ? "cordoned" : "online" }

    fileprivate func json(of broker: NodeID) -> JSONValue {
        let replicas = self.replicas.map { replica in
            JSONValue.object([
                "topic": .string(replica.name.topic), "partition": .integer(Int64(replica.name.partition.rawValue)),
                "size": .integer(replica.size), "offsetLag": .integer(replica.offsetLag),
                "isFuture": .boolean(replica.isFuture),
            ])
        }
        return .object([
            "broker": .integer(Int64(broker.rawValue)), "directory": .string(self.path), "state": .string(self.state),
            "size": .integer(self.size), "usableBytes": self.usableBytes.map { .integer($0) } ?? .null,
            "totalBytes": self.totalBytes.map { .integer($0) } ?? .null, "replicas": .array(replicas),
        ])
    }
}

/// The output of `apus log-dirs move` and `apus log-dirs empty`.
struct MoveOutcome: Sendable {
    enum Stage: String {
        case planned, moving, moved
    }

    let plan: DirectoryMovePlan
    let stage: Stage
    var givenUp: Set<TopicPartition> = []

    var text: String {
        guard !self.plan.moves.isEmpty else { return "There is nothing to move.\n" }
        var table = TextTable([.init("Partition"), .init("From"), .init("To"), .init("Size", .right), .init("State")])
        for move in self.plan.moves {
            table.add(["\(move.name)", move.source, move.target, GroupReport.size(move.size), self.state(of: move)])
        }
        return table.text
    }

    var json: JSONValue {
        let moves = self.plan.moves.map { move in
            JSONValue.object([
                "topic": .string(move.name.topic), "partition": .integer(Int64(move.name.partition.rawValue)),
                "from": .string(move.source), "to": .string(move.target), "size": .integer(move.size),
                "state": .string(self.state(of: move)),
            ])
        }
        return .object([
            "broker": .integer(Int64(self.plan.broker.rawValue)), "size": .integer(self.plan.size),
            "moves": .array(moves),
        ])
    }

    private func state(of move: DirectoryMovePlan.Move) -> String {
        if self.givenUp.contains(move.name) { return "failed" }
        return move.source == move.target ? "stays" : self.stage.rawValue
    }
}
