package import Core
package import Inspection
package import Replicas
import Synchronization
package import System
import Wire

/// Writes, reads and deletes one small object for each inspection, and judges the store together with the uploads.
package final class StoreProbe: Sendable {
    private struct State {
        var check: StoreCheck
        var began: Instant?
        var failure: String?
    }

    private let store: ObjectStore
    private let key: String
    private let loop: EventLoop
    private let metrics: MetricRegistry
    private let replication: ReplicaServices
    private let state: Mutex<State>

    private static let content = ByteSlice([0] + "apus probe".utf8)

    package init(
        _ store: ObjectStore, broker: NodeID, replication: ReplicaServices, pace: Pace, loop: EventLoop,
        metrics: MetricRegistry
    ) {
        self.replication = replication
        self.store = store
        self.key = "probes/\(broker)"
        self.loop = loop
        self.metrics = metrics
        self.state = Mutex(State(check: StoreCheck(broker: broker, pace: pace)))
    }

    /// Begins a probe unless one is under way, and judges by the last one that has ended.
    func observations() -> [Observation] {
        let isFailing = self.metrics.sum("apus_cloud_store_failing") > 0
        let lag = self.replication.replicas.all.reduce(0) { $0 + $1.uploadBacklog }
        let now = self.loop.clock.monotonic
        let untested: [NodeID] = self.replication.untestedPeers.withLock { $0 }
        let (observations, isIdle) = self.state.withLock { state -> ([Observation], Bool) in
            let silence = state.began.flatMap { now - $0 > ProbeResult.timeout ? "a probe gets no answer" : nil }
            let failure =
                silence ?? state.failure
                ?? (isFailing ? "requests fail, an object is missing or damaged, or the store contradicts a log" : nil)
            defer { state.began = state.began ?? now }
            var seen = state.check.take(store: self.store.name, failure: failure, uploadLag: lag, now: now)
            seen += state.check.take(untestedPeers: failure == nil ? untested : [], now: now)
            return (seen, state.began == nil)
        }
        if isIdle { self.probe() }
        return observations
    }

    private func probe() {
        @Sendable func end(_ failure: String?) { self.state.withLock { ($0.began, $0.failure) = (nil, failure) } }
        self.store.put(self.key, [Self.content], lane: .read, on: self.loop) { result in
            if case .failure(let error) = result { return end("a probe cannot write: \(error.reason)") }
            self.store.get(self.key, lane: .read, on: self.loop) { result in
                let failure: String? =
                    switch result {
                    case .success(let bytes):
                        bytes == Self.content ? nil : "a probe reads other bytes than it has written"
                    case .failure(let error): "a probe cannot read: \(error.reason)"
                    }
                self.store.delete([self.key], lane: .read, on: self.loop) { result in
                    if case .failure(let error) = result {
                        end(failure ?? "a probe cannot delete: \(error.reason)")
                    } else {
                        end(failure)
                    }
                }
            }
        }
    }
}
