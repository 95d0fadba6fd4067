import Core
import Testing

@testable import Replicas

@Suite("The pacing of large writes")
struct WritePacerTests {
    private var pacer = WritePacer()
    private let start = Instant(nanoseconds: 0)

    /// Returns the limit after each commit, in KiB.
    private mutating func commit(milliseconds times: [Int64]) -> [Int] {
        var limits: [Int] = []
        for time in times {
            self.pacer.journalCommitted(in: .milliseconds(time), hasLightWriter: true, now: self.start)
            limits.append(self.pacer.bytesMax >> 10)
        }
        return limits
    }

    @Test("The limit grows with fast commits and halves with slow ones, within its bounds")
    mutating func limit() {
        #expect(self.commit(milliseconds: [1, 1, 5, 1, 6, 6, 6]) == [640, 800, 1000, 1250, 625, 512, 512])
        #expect(self.commit(milliseconds: Array(repeating: 1, count: 30)).last == 32 << 10)
    }

    @Test("On a disk with a high latency, a commit is slow only beside its usual time")
    mutating func highLatency() {
        #expect(self.commit(milliseconds: [20, 80, 81]) == [640, 800, 512])
    }

    @Test("One commit without work does not make the others slow")
    mutating func outlier() {
        #expect(self.commit(milliseconds: [20, 0, 20, 20]) == [640, 800, 1000, 1250])
    }

    @Test("A disk that has become slower for good gets its limit back")
    mutating func slowerDisk() {
        let limits = self.commit(milliseconds: [1] + Array(repeating: 20, count: 2000))
        #expect(limits[100] == 512)
        #expect(limits.last == 32 << 10)
    }

    @Test("Only a light writer begins the pacing, which ends when it has stopped")
    mutating func pacedTime() {
        self.pacer.began(byteCount: 8 << 20)
        self.pacer.journalCommitted(in: .milliseconds(50), hasLightWriter: false, now: self.start)
        #expect(self.pacer.hasRoom)
        self.pacer.journalCommitted(in: .milliseconds(50), hasLightWriter: true, now: self.start)
        self.pacer.ended(byteCount: 1 << 20, now: self.start + .milliseconds(499))
        #expect(!self.pacer.hasRoom)
        self.pacer.ended(byteCount: 1 << 20, now: self.start + .milliseconds(500))
        #expect(self.pacer.hasRoom)
    }

    @Test("A light writer waits less than half as long beside eight heavy ones")
    func lightWriter() {
        let paced = QueueingDisk(megabytesPerSecond: 400, latency: .microseconds(100), hasLightWriter: true).run()
        let unpaced = QueueingDisk(megabytesPerSecond: 400, latency: .microseconds(100), hasLightWriter: false).run()
        #expect(paced.roundCount > 2 * unpaced.roundCount)
    }

    @Test(
        "Heavy writers keep their rate on local, distant and slow disks",
        arguments: [(400, 100), (2000, 2000), (100, 10_000)] as [(Int64, Int64)])
    func heavyWriters(megabytesPerSecond: Int64, microseconds: Int64) {
        let counts = [true, false].map {
            QueueingDisk(
                megabytesPerSecond: megabytesPerSecond, latency: .microseconds(microseconds), hasLightWriter: $0
            ).run().largeCount
        }
        #expect(counts[0] * 10 > counts[1] * 8)
    }
}

/// Runs a `WriteQueue` in virtual time, on a disk that transfers its requests in order and answers each after a latency.
/// Eight logs write 1 MiB at a time, and one writes through the journal. Each writes again when its commit has ended.
private final class QueueingDisk {
    private typealias Queue = WriteQueue<Int, Int>

    private struct Commit {
        let turn: Queue.Turn
        let began: Instant
        /// The bytes that are not written yet; nil once the flush has begun.
        var rest: Int?
        var answered: Instant
    }

    private static let lightLog = 0

    private let megabytesPerSecond: Int64
    private let latency: Interval
    private let hasLightWriter: Bool
    private var queue = Queue()
    private var commits: [Commit] = []
    private var now = Instant(nanoseconds: 0)
    private var busyUntil = Instant(nanoseconds: 0)

    /// - Parameter hasLightWriter: false if the log in the journal is internal.
    init(megabytesPerSecond: Int64, latency: Interval, hasLightWriter: Bool) {
        self.megabytesPerSecond = megabytesPerSecond
        self.latency = latency
        self.hasLightWriter = hasLightWriter
    }

    /// Counts the commits of five seconds, after a probe on the idle disk.
    func run() -> (roundCount: Int, largeCount: Int) {
        var counts = (roundCount: 0, largeCount: 0)
        self.queue.journalCommitted(in: self.latency + self.latency, hasLightWriter: false, now: self.now)
        for log in 0...8 { self.append(to: log) }
        let end = self.now + .seconds(5)
        while self.now < end, !self.commits.isEmpty {
            self.commits.sort { $0.answered > $1.answered }
            let commit = self.commits.removeLast()
            self.now = commit.answered
            guard commit.rest == nil else {
                self.request(commit)
                continue
            }
            if commit.turn.log == Self.lightLog {
                counts.roundCount += 1
                self.queue.journalCommitted(
                    in: self.now - commit.began, hasLightWriter: self.hasLightWriter, now: self.now)
                self.queue.pauseRounds()
            } else {
                counts.largeCount += 1
            }
            self.queue.finished(commit.turn, now: self.now)
            self.append(to: commit.turn.log)
        }
        return counts
    }

    private func append(to log: Int) {
        let isLight = log == Self.lightLog
        self.queue.add(log, byteCount: isLight ? 4096 : 1 << 20, lane: isLight ? .journal : .own, waiter: nil)
        var turns = self.queue.needsRoundWorker() ? self.queue.nextRound() : []
        while let next = self.queue.next() { turns.append(next.turn) }
        for turn in turns {
            self.request(Commit(turn: turn, began: self.now, rest: turn.byteCount, answered: self.now))
        }
    }

    /// Gives the disk the next write of a commit, or its flush.
    private func request(_ commit: Commit) {
        var commit = commit
        let rest = commit.rest ?? 0
        let byteCount = min(rest, commit.turn.callBytesMax)
        commit.rest = rest > 0 ? rest - byteCount : nil
        let transfer = Interval(nanoseconds: Int64(byteCount) * 1000 / self.megabytesPerSecond)
        self.busyUntil = max(self.busyUntil, self.now) + transfer
        commit.answered = self.busyUntil + self.latency
        self.commits.append(commit)
    }
}
