import Administration
import AdministrationAPI
import Client
import Configuration
import Core
import Log
import System

/// `apus quorum`: like Kafka's `kafka-metadata-quorum`.
enum QuorumCommand {
    static var command: Command {
        Command(
            CommandDeclaration(
                "quorum", "Describe the metadata quorum, add and remove its voters, and recover it.",
                discussion: """
                    The voters are the controllers that elect the active controller and store the metadata. All other \
                    nodes are observers. Voters can be changed if the feature kraft.version is 1.
                    """,
                examples: ["apus quorum describe", "apus quorum add 4", "apus quorum remove 2"]),
            subcommands: [
                Command(self.describeDeclaration) { try self.describe($0, $1) },
                Command(self.addDeclaration) { try self.add($0, $1) },
                Command(self.removeDeclaration) { try self.remove($0, $1) },
                Command(self.unregisterDeclaration) { try self.unregister($0, $1) },
                QuorumRecoveryCommand.inspect, QuorumRecoveryCommand.recover,
            ])
    }

    private static let describeDeclaration = CommandDeclaration(
        "describe", "Show the leader, the voters and the observers.",
        discussion: "'Lag' is the number of records of the leader that a node lacks.", options: AdminOutput.options)

    private static let addDeclaration = CommandDeclaration(
        "add", "Make a running controller a voter.",
        discussion: """
            Format the controller with --no-initial-controllers, and start it. Then name it by its node id, or by its \
            configuration file on its machine. The command waits until it has caught up and the change is committed.
            """,
        options: [
            OptionDeclaration(
                "--config", short: "-c", value: "FILE", completion: .files,
                "The server.properties of the controller, in place of NODE."),
            OptionDeclaration(
                "--endpoint", value: "HOST:PORT",
                "Where the other nodes reach its controller listener; default: its advertised address."),
        ] + AdminOutput.options,
        operands: [OperandDeclaration("NODE", required: false, "The node id of an observer.")])

    private static let removeDeclaration = CommandDeclaration(
        "remove", "Make a voter an observer.",
        discussion: """
            The leader refuses if the running voters would not be a majority of the remaining ones. Stop a node with \
            controller.quorum.auto.join.enable first, or it adds itself again.
            """,
        options: [
            OptionDeclaration("--directory-id", value: "ID", "Remove the voter only if it has this directory id.")
        ] + AdminOutput.options,
        operands: [OperandDeclaration("NODE", "The node id of a voter.")])

    private static let unregisterDeclaration = CommandDeclaration(
        "unregister", "Forget a stopped controller that has left the quorum.",
        discussion: "While it is registered, the cluster uses nothing that its release lacks.",
        options: AdminOutput.options, operands: [OperandDeclaration("NODE", "The node id of the controller.")])

    private static func describe(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let quorum = try ClientSession.administer(parsed) { try await $0.describeQuorum() }
        APIView(quorum, as: QuorumRoutes.quorum).print(or: quorum.text, parsed, terminal)
        return 0
    }

    // MARK: Changes

    private static func add(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let file = parsed.value("--config")
        guard (file == nil) != parsed.operands.isEmpty else { throw CommandFailure("specify either NODE or --config") }
        let local = try file.map { try self.controller(in: $0, terminal) }
        let id = try local?.replica.id ?? self.nodeID(parsed)
        let address = try parsed.value("--endpoint").map { text in
            guard let address = HostPort(text) else {
                throw CommandFailure("--endpoint needs HOST:PORT, not '\(text)'")
            }
            return address
        }
        let quorum = try ClientSession.administer(parsed) { admin in
            try await admin.addVoter(
                id, identity: local?.replica, clusterID: local?.clusterID, address: address.map { ($0.host, $0.port) })
            return try await admin.describeQuorum()
        }
        return self.report("Node \(id) is a voter.", quorum, parsed, terminal)
    }

    private static func remove(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let id = try self.nodeID(parsed)
        let directory = parsed.value("--directory-id")
        let quorum = try ClientSession.administer(parsed) { admin in
            try await admin.removeVoter(id, directoryID: directory)
            return try await admin.describeQuorum()
        }
        return self.report("Node \(id) is removed from the voters.", quorum, parsed, terminal)
    }

    private static func unregister(_ parsed: ParsedCommand, _ terminal: Terminal) throws -> Int32 {
        let id = try self.nodeID(parsed)
        let quorum = try ClientSession.administer(parsed) { admin in
            try await admin.unregisterController(id)
            return try await admin.describeQuorum()
        }
        return self.report("Controller \(id) is unregistered.", quorum, parsed, terminal)
    }

    private static func report(
        _ result: String, _ quorum: DescribedQuorum, _ parsed: ParsedCommand, _ terminal: Terminal
    ) -> Int32 {
        let text = "\(result) The voters are \(self.list(quorum.voters))."
        APIView(quorum, as: QuorumRoutes.quorum).print(or: text + "\n", parsed, terminal)
        return 0
    }

    private static func list(_ replicas: [DescribedQuorum.Replica]) -> String {
        replicas.map(\.id.description).joined(separator: ", ")
    }

    private static func nodeID(_ parsed: ParsedCommand) throws -> NodeID {
        let text = parsed.operands.first ?? ""
        guard let id = Int32(text), id >= 0 else { throw CommandFailure("'\(text)' is not a node id") }
        return NodeID(id)
    }

    /// Reads the identity of a controller from its configuration and `meta.properties`. It has no endpoints if one of
    /// its listeners has no advertised host.
    private static func controller(
        in file: String, _ terminal: Terminal
    ) throws -> (replica: DescribedQuorum.Replica, clusterID: String?) {
        let configuration = try NodeConfigurationFile.load(file, terminal: terminal)
        guard configuration.roles.contains(.controller) else {
            throw CommandFailure("node \(configuration.nodeID) cannot be a voter: its process.roles lacks controller")
        }
        let path = configuration.metadataLog.directory
        let properties = try FormattedDirectories.read([path], fileSystem: PosixFileSystem()).first
        guard let directoryID = properties?["directory.id"].flatMap({ KafkaUUID($0) }) else {
            throw CommandFailure(
                "\(path) has no directory id; run 'apus storage format --no-initial-controllers' and start the node")
        }
        var replica = DescribedQuorum.Replica(id: configuration.nodeID, directoryID: directoryID)
        let listeners = configuration.listeners.advertisedController
        if !listeners.contains(where: \.isOnAllInterfaces) {
            replica.endpoints = listeners.map { .init(name: $0.name, host: $0.host, port: $0.port) }
        }
        return (replica, properties?["cluster.id"])
    }
}
