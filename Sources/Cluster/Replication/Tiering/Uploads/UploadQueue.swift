package import Core

/// Admits the uploads of a broker, so that their memory and the rate of tiered topics stay within limits.
package struct UploadQueue: Sendable {
    package typealias Ticket = UInt64

    /// Uploads of one kind start in order, and never wait for those of another.
    package enum Kind: Int, CaseIterable, Sendable {
        /// The partition is not served until it is done.
        case takeover
        /// It frees the write-ahead log of the broker.
        case cloud
        case tiered
    }

    private struct Lane {
        var waiting: ArraySlice<(ticket: Ticket, byteCount: Int64)> = []
        var running: [Ticket: Int64] = [:]
        var byteCount: Int64 = 0
    }

    private let bytesMax: Int64
    private var lanes = Kind.allCases.map { _ in Lane() }
    /// The bytes of tiered topics that the rate limit had not allowed yet at `paidAt`.
    private var debt = 0.0
    private var paidAt = Instant(nanoseconds: 0)

    /// More uploads would only wait for connections.
    package static let countMax = 128

    /// - Parameter bytesMax: the memory for the uploads of one kind. A single upload may exceed it.
    package init(bytesMax: Int64) {
        self.bytesMax = bytesMax
    }

    package mutating func add(_ ticket: Ticket, _ kind: Kind, byteCount: Int64) {
        self.lanes[kind.rawValue].waiting.append((ticket, byteCount))
    }

    /// An admitted upload has ended, after `byteCount` bytes were read for it.
    package mutating func finished(_ ticket: Ticket, byteCount: Int64) {
        for index in self.lanes.indices {
            guard let estimate = self.lanes[index].running.removeValue(forKey: ticket) else { continue }
            self.lanes[index].byteCount -= estimate
            if index == Kind.tiered.rawValue { self.debt = max(0, self.debt + Double(byteCount - estimate)) }
        }
    }

    /// The uploads to start now, and when to ask again if the rate limit holds one back.
    ///
    /// - Parameter rate: `remote.log.manager.copy.max.bytes.per.second`; nil for no limit.
    package mutating func admit(rate: Int64?, now: Instant) -> (tickets: [Ticket], retryAt: Instant?) {
        let seconds = Double((now - self.paidAt).nanoseconds) / 1e9
        self.debt = rate.map { max(0, self.debt - Double($0) * seconds) } ?? 0
        self.paidAt = now
        var tickets: [Ticket] = []
        for index in self.lanes.indices {
            while let (ticket, byteCount) = self.lanes[index].waiting.first {
                let (count, used) = (self.lanes[index].running.count, self.lanes[index].byteCount)
                guard count == 0 || count < Self.countMax && used + byteCount <= self.bytesMax else { break }
                if index == Kind.tiered.rawValue, let rate {
                    // The limit may be raised, so no pause is longer than a second.
                    let pause = Int64(min(self.debt / Double(rate), 1) * 1000)
                    guard pause == 0 else { return (tickets, now + .milliseconds(pause)) }
                    self.debt += Double(byteCount)
                }
                self.lanes[index].waiting.removeFirst()
                self.lanes[index].running[ticket] = byteCount
                self.lanes[index].byteCount += byteCount
                tickets.append(ticket)
            }
        }
        return (tickets, nil)
    }
}
