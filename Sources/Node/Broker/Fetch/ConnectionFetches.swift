import EventLoop
import Networking
import Replication

/// The unanswered fetches of a connection. Only on its loop.
///
/// A fetch of a few bytes holds memory for all partitions of its session, and may wait long. A connection therefore has
/// at most two, and they end with it. Real clients have one, which costs no pause of the socket.
struct ConnectionFetches {
    struct Waiter: Sendable {
        let id: FetchWaiterID
        let loop: ServingLoop

        /// Does nothing if the fetch was answered.
        func end() { self.loop.loop.execute { self.loop.confined.fetches[self.id]?.answerSoon() } }
    }

    /// The latest fetch, until its response is sent.
    private var unanswered: ResponseSlot?
    /// The last two fetches that had to wait.
    private var waiters: (older: Waiter?, newer: Waiter?)

    /// - Returns: whether the next requests must wait for the response to this one.
    mutating func received(_ slot: ResponseSlot) -> Bool {
        defer { self.unanswered = slot }
        return self.unanswered != nil
    }

    mutating func waits(_ waiter: Waiter) { self.waiters = (self.waiters.newer, waiter) }

    mutating func responseSent(_ slot: ResponseSlot) {
        if self.unanswered == slot { self.unanswered = nil }
    }

    func connectionClosed() {
        guard self.unanswered != nil else { return }
        self.waiters.older?.end()
        self.waiters.newer?.end()
    }
}

extension Connection {
    /// Ends a waiting fetch when the connection is closed. Thread-safe.
    func endWhenClosed(_ waiter: ConnectionFetches.Waiter) {
        guard self.loop.isInEventLoop else {
            self.loop.execute { self.endWhenClosed(waiter) }
            return
        }
        if self.isClosed { waiter.end() } else { self.served?.fetches.waits(waiter) }
    }
}
