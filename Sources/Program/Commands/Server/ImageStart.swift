import Configuration
import Log
import System

/// What `apus server --from-environment` does before the node starts.
struct ImageStart {
    let image: ImageEnvironment
    let terminal: Terminal

    /// The levels that the variables for Log4j ask for.
    var logLevels: LogLevels {
        var levels = LogLevels()
        for entry in self.image.logLevels {
            let sides = entry.split(separator: "=", maxSplits: 1).map(String.init)
            let name = sides.last?.lowercased() ?? ""
            guard let level = LogLevel(name: ["off": "fatal", "all": "trace"][name] ?? name) else {
                self.terminal.complain("warning: the log level \(entry) is ignored: it is not a level")
                continue
            }
            if sides.count == 1 || sides[0] == "root" {
                levels.standard = level
            } else if KafkaLoggers.names.contains(sides[0]) {
                levels.bySubsystem[sides[0]] = level
            } else {
                self.terminal.complain("warning: the log level \(entry) is ignored: there is no such logger")
            }
        }
        return levels
    }

    /// Formats the directories that are not formatted yet. They survive a power loss when this returns.
    ///
    /// - Throws: if a directory belongs to another cluster or node.
    func format(_ configuration: BrokerConfiguration) throws {
        let scan = DirectoryScan(configuration)
        // The node takes an unreadable directory offline, or refuses to start on it.
        guard scan.unreadable.isEmpty || scan.formatted.isEmpty else { return try self.checkCluster(scan) }
        var quorum = try self.quorum(configuration, scan)
        try self.checkCluster(scan)
        let metadata = configuration.metadataLog.directory
        if configuration.roles.contains(.controller), scan.unformatted.contains(metadata),
            try !FormattedDirectories.hasQuorumState(metadata, fileSystem: PosixFileSystem())
        {
            let controller = EmptyController(configuration: configuration, image: self.image, terminal: self.terminal)
            quorum = try controller.choice(for: quorum)
        }
        let formatter = StorageFormatter(
            configuration: configuration, clusterID: self.image.clusterID, quorum: quorum, ignoresFormatted: true,
            fileSystem: PosixFileSystem())
        var random = SystemRandomNumberGenerator()
        for directory in try formatter.format(now: WallClock.now(), using: &random) {
            self.terminal.complain(
                "Formatting \(directory.kind.rawValue) \(directory.path) for cluster \(self.image.clusterID).")
        }
    }

    /// Throws if `format` would reject the variables.
    func check(_ configuration: BrokerConfiguration) throws {
        let scan = DirectoryScan(configuration)
        try self.checkCluster(scan)
        try self.quorum(configuration, scan).check(configuration, kraftLevel: nil)
    }

    private func checkCluster(_ scan: DirectoryScan) throws(CommandFailure) {
        guard let stored = scan.clusterID, stored != self.image.clusterID else { return }
        throw CommandFailure(
            "the log directories belong to cluster \(stored), not \(self.image.clusterID); set CLUSTER_ID to their id")
    }

    private func quorum(_ configuration: BrokerConfiguration, _ scan: DirectoryScan) throws -> QuorumChoice {
        guard configuration.roles.contains(.controller) else { return .fixed }
        let isStatic = !configuration.quorum.voters.isEmpty
        if scan.formatted.contains(configuration.metadataLog.directory) { return isStatic ? .fixed : .none }
        let variable = ImageEnvironment.initialControllersVariable
        switch self.image.initialControllers {
        case nil where isStatic: return .fixed
        case nil:
            // A guess could start a second cluster with the same id.
            throw CommandFailure(
                "a new controller without controller.quorum.voters needs \(variable): standalone for the first of a cluster, "
                    + "id@host:port:directory entries for several first ones, or none to join an existing cluster")
        case _? where isStatic: throw CommandFailure("\(variable) and controller.quorum.voters cannot be combined")
        case "standalone"?: return .standalone
        case "none"?: return .none
        case let text?:
            do {
                return .voters(try InitialVoter.list(text))
            } catch {
                throw CommandFailure("\(variable): \(error); standalone and none are also valid")
            }
        }
    }
}
