import Configuration
import Core
import System

/// The lines of one batch on their way to the output. It knows which of them are written.
///
/// A reader like `head` takes more from a pipe than it uses. So a member's pipe gets the lines in steps, and the last line of a
/// step only after the reader has taken the others. A reader that comes back for that line has used them.
struct PendingOutput {
    /// The owner appends a line, and then calls `endLine`.
    var bytes: [UInt8] = []
    /// The records that were written whole, of all batches.
    private(set) var printedCount = 0
    /// Why the output cannot be written.
    var error: CInt?
    /// Whether lines count as written only when the reader has taken their step.
    private(set) var awaitsReader = false
    /// Whether a step also counts as written while it is in a pipe whose reader has not gone.
    var trustsReader = false
    private let terminal: Terminal
    /// Where each record's line ends in `bytes`.
    private var lines: [(end: Int, offset: Offset)] = []
    /// Where the first line begins. The rest of a line that `cut` has left comes before it.
    private var start = 0
    private var position = 0
    /// The step in progress: where its last line begins and ends, and the end of the bytes that the pipe has got.
    private var step: (lastLine: Int, end: Int, sent: Int)?
    /// What the pipe held at the last `stall`, and since when. Nil after a write.
    private var unread: (count: Int, since: Instant)?

    /// How long `cut` waits. It leaves time to acknowledge within the 5 s in which a member leaves.
    private static let cutMax = Interval.seconds(2)
    /// A step has one line for this many that were printed. That limits what a reader that ends gets twice.
    private static let printedPerStepLine = 100

    init(_ terminal: Terminal) {
        self.terminal = terminal
    }

    var isEmpty: Bool { self.bytes.isEmpty }

    /// The first record that is not written whole.
    var firstUnwritten: Offset? { self.lines.dropFirst(self.lineCount(before: self.position)).first?.offset }

    /// Whether the pipe has got all lines.
    var isInPipe: Bool { self.step?.sent == self.bytes.count }

    /// For how long lines have waited while the reader has taken nothing. It measures from call to call.
    mutating func stall(now: Instant) -> Interval {
        guard self.awaitsReader, !self.isEmpty else { return Interval.zero }
        let count = self.terminal.unreadCount
        if let unread = self.unread, unread.count == count { return now - unread.since }
        self.unread = (count, now)
        return Interval.zero
    }

    /// Has no effect on a file or a terminal.
    mutating func awaitReader() { self.awaitsReader = self.terminal.hasReader }

    mutating func endLine(of offset: Offset) { self.lines.append((self.bytes.count, offset)) }

    /// Writes what the output takes until `deadline`; everything if that is nil.
    mutating func write(until deadline: Instant?) {
        let countBefore = self.position == 0 ? 0 : self.lineCount(before: self.position)
        while self.waitForReader(until: deadline), self.position < self.bytes.count, self.error == nil {
            let step = self.step ?? self.nextStep
            var end = step.sent < step.lastLine ? step.lastLine : step.end
            if let deadline {
                let room = self.terminal.room(withinMilliseconds: (deadline - MonotonicClock.now()).milliseconds)
                if room == 0 { break }
                end = step.sent + min(room, end - step.sent)
                // Only a line that is longer than the room is split.
                if let line = self.lines.prefix(self.lineCount(before: end)).last, line.end > step.sent {
                    end = line.end
                }
            }
            let isAll = end - step.sent == self.bytes.count
            self.error = self.terminal.tryWriting(isAll ? self.bytes : Array(self.bytes[step.sent..<end]))
            guard self.error == nil else { break }
            self.unread = nil
            if self.awaitsReader { self.step = (step.lastLine, step.end, end) } else { self.position = end }
        }
        if self.position == 0, !self.isEmpty { return }
        self.printedCount += self.lineCount(before: self.position) - countBefore
        if self.position == self.bytes.count { self.forgetLines() }
    }

    /// Discards the lines that are not begun, and waits briefly to complete the line or step that is. If that fails, its rest stays.
    ///
    /// - Returns: the first record that is not written whole.
    mutating func cut() -> Offset? {
        let begun = self.step?.end ?? self.position
        var count = self.lineCount(before: begun)
        if count < self.lines.count, begun > self.end(ofLines: count) { count += 1 }
        let discarded = self.lines.dropFirst(count).first?.offset
        let surplus = self.bytes.count - self.end(ofLines: count)
        self.bytes.removeLast(surplus)
        self.lines = Array(self.lines.prefix(count))
        self.write(until: MonotonicClock.now() + Self.cutMax)
        let first = self.firstUnwritten ?? discarded
        self.forgetLines()
        return first
    }

    /// Returns whether more can be written, and ends a step that the reader has taken.
    private mutating func waitForReader(until deadline: Instant?) -> Bool {
        guard let step = self.step, step.sent == step.lastLine || step.sent == step.end else { return true }
        let left: Int64 = deadline.map { ($0 - MonotonicClock.now()).milliseconds } ?? 0
        _ = self.terminal.isDrained(withinMilliseconds: self.error == nil ? left : 0)
        // A reader may take its last line just before it goes, so the pipe is examined after the error.
        let error: CInt? = self.error ?? self.terminal.outputError
        guard self.terminal.isDrained(withinMilliseconds: 0) || (self.trustsReader && error == nil) else {
            self.error = error
            return false
        }
        if step.sent == step.end {
            self.position = step.end
            self.step = nil
        }
        // A reader that never makes the member wait must not keep it from its heartbeats.
        return left > 0
    }

    private var nextStep: (lastLine: Int, end: Int, sent: Int) {
        guard self.awaitsReader else { return (self.position, self.bytes.count, self.position) }
        let written = self.lineCount(before: self.position)
        let count = min(written + max(1, self.printedCount / Self.printedPerStepLine), self.lines.count)
        return (self.end(ofLines: count - 1), self.end(ofLines: count), self.position)
    }

    private func lineCount(before position: Int) -> Int { self.lines.partitioningIndex { $0.end > position } }

    private func end(ofLines count: Int) -> Int { self.lines.prefix(count).last?.end ?? self.start }

    private mutating func forgetLines() {
        self.bytes.removeFirst(self.position)
        self.lines.removeAll(keepingCapacity: true)
        self.start = self.bytes.count
        let removed = self.position
        self.step = self.step.map { ($0.lastLine - removed, $0.end - removed, $0.sent - removed) }
        self.position = 0
    }
}
