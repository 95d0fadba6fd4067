import CSystem
import Glibc
import Synchronization

/// A named thread. It starts immediately and is joined once.
package final class WorkerThread: Sendable {
    private let handle: Mutex<pthread_t?>

    private final class Body: Sendable {
        let name: String
        let run: @Sendable () -> Void

        init(name: String, run: @escaping @Sendable () -> Void) {
            self.name = name
            self.run = run
        }
    }

    /// The number of processors that this process may use, by its affinity and its CPU quota.
    package static var processorCount: Int {
        max(1, min(Int(apus_processor_count()), ControlGroups.current.processors ?? .max))
    }

    /// - Parameters:
    ///   - name: shown by tools such as `top`, truncated to 15 bytes.
    ///   - isBackground: whether the thread gives way to all others.
    package init(name: String, isBackground: Bool = false, _ run: @escaping @Sendable () -> Void) throws(SystemError) {
        let body = Unmanaged.passRetained(
            Body(name: String(decoding: name.utf8.prefix(15), as: UTF8.self)) {
                if isBackground { apus_thread_background() }
                run()
            })
        var thread = pthread_t()
        let result = pthread_create(
            &thread, nil,
            { argument in
                guard let argument else { return nil }
                let body = Unmanaged<Body>.fromOpaque(argument).takeRetainedValue()
                apus_thread_name(body.name)
                body.run()
                return nil
            }, body.toOpaque())
        guard result == 0 else {
            body.release()
            throw SystemError(number: result, operation: "pthread_create")
        }
        self.handle = Mutex(thread)
    }

    /// Waits until the thread has ended. Later calls return immediately.
    package func join() {
        let thread = self.handle.withLock { (handle: inout pthread_t?) -> pthread_t? in
            defer { handle = nil }
            return handle
        }
        if let thread { pthread_join(thread, nil) }
    }
}
