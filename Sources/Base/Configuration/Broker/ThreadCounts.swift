import Core

/// The numbers of threads of a node, which can be changed at runtime.
package struct ThreadCounts: Hashable, Sendable {
    /// The number of event loops that get connections.
    package var loopCount: Int
    /// The number of threads for blocking I/O.
    package var ioThreadCount: Int

    /// More threads would not speed up disk access.
    private static let ioThreadsMax = 256

    /// An event loop does the work of Kafka's network threads and of its request handlers, so it stands for both. Invalid
    /// values count as not set.
    ///
    /// - Parameter processorCount: the number of processors that the process may use.
    package init(_ layers: ConfigLayers, processorCount: Int) {
        func count(_ name: String) -> Int? {
            layers.text(name).flatMap { Int32($0.trimmed) }.flatMap { $0 > 0 ? Int($0) : nil }
        }
        let name = "num.network.threads"
        let keys = layers.properties.entries.map(\.key) + layers.dynamicDefault.keys + layers.dynamicBroker.keys
        // All listeners share the loops.
        let network = keys.filter { $0 == name || ListenerConfig.suffix(of: $0) == name }.compactMap(count).max()
        let io = count("num.io.threads") ?? ConfigTable.broker["num.io.threads"]?.defaultText.flatMap { Int($0) } ?? 1
        self.loopCount = max(1, min(network.map { $0 + io } ?? .max, processorCount))
        self.ioThreadCount = min(io, Self.ioThreadsMax)
    }
}
