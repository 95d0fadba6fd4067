import Core
import Replicas
import Replication
import Serving
import System

/// Suspends a produce request while one of its partitions is taken over. The partition wakes it like a fetch.
///
/// Runs on the data loop of its connection.
final class TakeoverWait: DelayedFetch {
    private let partition: Partition
    private let loop: ServingLoop
    private let id: FetchWaiterID
    private let token: FetchWaitToken
    private var timer: TimerID?
    private let deadline: Instant
    private var resume: (() -> Void)?

    /// Nil if the request cannot or need not wait. Otherwise `start` must follow in the same turn of the loop.
    ///
    /// - Parameter deadline: when the wait ends at the latest.
    init?(for partition: Partition, on loop: ServingLoop, until deadline: Instant) {
        let now = loop.loop.now
        let id = FetchWaiterID(rawValue: loop.confined.nextWaiterNumber())
        guard now < deadline, let token = partition.awaitTakeover(id, now: now) else { return nil }
        self.partition = partition
        self.loop = loop
        self.id = id
        self.token = token
        self.deadline = deadline
    }

    /// Calls `resume` once, when the request should try the partition again.
    func start(resume: @escaping () -> Void) {
        self.resume = resume
        self.loop.confined.fetches[self.id] = self
        self.timer = self.loop.loop.schedule(at: self.deadline) {
            self.timer = nil
            self.answerSoon()
        }
    }

    func wake(inRound round: UInt64) { self.answerSoon() }

    func answerSoon() {
        if let timer = self.timer.take() { self.loop.loop.cancel(timer) }
        self.partition.cancelFetch(self.token)
        self.loop.confined.fetches[self.id] = nil
        self.resume.take()?()
    }

    func releaseFollower() {}
}
