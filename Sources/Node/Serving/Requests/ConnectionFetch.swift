import Networking
package import Replication
import System

/// The waiting fetch of a connection.
///
/// A fetch of a few bytes holds memory for all partitions of its session, and may wait long, so it ends with its
/// connection.
package struct ConnectionFetch: Sendable {
    let id: FetchWaiterID
    let loop: ServingLoop

    package init(id: FetchWaiterID, loop: ServingLoop) {
        self.id = id
        self.loop = loop
    }

    /// Does nothing if the fetch was answered.
    func end() { self.loop.loop.execute { self.loop.confined.fetches[self.id]?.answerSoon() } }
}

extension Connection {
    /// Ends a waiting fetch when the connection is closed. Thread-safe.
    package func endWhenClosed(_ fetch: ConnectionFetch) {
        guard self.loop.isInEventLoop else {
            self.loop.execute { self.endWhenClosed(fetch) }
            return
        }
        if self.isClosed { fetch.end() } else { self.served?.fetch = fetch }
    }

    /// Calls `end` on the loop of the connection when it is closed, in place of an earlier closure. Thread-safe.
    package func endSessionsWhenClosed(_ end: @escaping @Sendable () -> Void) {
        guard self.loop.isInEventLoop else {
            self.loop.execute { self.endSessionsWhenClosed(end) }
            return
        }
        if self.isClosed { end() } else { self.served?.endSessions = end }
    }

    /// Like `endSessionsWhenClosed`, for the member of a share group that sends its heartbeats on the connection.
    package func reportShareMemberWhenClosed(_ report: @escaping @Sendable () -> Void) {
        guard self.loop.isInEventLoop else {
            self.loop.execute { self.reportShareMemberWhenClosed(report) }
            return
        }
        if self.isClosed { report() } else { self.served?.reportShareMember = report }
    }
}
