package import Broker
package import Configuration
package import Core
package import Metadata
package import Replication
package import Serving
import Synchronization
package import System
import Wire

/// Keeps the `ThroughputGate` of a broker supplied with leases. It has no timer while the cluster has no rates.
package final class LeaseDriver: NodeComponent, @unchecked Sendable {
    // Unchecked: the mutable state outside of locks is accessed on the control loop only.

    /// What a broker knows about the throughput of its cluster.
    package struct Status: Sendable {
        package var plan: ThroughputPlan
        /// The bytes per second of all clients; nil without rates, or while the leases are not renewed.
        package var rates: ByDirection<Int64>?
        var throttles = ByDirection(produce: false, fetch: false)
        var leases = ByDirection<Lease?>(produce: nil, fetch: nil)

        package init(plan: ThroughputPlan, rates: ByDirection<Int64>?) { (self.plan, self.rates) = (plan, rates) }
    }

    private let gate: ThroughputGate
    private let calls: NodeCalls
    private let metadata: PublishedMetadata
    private let platform: NodePlatform
    private let log: Logger
    private let division = Mutex(LeaseDivision())
    private let published: Mutex<Status>
    private var layers: ConfigLayers
    private var configuration = ThroughputConfiguration()
    private var holder: LeaseHolder
    private var timer: TimerID?
    private var isStopped = false

    private static let call = NodeCallKind(32, "leases")

    /// Thread-safe.
    package var status: Status { self.published.withLock { $0 } }

    package init(
        configuration: BrokerConfiguration, gate: ThroughputGate, calls: NodeCalls, metadata: PublishedMetadata,
        platform: NodePlatform, log: Logger, metrics: MetricRegistry
    ) {
        (self.gate, self.calls, self.metadata, self.platform, self.log) = (gate, calls, metadata, platform, log)
        self.layers = configuration.layers
        self.holder = LeaseHolder(localID: configuration.nodeID)
        self.published = Mutex(Status(plan: ThroughputPlan(self.configuration), rates: nil))
        calls.serve(Self.call) { [weak self] payload, reply in
            reply(self?.answer(payload) ?? .failure(.refused(.brokerNotAvailable)))
        }
        self.register(in: metrics)
    }

    package func start() { self.follow(self.metadata.current.image) }

    package func committed(_ publication: MetadataPublication, controller: NodeID) {
        if publication.delta.changedConfigurations.contains(.defaultBroker) { self.follow(publication.image) }
    }

    package func stop(completion: @escaping @Sendable () -> Void) {
        self.isStopped = true
        completion()
    }

    private var activeBrokers: [NodeID] {
        let image = self.metadata.current.image
        return image.brokerIDs.filter(image.isActive)
    }

    private func follow(_ image: MetadataImage) {
        self.layers.dynamicDefault = image.configuration(of: .defaultBroker)
        let configuration = ThroughputConfiguration(self.layers)
        guard configuration != self.configuration else { return }
        self.configuration = configuration
        let isQueued = self.platform.pool.submit {
            let plan = ThroughputPlan(configuration, zonesIn: self.platform.fileSystem)
            self.platform.control.execute { self.adopt(plan) }
        }
        if !isQueued { self.adopt(ThroughputPlan(configuration)) }
    }

    private func adopt(_ plan: ThroughputPlan) {
        guard plan.configuration == self.configuration else { return }
        for schedule in plan.ignoredSchedules {
            self.log.error(
                "a throughput schedule is ignored, because its time zone cannot be read; install tzdata and restart",
                ["schedule": LogValue(schedule.name), "zone": LogValue(schedule.zone)])
        }
        self.published.withLock { $0.plan = plan }
        if self.timer == nil { self.renew() }
    }

    private func renew() {
        let (loop, plan) = (self.platform.control, self.status.plan)
        self.timer = nil
        guard plan.configuration.hasRates, !self.isStopped else {
            self.published.withLock { $0 = Status(plan: plan, rates: nil) }
            return self.gate.follow(nil, now: loop.now)
        }
        self.timer = loop.schedule(after: LeaseHolder.interval) { [weak self] in self?.renew() }
        let limits = plan.limits(at: self.platform.clock.wall)
        let renewal = self.holder.renew(
            ceilings: ByDirection { limits[$0].ceiling }, used: self.gate.takeUse(now: loop.now),
            brokers: self.activeBrokers, now: loop.now)
        self.publish()
        guard let (request, divider) = renewal else { return }
        self.calls.call(Self.call, request.bytes, to: divider, timeout: LeaseHolder.interval) { result in
            // Without an answer the lease runs out, and the broker falls back to an equal share.
            guard case .success(let payload) = result, case .success(let answer) = Self.message(payload) else { return }
            loop.execute {
                self.holder.granted(answer, now: loop.now)
                if self.timer != nil { self.publish() }
            }
        }
    }

    private func publish() {
        let now = self.platform.control.now
        let (leases, rates) = (self.holder.leases(at: now), self.holder.clusterRates(at: now))
        self.gate.follow(leases, now: now)
        self.published.withLock { status in
            status.leases = leases
            status.rates = rates
            status.throttles = self.holder.clusterThrottles
        }
    }

    /// On any thread.
    private func answer(_ payload: ByteSlice) -> Result<ByteSlice, NodeCallError> {
        let (brokers, now) = (self.activeBrokers, self.platform.clock.monotonic)
        return Self.message(payload).map { request in
            self.division.withLock { $0.grant(request, among: brokers, now: now) }.bytes
        }
    }

    private static func message(_ payload: ByteSlice) -> Result<LeaseMessage, NodeCallError> {
        do {
            return .success(try LeaseMessage(payload))
        } catch {
            return .failure(.refused(.invalidRequest))
        }
    }

    private func register(in metrics: MetricRegistry) {
        func samples(
            _ value: @escaping @Sendable (Status, ThroughputPlan.Limit, Direction) -> Double?
        ) -> @Sendable () -> [MetricRegistry.Sample] {
            { [weak self] in
                guard let self else { return [] }
                let status = self.status
                let limits = status.plan.limits(at: self.platform.clock.wall)
                return Direction.allCases.compactMap { direction in
                    value(status, limits[direction], direction).map { (["direction": direction.rawValue], $0) }
                }
            }
        }
        metrics.gauges(
            "apus_throughput_reserved_bytes_per_second", "The reserved rate of the cluster, with its schedules.",
            samples: samples { _, limit, _ in limit.reserved.map(Double.init) })
        metrics.gauges(
            "apus_throughput_ceiling_bytes_per_second", "The rate at which the clients of the cluster are throttled.",
            samples: samples { _, limit, _ in limit.ceiling.map(Double.init) })
        metrics.gauges(
            "apus_throughput_lease_bytes_per_second", "This broker's part of the ceiling.",
            samples: samples { status, _, direction in status.leases[direction]?.rate })
        metrics.gauges(
            "apus_throughput_used_bytes_per_second", "The rate of all clients of the cluster, if it has a limit.",
            samples: samples { status, _, direction in status.rates.map { Double($0[direction]) } })
    }
}
