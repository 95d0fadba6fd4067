import CCurl
package import Core
import Glibc
import Synchronization

/// A thread that runs many requests at once, and keeps their connections open for later ones.
package final class TransferLoop: Sendable {
    package typealias Outcome = Result<WebResponse, TransferError>

    struct Job {
        let start: Instant
        let request: @Sendable () -> WebRequest
        let completion: @Sendable (Outcome) -> Void
    }

    private struct Inbox {
        /// In the order of `start`.
        var jobs: [Job] = []
        /// The address of the multi handle; nil without a thread. Other threads use it only to wake the loop.
        var multi: UInt?
        var isStopped = false

        func wake() { curl_multi_wakeup(self.multi.flatMap(UnsafeMutableRawPointer.init(bitPattern:))) }
    }

    /// Far more than callers have in flight.
    private static let waitingCountMax = 65_536

    private let name: String
    private let isBackground: Bool
    private let connectionsMax: Int
    private let inbox = Mutex(Inbox())
    private let progress = Atomic<Int64>(0)

    /// Starts the thread, which runs until `stop`.
    ///
    /// - Parameters:
    ///   - connectionsMax: so many requests run at once, and so many idle connections stay open.
    ///   - isBackground: whether the thread gives way to all others. It then starts with the first request.
    package init(name: String, connectionsMax: Int, isBackground: Bool) throws(SystemError) {
        self.connectionsMax = connectionsMax
        self.name = name
        self.isBackground = isBackground
        // A thread inherits the priority of its creator and cannot raise it, so only a background thread may start later.
        guard !isBackground else { return }
        try self.inbox.withLock { (inbox) throws(SystemError) -> Void in inbox.multi = try self.startThread() }
    }

    /// When the server has last shown that it works.
    package var lastProgress: Instant { Instant(nanoseconds: self.progress.load(ordering: .relaxed)) }

    /// Sends a request when a connection is free, and again as `HedgePolicy` says, so it must be safe to repeat. Both
    /// closures run on the loop's thread, unless too many requests wait.
    ///
    /// - Parameter request: called just before each try, so that a signature is fresh and hashing delays no caller.
    package func send(
        after delay: Interval = .zero, _ request: @escaping @Sendable () -> WebRequest,
        completion: @escaping @Sendable (Outcome) -> Void
    ) {
        let job = Job(start: MonotonicClock.now() + delay, request: request, completion: completion)
        let refusal = self.inbox.withLock { inbox -> String? in
            guard !inbox.isStopped else { return "the client was stopped" }
            do throws(SystemError) {
                if inbox.multi == nil { inbox.multi = try self.startThread() }
            } catch {
                return "\(error)"
            }
            guard inbox.jobs.count < Self.waitingCountMax else { return "too many requests are waiting" }
            inbox.jobs.insert(job, at: inbox.jobs.lastIndex { $0.start <= job.start }.map { $0 + 1 } ?? 0)
            inbox.wake()
            return nil
        }
        if let refusal { completion(.failure(TransferError(refusal, isLasting: true))) }
    }

    /// Ends all transfers without their completions, and the thread. It does not wait for that.
    package func stop() {
        self.inbox.withLock { inbox in
            if inbox.multi != nil { inbox.wake() }
            inbox = Inbox()
            inbox.isStopped = true
        }
    }

    /// Returns the address of the multi handle. The caller holds the lock until the inbox has it.
    private func startThread() throws(SystemError) -> UInt {
        guard Transfer.isLibraryReady, let multi = curl_multi_init() else {
            throw SystemError(number: ENOMEM, operation: "cannot initialize libcurl")
        }
        apus_curl_keep_connections(multi, self.connectionsMax)
        let address = UInt(bitPattern: multi)
        do throws(SystemError) {
            _ = try WorkerThread(name: self.name, isBackground: self.isBackground) {
                self.run(UnsafeMutableRawPointer(bitPattern: address))
            }
        } catch {
            curl_multi_cleanup(multi)
            throw error
        }
        return address
    }

    private func run(_ multi: UnsafeMutableRawPointer?) {
        let running = RunningRequests(multi: multi)
        while let (due, pause) = self.takeJobs(countMax: self.connectionsMax - running.count) {
            for job in due { running.begin(job) }
            running.advance(waiting: pause)
            self.progress.store(running.lastProgress.nanoseconds, ordering: .relaxed)
        }
        running.close()
    }

    /// The jobs that may start now, and the time until the next one may; nil after `stop`.
    private func takeJobs(countMax: Int) -> (due: [Job], pause: Interval)? {
        let now = MonotonicClock.now()
        return self.inbox.withLock { inbox in
            guard inbox.multi != nil else { return nil }
            let due = Array(inbox.jobs.prefix(countMax).prefix { $0.start <= now })
            inbox.jobs.removeFirst(due.count)
            let next = due.count < countMax ? inbox.jobs.first?.start : nil
            return (due, next.map { $0 - now } ?? .seconds(3600))
        }
    }
}
