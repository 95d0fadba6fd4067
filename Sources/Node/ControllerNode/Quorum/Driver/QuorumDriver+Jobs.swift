package import Core
package import Log
import Synchronization
import Wire

/// Passes the work on files to the port, one job at a time.
extension QuorumDriver {
    /// A batch that this node has appended as leader.
    struct UnwrittenBatch: Sendable {
        let bytes: ByteSlice
        let offsets: Range<Offset>

        init(_ bytes: ByteSlice, at baseOffset: Offset, recordCount: Int) {
            precondition(recordCount > 0)
            self.bytes = bytes
            self.offsets = baseOffset..<(baseOffset + Int64(recordCount))
        }
    }

    private final class Outcome<Value: Sendable>: Sendable {
        let result = Mutex<Result<Value, QuorumError>?>(nil)
    }

    /// Starts a job. Later effects and inputs wait until `completion` has run on the driver's thread.
    ///
    /// Every job first writes the unwritten batches, so `work` finds all records that `RaftNode` knows.
    func withFiles<Value: Sendable>(
        _ work: @escaping @Sendable (MetadataFiles) throws(QuorumError) -> Value,
        then completion: @escaping (QuorumDriver, Value) throws(QuorumError) -> Void = { _, _ in }
    ) {
        precondition(self.afterJob == nil, "another job is running")
        let outcome = Outcome<Value>()
        let batches = self.unwritten
        self.afterJob = { (driver) throws(QuorumError) in
            guard let result = outcome.result.withLock({ $0 }) else { preconditionFailure("the job has not ended") }
            let value = try result.get()
            driver.unwritten.removeFirst(batches.count)
            try completion(driver, value)
        }
        self.port.perform(job: { [files = self.files, time = self.port.wallClock] in
            do throws(QuorumError) {
                for batch in batches { try files.append(batch, now: time) }
                let value = try work(files)
                outcome.result.withLock { $0 = .success(value) }
            } catch {
                outcome.result.withLock { $0 = .failure(error) }
            }
        })
    }

    /// The job that was passed to the port has ended.
    package func jobFinished() {
        guard let step = self.afterJob else { preconditionFailure("no job is running") }
        self.afterJob = nil
        self.run(step)
    }

    /// Calls `body` in a job, where it may block on the disk. `body` must not change records or snapshots.
    package func inspectLog(_ body: @escaping @Sendable (MetadataLog) -> Void) {
        self.work { driver in driver.withFiles { files in body(files.log) } }
    }

    /// The batch with `offset`, if this node has appended it and the log may still lack it.
    package func unwrittenBatch(at offset: Offset) -> ByteSlice? {
        self.unwritten.first { $0.offsets.contains(offset) }?.bytes
    }
}
