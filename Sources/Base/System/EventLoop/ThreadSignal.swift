import Glibc

/// A semaphore: each signal wakes one waiting thread.
package final class ThreadSignal: @unchecked Sendable {
    // Unchecked: the pointer never changes, and semaphores are thread-safe.
    private let semaphore: UnsafeMutablePointer<sem_t>

    package init() {
        self.semaphore = .allocate(capacity: 1)
        self.semaphore.initialize(to: sem_t())
        let result = sem_init(self.semaphore, 0, 0)
        precondition(result == 0, "cannot create a semaphore")
    }

    deinit {
        sem_destroy(self.semaphore)
        self.semaphore.deallocate()
    }

    package func signal() { sem_post(self.semaphore) }

    /// Waits for a signal. Do not call it on an event loop.
    package func wait() {
        while sem_wait(self.semaphore) != 0 {}
    }
}
