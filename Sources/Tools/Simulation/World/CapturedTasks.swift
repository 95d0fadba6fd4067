import CTaskHook
import Glibc

/// Keeps the tasks of a simulated node, such as the handlers of routes, on the thread that runs the simulation.
///
/// The runtime passes each job for its thread pool to a hook. Jobs that other threads enqueue still go to the pool, so
/// other tests may run at the same time. `Task.yield` and `Task.sleep` bypass the hook; routes use `ClusterClient.sleep`.
package final class CapturedTasks {
    private let schedule: (_ job: @escaping () -> Void) -> Void

    /// The key of a thread's instance. Its first use installs the hook.
    private static let key: pthread_key_t = {
        var key = pthread_key_t()
        pthread_key_create(&key, nil)
        apus_set_task_hook { CapturedTasks.enqueue($0, otherwise: $1) }
        return key
    }()

    private init(schedule: @escaping (_ job: @escaping () -> Void) -> Void) { self.schedule = schedule }

    /// Until `body` returns, `schedule` gets each job that this thread enqueues. It must not run the job at once.
    package static func with<Value>(
        _ schedule: @escaping (_ job: @escaping () -> Void) -> Void, body: () throws -> Value
    ) rethrows -> Value {
        let instance = Unmanaged.passRetained(CapturedTasks(schedule: schedule))
        pthread_setspecific(Self.key, instance.toOpaque())
        defer {
            pthread_setspecific(Self.key, nil)
            instance.release()
        }
        return try body()
    }

    private static func enqueue(_ job: UnsafeMutableRawPointer, otherwise original: apus_task_enqueue) {
        guard let instance = pthread_getspecific(Self.key) else { return original(job) }
        // The runtime represents its thread pool by two zero words.
        let pool = unsafeBitCast((0, 0), to: UnownedSerialExecutor.self)
        Unmanaged<CapturedTasks>.fromOpaque(instance).takeUnretainedValue().schedule {
            unsafeBitCast(job, to: UnownedJob.self).runSynchronously(on: pool)
        }
    }
}
