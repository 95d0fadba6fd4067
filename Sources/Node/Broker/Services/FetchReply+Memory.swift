import Core
import Networking
import Replicas
import System
import Wire

/// Counts the memory that a client holds if it stops reading.
extension FetchReply {
    /// The memory of a log's batches that a response may hold without a reservation. The latest batches of one log fit.
    static let uncountedBytesMax = 2 * RecycledBlocks.blockBytes
    /// The pause of a consumer that has no room for any of its records. After an empty response, it would ask again at once.
    static let roomPatience = Interval.milliseconds(20)

    /// Copies the records of a file, unless `share` has no room. Blocks on the disk.
    mutating func copyRecords(within share: SendMemory.Share?) {
        guard let share else { return self.copyRecords() }
        guard self.records.needsDisk, let memory = share.reserveSpare(self.byteCount) else { return }
        self.copyRecords()
        self.cover(with: memory)
    }

    /// Converts the records for an old client. Without room in `share`, they are left to a later fetch. Blocks on the disk.
    mutating func convertRecords(within share: SendMemory.Share?) {
        guard let share, case .pending(.conversion) = self.records else { return }
        guard let memory = share.reserveWhole(self.byteCount) else { return self.leaveOutRecords() }
        self.locateRecords()
        guard case .bytes(let bytes) = self.records, bytes.count > 0 else { return }
        self.records = .file(FileRegion(owner: HeldFile([bytes], at: 0), descriptor: -1, offset: 0, count: bytes.count))
        self.cover(with: memory)
    }

    /// Keeps `memory` reserved as long as the records are in memory.
    mutating func cover(with memory: SendMemory.Reservation) {
        guard case .file(let region) = self.records, region.owner.isInMemory else { return }
        self.records = .file(memory.covering(region))
    }

    /// Counts the whole buffers of records from a log's memory: against `allowance` if they fit, or else against `share`.
    /// Without room, the records are left to a later fetch, which finds them in their file.
    mutating func countHeldRecords(allowance: inout Int, share: SendMemory.Share) {
        guard case .file(let region) = self.records, type(of: region.owner) == HeldFile.self else { return }
        var byteCount = 0
        region.owner.forEachSlice(at: region.offset, count: region.count) { byteCount += $0.storage.capacity }
        if byteCount <= allowance {
            allowance -= byteCount
        } else if let memory = share.reserve(byteCount) {
            self.cover(with: memory)
        } else {
            self.leaveOutRecords()
        }
    }
}
