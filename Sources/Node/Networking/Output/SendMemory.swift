package import Core
import Synchronization
import Wire

/// Limits the memory that records take until their last byte is sent. Each account has a share. Thread-safe.
package final class SendMemory: Sendable {
    /// The part of the memory that one account may take.
    package struct Share: Sendable {
        fileprivate let memory: SendMemory
        fileprivate let account: Account

        /// Nil if the share has no room.
        package func reserve(_ byteCount: Int) -> Reservation? { self.memory.reserve(byteCount, for: self.account) }

        /// For a copy that only saves work: nil unless it leaves as much room as it takes.
        package func reserveSpare(_ byteCount: Int) -> Reservation? {
            2 * byteCount <= self.memory.shares.withLock { $0.room(for: self.account) } ? self.reserve(byteCount) : nil
        }

        /// For what cannot be split: an account that holds nothing gets it, and is charged at most its whole share.
        package func reserveWhole(_ byteCount: Int) -> Reservation? {
            let most = self.memory.shares.withLock {
                $0.amount(of: self.account) == 0 ? $0.room(for: self.account) : .max
            }
            return self.reserve(min(byteCount, max(most, 1)))
        }
    }

    /// Memory that is counted as long as this object lives.
    package final class Reservation: Sendable {
        private let byteCount: Int
        private let account: Account
        private let memory: SendMemory

        fileprivate init(_ byteCount: Int, for account: Account, in memory: SendMemory) {
            self.byteCount = byteCount
            self.account = account
            self.memory = memory
        }

        deinit { self.memory.release(self.byteCount, of: self.account) }

        /// The same bytes as `copy`, which is in memory. They keep the reservation alive.
        package func covering(_ copy: FileRegion) -> FileRegion {
            FileRegion(
                owner: CountedCopy(copy.owner, reservation: self), descriptor: -1, offset: copy.offset,
                count: copy.count)
        }
    }

    private final class CountedCopy: RegionFile {
        let base: any RegionFile
        let reservation: Reservation

        init(_ base: any RegionFile, reservation: Reservation) {
            self.base = base
            self.reservation = reservation
        }

        var isInMemory: Bool { true }

        func forEachSlice(at offset: Int64, count: Int, _ body: (ByteSlice) -> Void) {
            self.base.forEachSlice(at: offset, count: count, body)
        }

        func readRegion(into room: UnsafeMutableRawBufferPointer, at offset: Int64) -> Int {
            self.base.readRegion(into: room, at: offset)
        }
    }

    private let shares: Mutex<SharedBudget>

    package init(capacity: Int) { self.shares = Mutex(SharedBudget(limit: capacity)) }

    package func share(of account: Account) -> Share { Share(memory: self, account: account) }

    /// Nil if the share of the account has no room.
    package func reserve(_ byteCount: Int, for account: Account) -> Reservation? {
        guard self.shares.withLock({ $0.take(byteCount, for: account) }) else { return nil }
        return Reservation(byteCount, for: account, in: self)
    }

    private func release(_ byteCount: Int, of account: Account) {
        self.shares.withLock { $0.add(-byteCount, for: account) }
    }
}
