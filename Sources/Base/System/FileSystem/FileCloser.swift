import CFileSystem
import CSystem
import Glibc
import Synchronization

/// Closes files for threads that must not sleep. Its thread starts with the first such file and lives as long as the process.
///
/// The last close of a deleted file frees its blocks and waits for the disk. Any thread may release the last reference to a
/// file, also an event loop or the holder of a lock.
final class FileCloser: @unchecked Sendable {
    // Unchecked: the semaphore is thread-safe, and its address never changes.
    private static let shared = FileCloser()

    private let hasThread: Bool
    private let descriptors = Mutex<[Int32]>([])
    private let added = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

    /// The thread waits until `shared` is initialized.
    private init() {
        sem_init(self.added, 0, 0)
        // The thread may start before the process watches its signals, and must not receive them.
        var all = sigset_t()
        var before = sigset_t()
        sigfillset(&all)
        pthread_sigmask(SIG_SETMASK, &all, &before)
        defer { pthread_sigmask(SIG_SETMASK, &before, nil) }
        var thread = pthread_t()
        let result = pthread_create(
            &thread, nil,
            { _ in
                FileCloser.shared.run()
                return nil
            }, nil)
        self.hasThread = result == 0
    }

    /// Errors are ignored, because all important data was synchronized before.
    static func close(_ descriptor: Int32) {
        if apus_may_sleep() == 0, self.shared.hasThread {
            self.shared.descriptors.withLock { $0.append(descriptor) }
            sem_post(self.shared.added)
        } else {
            _ = Glibc.close(descriptor)
        }
    }

    private func run() {
        apus_name_closing_thread()
        while sem_wait(self.added) == 0 || Glibc.errno == EINTR {
            if let descriptor = self.descriptors.withLock({ $0.popLast() }) { _ = Glibc.close(descriptor) }
        }
    }
}
