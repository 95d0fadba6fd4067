package import Replicas
package import System

/// The threads that handle the large requests of an API, which would delay the other clients of a loop.
package struct LargeRequests: Sendable {
    let threads: StorageWork
    /// For requests with so many elements that only one is handled at a time.
    let inTurn: WorkInTurn
    /// The maximum size of a frame that is handled on the loop.
    let loopBytesMax: Int
}

/// The threads of a broker for work that would delay the other clients of a loop.
package final class RequestThreads: Sendable {
    package let patterns: PatternSearch
    private let threads: StorageWork
    /// Handles the largest requests one after the other.
    private let inTurn: WorkInTurn
    private let computing: BlockingPool

    package init(storage: StorageWork, computing: BlockingPool, clock: NodeClock) {
        self.threads = storage
        self.inTurn = WorkInTurn(pool: storage.pool)
        self.patterns = PatternSearch(threads: storage, clock: clock)
        self.computing = computing
    }

    /// For requests whose work grows with their size: some thousand partitions are handled on the loop in a few
    /// milliseconds.
    package var proportional: LargeRequests { self.above(32 << 10) }

    /// For requests in which a few bytes can ask for a large response.
    package var demanding: LargeRequests { self.above(256) }

    /// For requests that wait for the disk, or whose work grows with the cluster.
    package var always: LargeRequests { self.above(0) }

    /// Runs `work` on a thread that never waits for the disk. If there is too much work, the caller executes it.
    package func compute(_ work: @escaping @Sendable () -> Void) {
        if !self.computing.submit(work) { work() }
    }

    private func above(_ bytes: Int) -> LargeRequests {
        LargeRequests(threads: self.threads, inTurn: self.inTurn, loopBytesMax: bytes)
    }
}
