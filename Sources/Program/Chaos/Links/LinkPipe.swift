package import Core

/// One direction of a proxied connection: the data that was read but not sent yet, and when to send it.
///
/// Data is sent in order, after the latency has passed and not faster than the bandwidth.
package struct LinkPipe: Sendable {
    private struct Piece: Sendable {
        var bytes: [UInt8]
        var due: Instant
    }

    /// The maximum amount of data before reading pauses. The sender's socket then fills up, as in a real network.
    package static let bytesMax = 256 << 10

    private var pieces: [Piece] = []
    /// The number of sent bytes of the first piece.
    private var position = 0
    private var sendableAt: Instant?
    package private(set) var byteCount = 0
    /// The sender has closed its side.
    package var hasEnded = false
    /// The receiver was notified of the end.
    package var isEndPassedOn = false

    package init() {}

    package var isEmpty: Bool { self.byteCount == 0 }

    package var hasRoom: Bool { self.byteCount < Self.bytesMax }

    /// Adds data that was read at `now`.
    package mutating func append(_ bytes: some Sequence<UInt8>, now: Instant, latency: Interval) {
        let piece = Piece(bytes: Array(bytes), due: max(now + latency, self.pieces.last?.due ?? now))
        guard !piece.bytes.isEmpty else { return }
        self.byteCount += piece.bytes.count
        self.pieces.append(piece)
    }

    /// When the next data has to be sent; nil if there is none.
    package var due: Instant? {
        guard let first = self.pieces.first else { return nil }
        return self.sendableAt.map { max($0, first.due) } ?? first.due
    }

    /// Passes data to `send`, which returns the number of accepted bytes, until it accepts fewer or nothing is due.
    package mutating func pass(
        now: Instant, bytesPerSecond: Int?, send: (UnsafeRawBufferPointer) -> Int
    ) {
        while let due = self.due, due <= now, let first = self.pieces.first {
            // At most the amount for a tenth of a second, so that a slow link transfers evenly.
            let share = bytesPerSecond.map { max(1, $0 / 10) } ?? .max
            let end = min(first.bytes.count, self.position + min(share, first.bytes.count))
            let wanted = end - self.position
            let taken = first.bytes.withUnsafeBytes { send(UnsafeRawBufferPointer(rebasing: $0[self.position..<end])) }
            precondition(taken >= 0 && taken <= wanted, "the number of sent bytes is invalid")
            self.byteCount -= taken
            self.position += taken
            if self.position == first.bytes.count {
                self.pieces.removeFirst()
                self.position = 0
            }
            self.sendableAt = bytesPerSecond.map { rate in
                now + Interval(nanoseconds: Int64(Double(taken) / Double(rate) * 1e9))
            }
            if taken < wanted { return }
        }
    }
}
