package import Core
import Networking
import Synchronization
import System

/// The clocks of the client's loop, which are virtual in a simulation. May be used on any thread.
extension ClusterClient {
    /// The monotonic time, for deadlines.
    package var now: Instant { self.loop.clock.monotonic }

    package var wallTime: Timestamp { self.loop.clock.wall }

    /// Suspends the task for `interval`.
    ///
    /// - Throws: as soon as the task is cancelled or the loop ends.
    package func sleep(for interval: Interval) async throws(CancellationError) {
        let loop = self.loop
        let state = Mutex<(timer: TimerID?, isCancelled: Bool)>((nil, false))
        let hasElapsed = await withTaskCancellationHandler {
            await awaitCompletion(ifDropped: false) { completion in
                loop.execute {
                    guard !state.withLock({ $0.isCancelled }) else { return }
                    let timer = loop.schedule(after: interval) { completion(true) }
                    state.withLock { $0.timer = timer }
                }
            }
        } onCancel: {
            state.withLock { $0.isCancelled = true }
            // Cancelling the timer drops the completion, which resumes the task.
            loop.execute { if let timer = state.withLock({ $0.timer }) { loop.cancel(timer) } }
        }
        guard hasElapsed else { throw CancellationError() }
    }

    /// Like `sleep`, for a pause between requests.
    ///
    /// - Throws: `closed`.
    package func pause(for interval: Interval) async throws(ClientError) {
        do {
            try await self.sleep(for: interval)
        } catch {
            throw ClientError(.closed, "the wait was cancelled")
        }
    }
}
