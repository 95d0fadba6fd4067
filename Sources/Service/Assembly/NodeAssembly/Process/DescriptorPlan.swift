import System

/// Divides the file descriptors of the process between log files and connections, so that log files can always be
/// opened, and other nodes can always connect.
struct DescriptorPlan: Equatable {
    /// The maximum number of open log files.
    let openFilesMax: Int
    /// The maximum number of accepted connections.
    let connectionsMax: Int
    /// The part of them that is reserved for other nodes, each of which opens up to about twenty.
    var connectionsOfNodes: Int { min(self.connectionsMax / 4, 2048) }

    /// The number of open log files if the limit of the process allows it.
    private static let openFilesWanted = 10_000
    /// Descriptors for other purposes: event loops, connections to other nodes, and files that are open only briefly.
    private static let reserve = 128

    /// - Parameter limit: the descriptor limit of the process.
    init(limit: Int) {
        self.openFilesMax = max(16, min(Self.openFilesWanted, limit / 2))
        self.connectionsMax = max(limit / 8, limit - self.openFilesMax - Self.reserve)
    }

    /// Raises the soft limit of the process to the hard limit, like Java. The usual soft limit of 1,024 is too low.
    static func raisingLimit() -> DescriptorPlan { DescriptorPlan(limit: DescriptorLimit.raise()) }
}
