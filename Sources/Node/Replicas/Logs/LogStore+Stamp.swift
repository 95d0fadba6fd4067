import ApusCore
import FileSystem
import KafkaPrimitives
import LogStorage
import Telemetry
package import Tiering

/// The file `store-stamp` of each log directory, which Kafka ignores. An old or missing file only proves less.
extension LogStore {
    private static let stampBytesMax = 256

    /// Blocks on the disk.
    package func readStamps() -> [StoreStamp] {
        var stamps: [StoreStamp] = []
        self.forEachStampFile { (path, files) throws(FileSystemError) in
            let bytes = try files.contents(of: path, maxBytes: Self.stampBytesMax) ?? .empty
            let text = bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            if let stamp = StoreStamp(text: text) { stamps.append(stamp) }
        }
        return stamps
    }

    /// Blocks on the disk. In each directory that works, the stamp survives a power loss when this returns.
    package func write(_ stamp: StoreStamp) {
        self.forEachStampFile { (path, files) throws(FileSystemError) in
            try files.replaceContents(of: path, with: Array(stamp.text.utf8))
        }
    }

    private func forEachStampFile(_ work: (String, FileSystemPort) throws(FileSystemError) -> Void) {
        for (index, place) in self.directories.enumerated() where !self.isFailed(directory: index) {
            do throws(FileSystemError) {
                try work("\(place.directory.path)/store-stamp", place.directory.fileSystem)
            } catch {
                self.log.warn("cannot use the stamp of the object store", ["error": LogValue("\(error)")])
            }
        }
    }
}
