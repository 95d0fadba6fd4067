import Core
import Replication
import System

/// Drives the `UploadQueue` of a broker.
final class UploadAdmission: @unchecked Sendable {
    // Unchecked: only the loop of the `RemoteTier` accesses it.
    /// `remote.log.manager.copy.max.bytes.per.second`; nil for no limit.
    var rate: Int64?
    private let loop: EventLoop
    private var queue: UploadQueue
    private var waiting: [UploadQueue.Ticket: (scope: CancellationScope, start: (UploadQueue.Ticket) -> Void)] = [:]
    private var nextTicket: UploadQueue.Ticket = 0
    private var timer: TimerID?

    /// - Parameter bytesMax: the memory for the uploads of one kind.
    init(loop: EventLoop, bytesMax: Int) {
        self.loop = loop
        self.queue = UploadQueue(bytesMax: Int64(bytesMax))
    }

    /// Calls `start` when the upload has its turn, unless the scope is cancelled by then. `finished` must follow.
    func add(
        _ kind: UploadQueue.Kind, byteCount: Int64, for scope: CancellationScope,
        start: @escaping (UploadQueue.Ticket) -> Void
    ) {
        self.nextTicket += 1
        self.waiting[self.nextTicket] = (scope, start)
        self.queue.add(self.nextTicket, kind, byteCount: byteCount)
        self.admit(at: self.loop.now)
    }

    func finished(_ ticket: UploadQueue.Ticket, byteCount: Int64) {
        self.queue.finished(ticket, byteCount: byteCount)
        self.admit(at: self.loop.now)
    }

    func abandon() { self.waiting = [:] }

    /// Uploads start from a timer, so that the caller is never entered again.
    private func admit(at instant: Instant) {
        if let timer = self.timer { self.loop.cancel(timer) }
        self.timer = self.loop.schedule(at: instant) {
            self.timer = nil
            let (tickets, retryAt) = self.queue.admit(rate: self.rate, now: self.loop.now)
            if let retryAt { self.admit(at: retryAt) }
            for ticket in tickets {
                guard let (scope, start) = self.waiting.removeValue(forKey: ticket) else { continue }
                if scope.isCancelled { self.finished(ticket, byteCount: 0) } else { start(ticket) }
            }
        }
    }
}
