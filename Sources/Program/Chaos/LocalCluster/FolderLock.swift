import Glibc

/// Keeps other commands out of a directory until it is released or this process ends. Nodes do not inherit it.
package struct FolderLock {
    private let descriptor: Int32

    /// Fails with the cause in `errno`, which is EWOULDBLOCK if another process has the lock and `waits` is false.
    package init?(_ path: String, waits: Bool = false) {
        let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        guard flock(descriptor, waits ? LOCK_EX : LOCK_EX | LOCK_NB) == 0 else {
            let cause = errno
            close(descriptor)
            errno = cause
            return nil
        }
        self.descriptor = descriptor
    }

    /// Call this at most once.
    package func release() { close(self.descriptor) }
}
