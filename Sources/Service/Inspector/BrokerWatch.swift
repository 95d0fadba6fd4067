import Alerts
import ApusCore
import ClusterMetadata
import Configuration
import EventLoop
import Inspection
import Networking
import Telemetry

/// The part of inspection that every broker does: it examines itself, answers the inspector, and calls for help if no
/// inspection is committed. Runs on the service loop.
final class BrokerWatch: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the service loop only.

    let sources = FindingSources()
    private let parts: InspectorParts
    private let prober: Prober
    private let history: HistoryLog
    private let network: Network
    private let postOffice: PostOffice
    private let isCallingForHelp: Gauge
    private var checkup: BrokerCheckup
    private var help: HelpCall
    private var latest: BrokerHealth?
    private var others = Sighting()
    /// The advertised addresses that did not answer.
    private var addresses: [Observation] = []
    private var isProbingAddresses = false
    private var traffic = BrokerVitals.Totals()

    init(_ parts: InspectorParts, prober: Prober, history: HistoryLog, network: Network) {
        let (id, clock) = (parts.configuration.nodeID, parts.loop.clock)
        self.parts = parts
        self.prober = prober
        self.history = history
        self.network = network
        self.checkup = BrokerCheckup(broker: id, pace: parts.pace)
        self.help = HelpCall(broker: id, interval: parts.pace.interval, now: clock.monotonic, time: clock.wall)
        self.isCallingForHelp = parts.metrics.gauge(
            "apus_inspection_overdue", "1 while this broker sees no committed inspections.")
        self.postOffice = PostOffice(
            loop: parts.loop, metadata: parts.metadata, post: parts.surroundings.post, log: parts.log,
            metrics: parts.metrics)
        self.postOffice.outbox = self
    }

    /// This broker's finding that the cluster cannot inspect itself; nil while it can.
    var callForHelp: Finding? { self.help.finding }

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

    /// The broker serves. The time that it took to start is not one without inspections.
    func begin() { self.inspected(at: self.parts.loop.clock.wall) }

    func inspected(at time: Timestamp) {
        let wasCalling = self.help.finding != nil
        self.help.inspected(at: time, now: self.parts.loop.now)
        guard wasCalling else { return }
        self.isCallingForHelp.set(0)
        self.parts.log.info("the cluster inspects itself again")
        self.postOffice.work()
    }

    /// Called once in each interval.
    func examine() {
        let loop = self.parts.loop
        self.parts.surroundings.measure { vitals in loop.execute { self.measured(vitals) } }
        self.others = self.sources.observe(at: loop.clock.wall)
        self.probeAddresses()
    }

    /// Calls for help if that is due. A cluster that has never had an inspector is not yet broken.
    func listen(reason: String) {
        let (image, loop) = (self.parts.image, self.parts.loop)
        guard image.topic(named: InternalTopic.management) != nil else { return self.begin() }
        guard
            self.help.look(
                receivers: Destination.all(in: image).map(\.receiver), reason: reason, now: loop.now,
                time: loop.clock.wall)
        else {
            return
        }
        self.isCallingForHelp.set(1)
        self.parts.log.error(
            "the cluster cannot inspect itself; notifying the default receivers", ["cause": LogValue(reason)])
        self.postOffice.work()
    }

    private func measured(_ vitals: BrokerVitals) {
        let time = self.parts.loop.clock.wall
        self.latest = self.checkup.examine(vitals, now: self.parts.loop.now, time: time)
        let sample = TrafficSample(
            bytesIn: vitals.totals.bytesIn - self.traffic.bytesIn,
            bytesOut: vitals.totals.bytesOut - self.traffic.bytesOut)
        self.traffic = vitals.totals
        guard sample.bytesIn > 0 || sample.bytesOut > 0 else { return }
        self.history.keep(
            HistoryRecord(kind: .traffic, time: time, key: "\(self.parts.configuration.nodeID)", value: sample.json))
    }

    private func probeAddresses() {
        let (image, id, pace) = (self.parts.image, self.parts.configuration.nodeID, self.parts.pace)
        guard image.isProber(id) else { return self.addresses = [] }
        guard !self.isProbingAddresses else { return }
        self.isProbingAddresses = true
        let gathering = Gathering<[Observation]>([], on: self.parts.loop)
        for (broker, endpoint) in AddressProbe.endpoints(
            in: image, besides: self.parts.configuration.listeners.interBrokerName ?? "")
        {
            let part = gathering.expect()
            AddressProbe.run(endpoint, network: self.network, loop: self.parts.loop) { failure in
                let seen = failure.map {
                    ProbeCheck.unreachable(
                        "\(endpoint.host):\(endpoint.port)", listener: endpoint.name, of: broker, from: id, reason: $0,
                        pace: pace)
                }
                part { $0 += [seen].compactMap(\.self) }
            }
        }
        gathering.finish(within: AddressProbe.timeout + AddressProbe.timeout) {
            (self.addresses, self.isProbingAddresses) = ($0, false)
        }
    }
}

extension BrokerWatch: Outbox {
    func pickUp(for receivers: [Receiver], completion: @escaping @Sendable (Mail?) -> Void) {
        completion(self.help.mail)
    }

    func delivered(_ notification: Notification, completion: @escaping @Sendable (Bool) -> Void) {
        self.help.delivered(notification)
        completion(true)
    }
}
