import Configuration
import Core
import Inspection
import Metadata
import Networking
import System

/// The part of inspection that every broker does: it examines itself and answers the inspector. Runs on the service loop.
final class BrokerWatch: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the service loop only.

    let sources = FindingSources()
    private let parts: InspectorParts
    private let prober: Prober
    private let history: HistoryLog
    private let network: Network
    private var checks: NodeHealthChecks
    private var latest: BrokerHealth?
    private var others = CheckResults()
    /// The advertised addresses that did not answer.
    private var addresses: [Observation] = []
    private var isProbingAddresses = false
    private var totals = NodeSample.Totals()

    init(_ parts: InspectorParts, prober: Prober, history: HistoryLog, network: Network) {
        self.parts = parts
        self.prober = prober
        self.history = history
        self.network = network
        self.checks = NodeHealthChecks(broker: parts.configuration.nodeID, pace: parts.pace)
    }

    /// The answer to the inspector. It is ready at once, so that a disk which hangs cannot delay it.
    var health: BrokerHealth {
        let configuration = self.parts.configuration
        var health = self.latest ?? BrokerHealth(time: .none)
        health.time = self.parts.loop.clock.wall
        health.observations += self.others.observations + self.addresses
        health.observations += self.prober.check.observations(
            from: configuration.nodeID, zone: configuration.rack, pace: self.parts.pace)
        health.unknownChecks = self.others.unknownChecks.sorted()
        health.firstGoodRound = self.prober.check.firstGoodRound
        return health
    }

    /// Called once in each interval.
    func examine() {
        let loop = self.parts.loop
        self.parts.environment.measure { sample in loop.execute { self.measured(sample) } }
        self.others = self.sources.observe(at: loop.clock.wall)
        self.probeAddresses()
    }

    private func measured(_ sample: NodeSample) {
        let time = self.parts.loop.clock.wall
        self.latest = self.checks.examine(sample, now: self.parts.loop.now, time: time)
        let traffic = TrafficSample(
            bytesIn: sample.totals.bytesIn - self.totals.bytesIn,
            bytesOut: sample.totals.bytesOut - self.totals.bytesOut)
        self.totals = sample.totals
        guard traffic.bytesIn > 0 || traffic.bytesOut > 0 else { return }
        self.history.keep(
            HistoryRecord(kind: .traffic, time: time, key: "\(self.parts.configuration.nodeID)", value: traffic.json))
    }

    private func probeAddresses() {
        let (image, id, pace) = (self.parts.image, self.parts.configuration.nodeID, self.parts.pace)
        guard image.isProber(id) else { return self.addresses = [] }
        guard !self.isProbingAddresses else { return }
        self.isProbingAddresses = true
        let (loop, timeout) = (self.parts.loop, AddressProbe.timeout + AddressProbe.timeout)
        let endpoints = AddressProbe.endpoints(
            in: image, besides: self.parts.configuration.listeners.interBrokerName ?? "")
        let collected = CollectedParts<Observation?>(count: endpoints.count, within: timeout, on: loop) { seen in
            self.addresses = seen.compactMap(\.self)
            self.isProbingAddresses = false
        }
        for (index, (broker, endpoint)) in endpoints.enumerated() {
            AddressProbe.run(endpoint, network: self.network, loop: loop) { failure in
                let seen = failure.map {
                    ProbeCheck.unreachable(
                        "\(endpoint.host):\(endpoint.port)", listener: endpoint.name, of: broker, from: id, reason: $0,
                        pace: pace)
                }
                collected.add(seen, at: index)
            }
        }
    }
}
