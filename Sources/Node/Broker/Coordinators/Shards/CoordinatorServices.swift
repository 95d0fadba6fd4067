package import Configuration
package import Replicas
package import Serving
package import System

/// What every coordinator needs to load its partition and to run on a loop.
package final class CoordinatorServices: Sendable {
    let configuration: BrokerConfiguration
    let metadata: PublishedMetadata
    let loops: ServingLoops
    let storageWork: StorageWork
    let log: Logger
    let clock: NodeClock
    let controller: ControllerChannel
    let epochQuestions: PeerQueues<EpochQuestions>

    package init(
        configuration: BrokerConfiguration, metadata: PublishedMetadata, loops: ServingLoops, storageWork: StorageWork,
        log: Logger, clock: NodeClock, controller: ControllerChannel, access: PeerAccess
    ) {
        self.configuration = configuration
        self.metadata = metadata
        self.loops = loops
        self.storageWork = storageWork
        self.log = log
        self.clock = clock
        self.controller = controller
        self.epochQuestions = PeerQueues(
            configuration, metadata: metadata, loops: loops, access: access, name: "leadership")
    }
}
