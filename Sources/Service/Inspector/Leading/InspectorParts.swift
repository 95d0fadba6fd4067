import Alerts
package import ApusCore
package import Authorization
import ClusterMetadata
package import Configuration
package import EventLoop
package import Inspection
package import Serving
import Synchronization
package import Telemetry

/// Further checks, from parts that this target does not know.
package protocol FindingSource: Sendable {
    /// The names of its checks.
    var checks: [String] { get }

    /// The availability that the cluster's edition promises.
    var availabilityTarget: AvailabilityTarget? { get }

    /// Called once for each inspection. It runs on the service loop and must not block. Nil means that there is no data, so its findings keep their state.
    func observe(at time: Timestamp) -> [Observation]?
}

extension FindingSource {
    package var availabilityTarget: AvailabilityTarget? { nil }
}

/// The sources that components have added. Thread-safe.
final class FindingSources: Sendable {
    private let list = Mutex<[any FindingSource]>([])

    var all: [any FindingSource] { self.list.withLock { $0 } }

    func add(_ source: any FindingSource) { self.list.withLock { $0.append(source) } }

    /// Asks all sources.
    func observe(at time: Timestamp) -> Sighting {
        let results = self.all.map { (checks: $0.checks, seen: $0.observe(at: time)) }
        var sighting = Sighting(results.flatMap { $0.seen ?? [] })
        sighting.unknownChecks = Set(results.filter { $0.seen == nil }.flatMap(\.checks))
        return sighting
    }
}

/// What inspection needs of its broker.
package struct InspectorParts: Sendable {
    /// What needs threads, sockets or files of the host. A simulation replaces it.
    package struct Surroundings: Sendable {
        /// Called on the service loop. Both completions may be called on any thread.
        var measure: @Sendable (@escaping @Sendable (BrokerVitals) -> Void) -> Void
        var collect: @Sendable (@escaping @Sendable (ReportedFigures) -> Void) -> Void
        var post: Post
        var calendar: ReportCalendar

        package init(
            calendar: ReportCalendar, post: @escaping Post,
            measure: @escaping @Sendable (@escaping @Sendable (BrokerVitals) -> Void) -> Void,
            collect: @escaping @Sendable (@escaping @Sendable (ReportedFigures) -> Void) -> Void
        ) {
            self.calendar = calendar
            self.post = post
            self.measure = measure
            self.collect = collect
        }
    }

    let configuration: BrokerConfiguration
    let clusterID: String
    let loop: EventLoop
    let metadata: PublishedMetadata
    let calls: NodeCalls
    let authorizer: Authorizer?
    let log: Logger
    let metrics: MetricRegistry
    let surroundings: Surroundings
    let pace: Pace

    /// - Parameter loop: the service loop.
    package init(
        configuration: BrokerConfiguration, clusterID: String, loop: EventLoop, metadata: PublishedMetadata,
        calls: NodeCalls,
        authorizer: Authorizer?, log: Logger, metrics: MetricRegistry, surroundings: Surroundings
    ) {
        self.configuration = configuration
        self.clusterID = clusterID
        self.loop = loop
        self.metadata = metadata
        self.calls = calls
        self.authorizer = authorizer
        self.log = log
        self.metrics = metrics
        self.surroundings = surroundings
        self.pace = Pace(interval: configuration.inspection.interval)
    }

    var image: MetadataImage { self.metadata.current.image }

    /// The leader of `__apus_management`; nil if the topic does not exist or is offline.
    var inspectorID: NodeID? {
        self.image.topic(named: InternalTopic.management)?.partitions.first.flatMap { $0.hasLeader ? $0.leader : nil }
    }
}

extension NodeCallKind {
    /// The inspector asks a broker for its `BrokerHealth`.
    static let health = NodeCallKind(16, "health")
    /// The inspector tells a broker the time of an inspection that it has committed.
    static let inspected = NodeCallKind(17, "inspected")
    /// An `InspectorCall` that reads, and one that waits for a commit.
    static let inspectorRead = NodeCallKind(18, "inspector-reads")
    static let inspectorWrite = NodeCallKind(19, "inspector-writes")
}
