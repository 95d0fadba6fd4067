package import Core
import Messages
package import Networking
import Synchronization
package import System

/// The connection of this broker to the active controller.
///
/// It follows the leader of the quorum, keeps one connection to it, and queues requests while there is none. The
/// controller also uses the connection to detect failures: when this process dies, the connection is closed
/// immediately.
package final class ControllerChannel: RequestChannelObserver, Sendable {
    /// Receives the state of the connection. Called on the loop.
    package protocol Observer: AnyObject {
        func controllerConnected(_ channel: RequestChannel)
        func controllerLost()
    }

    package typealias Attempt = @Sendable (RequestChannel, _ retry: @escaping @Sendable () -> Void) -> Void

    private struct Job {
        let deadline: Instant
        let attempt: Attempt
        let expired: @Sendable () -> Void
    }

    /// State that only the loop's thread accesses.
    private struct Confined {
        var channel: RequestChannel?
        var leader = NodeID.none
        var endpoint: OutgoingConfiguration?
        var waiting: [Job] = []
        weak var observer: (any Observer)?
        var isClosed = false
        var isExpiryScheduled = false
    }

    package let loop: EventLoop
    private let network: Network
    private let localID: NodeID
    package let location: ControllerLocation
    private let log: Logger
    /// What the connection is for, if it is not the one of the heartbeats.
    private let purpose: String?
    // Unsafe: only the loop's thread accesses it; every use asserts that.
    private nonisolated(unsafe) var confined = Confined()

    /// The maximum number of queued requests. Further requests time out immediately.
    private static let waitingMax = 10_000

    package init(
        loop: EventLoop, network: Network, localID: NodeID, location: ControllerLocation, log: Logger,
        purpose: String? = nil
    ) {
        self.loop = loop
        self.network = network
        self.localID = localID
        self.location = location
        self.log = log
        self.purpose = purpose
    }

    /// A channel with its own connection, for requests that must not delay those of this one. Its owner tells it the
    /// leader.
    package func another(for purpose: String) -> ControllerChannel {
        ControllerChannel(
            loop: self.loop, network: self.network, localID: self.localID, location: self.location, log: self.log,
            purpose: purpose)
    }

    package func setObserver(_ observer: any Observer) {
        self.loop.assertInEventLoop()
        self.confined.observer = observer
    }

    /// The quorum has a new leader, or none, or the leader has a new address.
    package func leaderChanged(to leader: NodeID) {
        self.loop.assertInEventLoop()
        let (endpoint, known) = (self.location.connection(to: leader), self.confined.endpoint)
        let hasMoved = endpoint?.host != known?.host || endpoint?.port != known?.port
        guard leader != self.confined.leader || hasMoved, !self.confined.isClosed else { return }
        self.confined.leader = leader
        self.confined.endpoint = endpoint
        let previous = self.confined.channel
        self.confined.channel = nil
        if let previous {
            previous.close()
            self.confined.observer?.controllerLost()
        }
        guard let endpoint else { return }
        let channel = RequestChannel(
            to: leader, endpoint, network: self.network, loop: self.loop,
            clientID: "broker-\(self.localID)" + (self.purpose.map { "-\($0)" } ?? ""),
            backoff: ReconnectBackoff(initial: .milliseconds(20), maximum: .milliseconds(200)),
            seed: UInt64(bitPattern: Int64(self.localID.rawValue)), observer: self)
        self.confined.channel = channel
        channel.open()
    }

    /// Calls `attempt` with a connected channel, immediately or when there is one. If the request was sent to the wrong
    /// node or the connection was lost, `attempt` calls `retry`. After the timeout, `expired` is called instead.
    ///
    /// Both closures are called on the loop. Thread-safe.
    package func perform(
        timeout: Interval, attempt: @escaping Attempt, expired: @escaping @Sendable () -> Void
    ) {
        self.loop.execute {
            self.begin(Job(deadline: self.loop.now + timeout, attempt: attempt, expired: expired))
        }
    }

    package func close() {
        self.loop.assertInEventLoop()
        self.confined.isClosed = true
        self.confined.channel?.close()
        self.confined.channel = nil
        let waiting = self.confined.waiting
        self.confined.waiting = []
        for job in waiting { job.expired() }
    }

    /// The loops of the node were stopped. Releases queued and pending requests.
    package func abandon() {
        self.confined = Confined()
    }

    private func begin(_ job: Job) {
        guard !self.confined.isClosed, self.loop.now < job.deadline, self.confined.waiting.count < Self.waitingMax
        else {
            job.expired()
            return
        }
        guard let channel = self.confined.channel, channel.isOpen else {
            self.confined.waiting.append(job)
            self.scheduleExpiry()
            return
        }
        job.attempt(channel) {
            // Retries after a short delay, because the quorum may be electing a leader.
            self.loop.execute {
                _ = self.loop.schedule(after: .milliseconds(20)) { self.begin(job) }
            }
        }
    }

    private func scheduleExpiry() {
        guard !self.confined.isExpiryScheduled else { return }
        self.confined.isExpiryScheduled = true
        _ = self.loop.schedule(after: .milliseconds(100)) {
            self.confined.isExpiryScheduled = false
            let now = self.loop.now
            let waiting = self.confined.waiting
            self.confined.waiting = waiting.filter { $0.deadline > now }
            for job in waiting where job.deadline <= now { job.expired() }
            if !self.confined.waiting.isEmpty { self.scheduleExpiry() }
        }
    }
}

extension ControllerChannel {
    package func channelOpened(_ channel: RequestChannel) {
        guard channel === self.confined.channel else { return }
        self.log.log(
            self.purpose == nil ? .info : .debug, "connected to controller", ["controller": LogValue(channel.peer)])
        self.confined.observer?.controllerConnected(channel)
        let waiting = self.confined.waiting
        self.confined.waiting = []
        for job in waiting { self.begin(job) }
    }

    package func channelClosed(_ channel: RequestChannel, reason: CloseReason) {
        guard channel === self.confined.channel else { return }
        self.log.log(
            reason.isRefusal && self.purpose == nil ? .warn : .debug, "no connection to controller",
            ["controller": LogValue(channel.peer), "reason": LogValue(reason)])
        self.confined.observer?.controllerLost()
    }
}
