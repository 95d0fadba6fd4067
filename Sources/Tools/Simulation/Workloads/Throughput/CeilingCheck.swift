import Core
import Replication

/// Measures the rates of some `BusyClient`s, and reports a broker that gives them more than the ceiling.
struct CeilingCheck {
    private let context: WorkloadContext
    /// The transfers that began in the last `window`.
    private var recent: [BusyClient.Transfer] = []
    /// The processes that have throttled. A broker that has just started may not have its lease yet.
    private var limited = ByDirection<Set<BusyClient.Process>>(produce: [], fetch: [])

    /// In bytes per second, for each direction: ten batches.
    static let ceiling = 10 * BusyClient.batchBytes
    private static let windowSeconds = 4
    static let window = Interval.seconds(Int64(windowSeconds))

    init(_ context: WorkloadContext) { self.context = context }

    mutating func take(_ transfer: BusyClient.Transfer) {
        let (direction, process, now) = (transfer.direction, transfer.process, self.context.world.now)
        if transfer.isThrottled, self.limited[direction].insert(process).inserted {
            self.recent.removeAll { $0.direction == direction && $0.process == process }
        }
        self.recent.append(transfer)
        self.recent.removeAll { $0.began < now - Self.window }
        if self.limited[direction].contains(process) { self.checkCeiling(direction, of: process) }
    }

    /// The rate in the last `window`, in percent of the ceiling.
    func percent(_ direction: Direction) -> Int {
        let start = self.context.world.now - Self.window
        let count = self.recent.count { $0.direction == direction && $0.began >= start }
        return 100 * count * BusyClient.batchBytes / (Self.ceiling * Self.windowSeconds)
    }

    /// Brokers that cannot reach each other may exceed the ceiling together, but none does alone. A bucket holds one second,
    /// and another second covers the batches that are served on credit.
    private func checkCeiling(_ direction: Direction, of process: BusyClient.Process) {
        let bytes = self.recent.count { $0.direction == direction && $0.process == process } * BusyClient.batchBytes
        guard bytes > (Self.windowSeconds + 2) * Self.ceiling else { return }
        self.context.watch.report(
            Violation(
                .keptCeiling,
                "broker \(process.broker) let clients \(direction) \(bytes) bytes in \(Self.windowSeconds) s "
                    + "with a ceiling of \(Self.ceiling) bytes per second"))
    }
}
