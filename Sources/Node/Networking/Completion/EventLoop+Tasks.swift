import Synchronization
package import System

/// A task that prefers a loop runs on it, and so do its child tasks. It wakes no other thread, and must not compute for long.
extension EventLoop: TaskExecutor {
    package func enqueue(_ job: consuming ExecutorJob) {
        let queued = QueuedJob(UnownedJob(job), on: self)
        self.execute { queued.run() }
    }
}

private final class QueuedJob: Sendable {
    private let job: Mutex<UnownedJob?>
    private let loop: EventLoop

    init(_ job: UnownedJob, on loop: EventLoop) {
        self.job = Mutex(job)
        self.loop = loop
    }

    /// A loop that has ended drops its work. The task then goes on in the thread pool, so that it ends too. Unlike
    /// `globalConcurrentExecutor`, a `Task` reaches the pool through the hook of the simulator.
    deinit {
        guard let job = self.job.withLock({ $0 }) else { return }
        Task { [loop = self.loop] in job.runSynchronously(on: loop.asUnownedTaskExecutor()) }
    }

    func run() { self.job.withLock { $0.take() }?.runSynchronously(on: self.loop.asUnownedTaskExecutor()) }
}

/// Runs `work` in the thread pool, also for a task on a loop. It is cancelled with that task.
package func awayFromLoop<Value: Sendable>(_ work: @escaping @Sendable () async -> Value) async -> Value {
    let task = Task { await work() }
    return await withTaskCancellationHandler {
        await task.value
    } onCancel: {
        task.cancel()
    }
}
