import API
import Administration
import AdministrationAPI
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

    var view: APIView {
        let rows = self.brokers.flatMap { found in found.directories.map { (broker: found.broker, directory: $0) } }
        return APIView(rows, as: LogDirectoryRoutes.directory.list)
    }

    /// The API has the broker in the path, so each row gains it here.
    var replicasView: APIView {
        let output = Output<(broker: NodeID, row: LogDirectoryRoutes.Replica)>.object("BrokerReplica") { o in
            o.field("broker", .node) { $0.broker }
            o.include(LogDirectoryRoutes.replica) { $0.row }
        }
        var rows: [(broker: NodeID, row: LogDirectoryRoutes.Replica)] = []
        for found in self.brokers {
            for directory in found.directories {
                rows += directory.replicas.map { (found.broker, (directory.path, $0)) }
            }
        }
        return APIView(rows, as: output.list)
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

    var view: APIView {
        let output = Output<DirectoryMovePlan.Move>.object("MoveState") { o in
            o.include(LogDirectoryRoutes.plannedMove) { $0 }
            o.field("state", .string) { self.state(of: $0) }
        }
        return APIView(self.plan.moves, as: output.list)
    }

    private func state(of move: DirectoryMovePlan.Move) -> String {
        if self.givenUp.contains(move.name) { return "failed" }
        return move.source == move.target ? "stays" : self.stage.rawValue
    }
}
