import Synchronization
package import System

/// Threads for calls that wait for other machines, such as name servers and KDCs. They are created for the first call.
///
/// Such a call may take a minute if the other machine does not respond. The threads for the disk never wait for it:
/// otherwise a node could not write its metadata log while DNS is down.
package final class RemoteCallThreads: Sendable {
    private let pool: Mutex<BlockingPool?>
    private let name: String

    /// More threads would not help if the other machine does not respond, and a call takes milliseconds otherwise.
    private static let threadCount = 4
    /// The maximum number of waiting calls. Clients wait for up to 30 seconds.
    private static let capacity = 4096

    /// - Parameter pool: runs the calls in virtual time; nil in a real process.
    package init(name: String, virtual pool: BlockingPool? = nil) {
        self.name = name
        self.pool = Mutex(pool)
    }

    /// Runs `work` on one of the threads.
    ///
    /// - Returns: false if too many calls are waiting or if the system cannot create threads; the work does not run
    ///   then.
    package func submit(_ work: @escaping @Sendable () -> Void) -> Bool {
        do throws(SystemError) {
            let pool = try self.pool.withLock { pool throws(SystemError) in
                if let pool { return pool }
                let made = try BlockingPool(threadCount: Self.threadCount, capacity: Self.capacity, name: self.name)
                pool = made
                return made
            }
            return pool.submit(work)
        } catch {
            return false
        }
    }

    /// Waits for the submitted calls and ends the threads. Do not call it on one of them.
    package func stop() { self.pool.withLock { $0 }?.stop() }
}
