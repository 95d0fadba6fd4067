import Configuration
import Core
import Glibc
import System

/// Keeps a file of unused blocks in a directory of the node, and deletes it for a start on a full disk.
///
/// The node's own records leave a reserve, but other programs can take that, and a start must write. Kafka ignores the file.
/// Nothing reads it, so it need not survive a power loss.
struct SpareSpace: Sendable {
    private let directory: String
    private let fileSystem = PosixFileSystem()

    /// Enough for an election, the checkpoints, and a producer snapshot for each of some thousand recovered logs.
    private static let byteCount: Int64 = 16 << 20
    /// The file never takes the space that it has given to a start.
    private static let freeBytesMin = 3 * Self.byteCount
    private static let retryInterval = Interval.seconds(10)

    private var path: String { "\(self.directory)/.apus_spare" }

    /// One for each directory that the node writes to.
    static func all(of configuration: BrokerConfiguration) -> [SpareSpace] {
        let logs = configuration.roles.contains(.broker) ? configuration.log.directories : []
        return Set(logs + [configuration.metadataLog.directory]).sorted().map { SpareSpace(directory: $0) }
    }

    /// Deletes the file if the disk has less free space than that gives. Blocks on the disk.
    func releaseIfFull(log: Logger) {
        do throws(FileSystemError) {
            guard try self.fileSystem.volume(of: self.directory).usable < Self.byteCount else { return }
            try self.fileSystem.remove(self.path)
            log.warn("the disk is full; deleted the spare file to start", ["path": LogValue(self.path)])
        } catch {
            // There is no such file, or the start reports what is wrong with the directory.
        }
    }

    /// Creates the file on `pool` as soon as the disk has room for it.
    func restore(on pool: BlockingPool, timers loop: EventLoop) {
        pool.enqueue {
            guard !self.allocate() else { return }
            loop.execute { _ = loop.schedule(after: Self.retryInterval) { self.restore(on: pool, timers: loop) } }
        }
    }

    /// Returns whether the file has its size.
    private func allocate() -> Bool {
        do throws(FileSystemError) {
            if try self.fileSystem.attributes(self.path)?.size == Self.byteCount { return true }
            guard try self.fileSystem.volume(of: self.directory).usable >= Self.freeBytesMin else { return false }
            let file = try self.fileSystem.open(self.path, .createOrTruncate)
            return withExtendedLifetime(file) { posix_fallocate(file.descriptor, 0, Int(Self.byteCount)) == 0 }
        } catch {
            // The logs report a directory that cannot be written.
            return false
        }
    }
}
