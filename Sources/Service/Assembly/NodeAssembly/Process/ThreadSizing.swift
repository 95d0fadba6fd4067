import Configuration
import Core
import Metadata
import Replicas
import Serving
import Synchronization
import System

/// Applies changes of `num.network.threads` and `num.io.threads` to the threads of a process.
final class ThreadSizing: NodeComponent {
    private let configuration: BrokerConfiguration
    private let loops: EventLoopGroup
    private let pool: BlockingPool
    private let disks: [DiskPools]
    private let log: Logger
    private let current: Mutex<ThreadCounts>

    /// - Parameters:
    ///   - loops: one for each processor.
    ///   - counts: those of the configuration file, which `loops` and `pool` have now.
    init(
        _ configuration: BrokerConfiguration, counts: ThreadCounts, loops: EventLoopGroup, pool: BlockingPool,
        disks: [DiskPools], log: Logger
    ) {
        self.configuration = configuration
        self.loops = loops
        self.pool = pool
        self.disks = disks
        self.log = log
        self.current = Mutex(counts)
    }

    /// Thread-safe.
    var counts: ThreadCounts { self.current.withLock { $0 } }

    func committed(_ publication: MetadataPublication, controller: NodeID) {
        let own = ConfigResource.broker(self.configuration.nodeID)
        guard !publication.delta.changedConfigurations.isDisjoint(with: [own, .defaultBroker]) else { return }
        var layers = self.configuration.layers
        layers.dynamicDefault = publication.image.configuration(of: .defaultBroker)
        layers.dynamicBroker = publication.image.configuration(of: own)
        let counts = ThreadCounts(layers, processorCount: self.loops.loops.count)
        guard counts != self.counts else { return }
        self.loops.use(first: counts.loopCount)
        do throws(SystemError) {
            try self.pool.resize(to: counts.ioThreadCount)
            for disk in self.disks { try disk.resize(ioThreadCount: counts.ioThreadCount) }
        } catch {
            self.log.error("cannot create more threads; lower num.io.threads", ["error": LogValue("\(error)")])
        }
        self.current.withLock { $0 = counts }
        self.log.info(
            "threads changed", ["loops": LogValue(counts.loopCount), "io_threads": LogValue(counts.ioThreadCount)])
    }
}
