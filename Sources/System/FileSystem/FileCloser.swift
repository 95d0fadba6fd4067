import CFileSystem
import Glibc
import Synchronization

/// Closes files on a thread of its own, which lives as long as the process.
///
/// The last close of a deleted file frees its blocks and waits for the disk. Any thread may release the last reference to a
/// file, also an event loop or the holder of a lock.
final class FileCloser: @unchecked Sendable {
    // Unchecked: the semaphore is thread-safe, and its address never changes.
    static let shared: FileCloser = {
        FileCloser.startThread()
        return FileCloser()
    }()

    /// Well below the descriptors that the process keeps in reserve.
    static let backlogMax = 32

    private let descriptors = Mutex<[Int32]>([])
    private let added = UnsafeMutablePointer<sem_t>.allocate(capacity: 1)

    /// Only `shared` has a thread.
    init() { sem_init(self.added, 0, 0) }

    deinit { self.added.deallocate() }

    /// The thread waits until `shared` is initialized.
    private static func startThread() {
        // The thread may start before the process watches its signals, and must not receive them.
        var all = sigset_t()
        var before = sigset_t()
        sigfillset(&all)
        pthread_sigmask(SIG_SETMASK, &all, &before)
        defer { pthread_sigmask(SIG_SETMASK, &before, nil) }
        var thread = pthread_t()
        // Without the thread, `limitBacklog` closes the files.
        _ = pthread_create(
            &thread, nil,
            { _ in
                FileCloser.shared.run()
                return nil
            }, nil)
    }

    /// Never sleeps.
    func closeSoon(_ descriptor: Int32) {
        self.descriptors.withLock { $0.append(descriptor) }
        sem_post(self.added)
    }

    /// To be called before a file is opened, so that files are not opened faster than they are closed. May block on a disk.
    func limitBacklog() {
        if self.descriptors.withLock({ $0.count }) >= Self.backlogMax { _ = self.closeNext() }
    }

    /// Closes a file on the calling thread. Returns false if no file is waiting.
    func closeNext() -> Bool {
        guard let descriptor = self.descriptors.withLock({ $0.popLast() }) else { return false }
        // Errors can be ignored, because all important data was synchronized before.
        _ = Glibc.close(descriptor)
        return true
    }

    private func run() {
        apus_name_closing_thread()
        while sem_wait(self.added) == 0 || Glibc.errno == EINTR { _ = self.closeNext() }
    }
}
