import Core
import Synchronization
import System
import Wire

/// The file `.apus_inspection` in the metadata directory, in which a broker keeps its `HelpCall.Memory`. Thread-safe.
///
/// A write survives the end of the process. After a power loss, the file may be older or unreadable; a call for help may
/// then be repeated with another id.
final class SavedStateFile: Sendable {
    private struct State {
        var unwritten: [UInt8]?
        var isWriting = false
        var isFailing = false
    }

    private let path: String
    private let files: FileSystemPort
    private let pool: BlockingPool
    private let log: Logger
    private let state = Mutex(State())

    /// More than the full queues of all receivers.
    private static let bytesMax = 16 << 20

    init(in directory: String, files: FileSystemPort, pool: BlockingPool, log: Logger) {
        self.path = "\(directory)/.apus_inspection"
        self.files = files
        self.pool = pool
        self.log = log
    }

    /// Empty if there is no readable file. Blocks on the disk.
    func read() -> [UInt8] {
        do {
            return try self.files.contents(of: self.path, maxBytes: Self.bytesMax)?.array ?? []
        } catch {
            self.log.warn("cannot read the time of the last inspection", ["error": LogValue("\(error)")])
            return []
        }
    }

    /// Returns at once. While the disk hangs, only one thread waits for it, and only the latest contents are kept.
    func write(_ bytes: [UInt8]) {
        let isWriting = self.state.withLock { state in
            state.unwritten = bytes
            return exchange(&state.isWriting, with: true)
        }
        if !isWriting, !self.pool.submit({ self.drain() }) { self.state.withLock { $0.isWriting = false } }
    }

    private func next() -> [UInt8]? {
        self.state.withLock { state in
            state.isWriting = state.unwritten != nil
            return state.unwritten.take()
        }
    }

    private func drain() {
        while let bytes = self.next() {
            do {
                try self.files.replaceContents(of: self.path, with: bytes, durable: false)
                self.state.withLock { $0.isFailing = false }
            } catch {
                guard !self.state.withLock({ exchange(&$0.isFailing, with: true) }) else { continue }
                self.log.warn("cannot store the time of the last inspection", ["error": LogValue("\(error)")])
            }
        }
    }
}
