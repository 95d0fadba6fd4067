import ApusCore
import CommandLineArguments
import EventLoop

/// The lines of one batch on their way to the output. It knows which of them are written.
struct PendingOutput {
    /// The owner appends a line, and then calls `endLine`.
    var bytes: [UInt8] = []
    /// The records that were written whole, of all batches.
    private(set) var printedCount = 0
    /// Why the output cannot be written.
    var error: CInt?
    /// How much longer the waits for the reader of a pipe may take in all.
    private var patience = Interval.zero
    private let terminal: Terminal
    /// Where each record's line ends in `bytes`.
    private var lines: [(end: Int, offset: Offset)] = []
    /// Where the first line begins. The rest of a line that `cut` has left comes before it.
    private var start = 0
    private var position = 0
    /// The bytes from `position` on that are in the pipe. They do not count as written yet.
    private var unreadCount = 0

    /// How long `cut` waits. It leaves time to acknowledge within the 5 s in which a member leaves.
    private static let cutMax = Interval.seconds(2)
    /// A parent may read only after the command has ended. Less than `cutMax`, so that `cut` leaves no line undecided.
    private static let patienceMax = Interval.seconds(1)
    /// How long `drain` waits. It is enough for a reader like `jq`, and delays a parent that reads only after the end.
    private static let drainMax = Interval.seconds(2)

    init(_ terminal: Terminal) {
        self.terminal = terminal
    }

    var isEmpty: Bool { self.bytes.isEmpty }

    /// Whether a pipe gets one line at a time, which counts as written when the reader has taken it.
    var awaitsReader: Bool { self.patience > Interval.zero }

    /// The first record that is not written whole.
    var firstUnwritten: Offset? { self.lines.dropFirst(self.lineCount(before: self.position)).first?.offset }

    /// Keeps a reader like `head` from getting more lines than it wants.
    mutating func awaitReaderAtFirst() {
        if self.terminal.isPipe { self.patience = Self.patienceMax }
    }

    mutating func endLine(of offset: Offset) { self.lines.append((self.bytes.count, offset)) }

    /// Writes what the output takes until `deadline`; everything if that is nil.
    mutating func write(until deadline: Instant?) {
        let countBefore = self.position == 0 ? 0 : self.lineCount(before: self.position)
        while self.waitForReader(until: deadline), self.position < self.bytes.count, self.error == nil {
            var end = self.awaitsReader ? self.endOfCurrentLine : self.bytes.count
            if let deadline {
                let room = self.terminal.room(withinMilliseconds: (deadline - MonotonicClock.now()).milliseconds)
                if room == 0 { break }
                end = self.position + min(room, end - self.position)
                // Only a line that is longer than the room is split.
                if let line = self.lines.prefix(self.lineCount(before: end)).last, line.end > self.position {
                    end = line.end
                }
            }
            let isAll = end - self.position == self.bytes.count
            self.error = self.terminal.tryWriting(isAll ? self.bytes : Array(self.bytes[self.position..<end]))
            guard self.error == nil else { break }
            if self.awaitsReader { self.unreadCount = end - self.position } else { self.position = end }
        }
        if self.position == 0, !self.isEmpty { return }
        self.printedCount += self.lineCount(before: self.position) - countBefore
        if self.position == self.bytes.count { self.forgetLines() }
    }

    /// Discards the lines that are not begun, and waits briefly to complete one that is. If that fails, its rest stays.
    ///
    /// - Returns: the first record that is not written whole.
    mutating func cut() -> Offset? {
        var count = self.lineCount(before: self.position)
        if count < self.lines.count, self.position + self.unreadCount > self.end(ofLines: count) { count += 1 }
        let discarded = self.lines.dropFirst(count).first?.offset
        let surplus = self.bytes.count - self.end(ofLines: count)
        self.bytes.removeLast(surplus)
        self.lines = Array(self.lines.prefix(count))
        self.write(until: MonotonicClock.now() + Self.cutMax)
        let first = self.firstUnwritten ?? discarded
        self.forgetLines()
        return first
    }

    /// Waits briefly until the reader of a pipe or a socket has taken the written records, or has gone.
    ///
    /// - Returns: whether records stay unread and need a warning.
    func drain() -> Bool {
        guard self.printedCount > 0, self.unreadCount == 0 else { return false }
        // A warning in the same pipe would be read only after the records, and would block if the pipe is full.
        guard !self.terminal.mixesErrorsWithResults else { return false }
        let deadline: Instant = MonotonicClock.now() + Self.drainMax
        while self.terminal.outputError == nil, MonotonicClock.now() < deadline {
            if self.terminal.isDrained(withinMilliseconds: 50) { return false }
        }
        return self.terminal.hasUnreadResults
    }

    /// Returns whether all bytes in the pipe count as written.
    private mutating func waitForReader(until deadline: Instant?) -> Bool {
        guard self.unreadCount > 0 else { return true }
        let began = MonotonicClock.now()
        let left: Int64 = deadline.map { ($0 - began).milliseconds } ?? 0
        let wait: Int64 = self.error == nil ? min(left, self.patience.milliseconds + 1) : 0
        _ = self.terminal.isDrained(withinMilliseconds: wait)
        let waited: Interval = MonotonicClock.now() - began
        self.patience = self.patience - waited
        // A reader may take its last line just before it goes, so the pipe is examined after the error.
        let error: CInt? = self.error ?? self.terminal.outputError
        if error != nil || self.awaitsReader, !self.terminal.isDrained(withinMilliseconds: 0) {
            self.error = error
            return false
        }
        self.position += self.unreadCount
        self.unreadCount = 0
        return true
    }

    private var endOfCurrentLine: Int {
        self.position < self.start ? self.start : self.end(ofLines: self.lineCount(before: self.position) + 1)
    }

    private func lineCount(before position: Int) -> Int { self.lines.partitioningIndex { $0.end > position } }

    private func end(ofLines count: Int) -> Int { self.lines.prefix(count).last?.end ?? self.start }

    private mutating func forgetLines() {
        self.bytes.removeFirst(self.position)
        self.lines.removeAll(keepingCapacity: true)
        self.start = self.bytes.count
        self.position = 0
    }
}
