import Core
import Networking

/// A machine with an address, a zone, clocks and a disk. It runs one process at a time and survives its processes.
package final class SimulatedMachine {
    package let name: String
    package let zone: String
    /// The IP address.
    package let address: String
    package let index: Int
    package var clock: HostClock
    /// The current slowdowns of the processor and the disk.
    package var processorSlowdowns = Slowdowns()
    package var diskSlowdowns = Slowdowns()
    /// The minimum and maximum time that a job waits for the disk, in nanoseconds.
    package var diskDelays: ClosedRange<Int64> = 10_000...200_000
    /// The maximum time for one disk operation on a slow disk, in nanoseconds, and for all those of one iteration or job.
    static let diskDelayMax: Int64 = 5_000_000_000
    /// The number of faults that make flushes hang, and of those among them that make writes hang too.
    private(set) var hangs = (flushes: 0, writes: 0)
    /// The running process.
    package internal(set) var host: SimulatedHost?
    /// Without power, the machine does not respond. With power but without a process, it refuses connections.
    package internal(set) var hasPower = true

    var listeners: [UInt16: SimulatedListener] = [:]
    private var nextPort: UInt16 = 32_768

    init(name: String, zone: String, address: String, index: Int, clock: HostClock) {
        self.name = name
        self.zone = zone
        self.address = address
        self.index = index
        self.clock = clock
    }

    /// Draws the duration of a disk operation in nanoseconds.
    func diskDelay(_ random: inout SeededRandom) -> Int64 {
        let longest = min(self.diskDelays.upperBound * self.diskSlowdowns.factor, Self.diskDelayMax)
        let span = UInt64(longest - self.diskDelays.lowerBound)
        return self.diskDelays.lowerBound + Int64(random.next() % (span + 1))
    }

    /// Returns a function that lets the disk go on.
    package func hangDisk(withWrites: Bool) -> () -> Void {
        self.hangs.flushes += 1
        if withWrites { self.hangs.writes += 1 }
        return {
            self.hangs.flushes -= 1
            if withWrites { self.hangs.writes -= 1 }
            if self.hangs.flushes == 0 { self.host?.unblock() } else { self.host?.continueWork() }
        }
    }

    /// Returns an unused port.
    func takePort() -> UInt16 {
        repeat {
            self.nextPort = self.nextPort == .max ? 32_768 : self.nextPort + 1
        } while self.listeners[self.nextPort] != nil
        return self.nextPort
    }
}

/// The slowdown of a processor or disk. If several slowdowns overlap, the largest applies until the last one ends.
package struct Slowdowns: Hashable, Sendable {
    /// The factor by which everything takes longer; at least 1.
    package private(set) var factor: Int64 = 1
    private var factors: [Int64] = []

    package init() {}

    package mutating func begin(_ factor: Int64) {
        precondition(factor >= 1, "the factor must be at least 1")
        self.factors.append(factor)
        self.factor = max(self.factor, factor)
    }

    package mutating func end(_ factor: Int64) {
        guard let index = self.factors.firstIndex(of: factor) else {
            preconditionFailure("no slowdown by \(factor) has started")
        }
        self.factors.remove(at: index)
        self.factor = self.factors.max() ?? 1
    }
}
