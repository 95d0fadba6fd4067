import Core
import Networking
import System

/// Watches requests to leaders that take too long, because the broker hangs or the network drops everything. It
/// requests metadata from another broker, and closes the connection if the leader has changed. Only on the loop.
final class LateRequestWatch {
    private struct Entry {
        let channel: RequestChannel
        let lateAt: Instant
        let hasMoved: () -> Bool
    }

    private unowned let cluster: ClusterClient
    private var entries: [Int: Entry] = [:]
    private var nextID = 0
    private var timer: TimerID?

    private static let interval = Interval.milliseconds(250)

    init(cluster: ClusterClient) {
        self.cluster = cluster
    }

    /// Watches a request that is late after `patience`.
    ///
    /// - Parameter hasMoved: whether a partition of the request has another leader now.
    /// - Returns: the id for `remove`.
    func add(_ channel: RequestChannel, patience: Interval, hasMoved: @escaping () -> Bool) -> Int {
        self.nextID += 1
        self.entries[self.nextID] = Entry(
            channel: channel, lateAt: self.cluster.loop.now + patience, hasMoved: hasMoved)
        if self.timer == nil { self.schedule() }
        return self.nextID
    }

    /// Stops watching a completed request.
    func remove(_ id: Int) {
        self.entries[id] = nil
    }

    private func schedule() {
        self.timer = self.cluster.loop.schedule(after: Self.interval) { [weak self] in
            self?.timer = nil
            self?.check()
        }
    }

    private func check() {
        guard !self.entries.isEmpty else { return }
        let now = self.cluster.loop.now
        let late = self.entries.sorted { $0.key < $1.key }.map(\.value).filter { $0.lateAt <= now }
        for entry in late where entry.hasMoved() {
            entry.channel.reset("the leader has changed")
        }
        if !late.isEmpty {
            self.cluster.anyBroker.areLate(Set(late.map(\.channel.peer)))
            self.cluster.requestRefresh()
        }
        self.schedule()
    }
}
