package import Configuration
package import Metadata
package import Serving
package import System

/// Logs when partitions begin or cease to depend on one zone.
package final class ZoneRiskMonitor: NodeComponent, @unchecked Sendable {
    // Unchecked: mutable state is accessed on the storage loop only.

    private let storage: EventLoop
    private let metadata: PublishedMetadata
    private let log: Logger
    private var watch: ZoneRiskWatch
    private var isDue = false

    package init(configuration: BrokerConfiguration, metadata: PublishedMetadata, storage: EventLoop, log: Logger) {
        self.watch = ZoneRiskWatch(
            localID: configuration.nodeID, defaultMinInsyncReplicas: configuration.topicDefaults.minInsyncReplicas)
        self.metadata = metadata
        self.storage = storage
        self.log = log
    }

    /// Checks the zones shortly after a change, once for all changes in the meantime.
    package func replicasUpdated(_ publication: MetadataPublication) {
        guard ZoneRiskWatch.isAffected(by: publication.delta), !self.isDue else { return }
        self.isDue = true
        _ = self.storage.schedule(after: ZoneRiskWatch.interval) { [weak self] in
            guard let self else { return }
            self.isDue = false
            self.watch.look(at: self.metadata.current.image)?.write(to: self.log)
        }
    }
}
