import Core
import Log
package import Replication
import System
import Wire

/// The files `store-stamp` and `store-breaches` of each log directory, which Kafka ignores. An old or missing file only
/// proves less.
extension LogStore {
    private static let stampName = "store-stamp"
    private static let breachesName = "store-breaches"
    /// Enough for breaches with 25,000 brokers.
    private static let textBytesMax = 1 << 20

    /// Blocks on the disk.
    package func readStamps() -> [StoreStamp] {
        self.readTexts(named: Self.stampName).compactMap { StoreStamp(text: $0) }
    }

    /// Blocks on the disk. In each directory that works, the stamp survives a power loss when this returns.
    package func write(_ stamp: StoreStamp) { self.writeText(stamp.text, named: Self.stampName) }

    /// Those of all directories. Blocks on the disk.
    package func readBreaches() -> SavedBreaches {
        SavedBreaches(text: self.readTexts(named: Self.breachesName).joined(separator: "\n"))
    }

    /// Blocks on the disk. In each directory that works, the breaches survive a power loss when this returns.
    package func write(_ breaches: SavedBreaches) { self.writeText(breaches.text, named: Self.breachesName) }

    func readTexts(named name: String) -> [String] {
        var texts: [String] = []
        self.forEachFile(named: name) { (path, files) throws(FileSystemError) in
            let bytes = try files.contents(of: path, maxBytes: Self.textBytesMax) ?? .empty
            texts.append(bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) })
        }
        return texts
    }

    func writeText(_ text: String, named name: String) {
        self.forEachFile(named: name) { (path, files) throws(FileSystemError) in
            try files.replaceContents(of: path, with: Array(text.utf8))
        }
    }

    private func forEachFile(named name: String, _ work: (String, FileSystemPort) throws(FileSystemError) -> Void) {
        for (index, place) in self.directories.enumerated() where !self.isFailed(directory: index) {
            do throws(FileSystemError) {
                try work("\(place.directory.path)/\(name)", place.directory.fileSystem)
            } catch {
                self.log.warn("cannot use a file of a log directory", ["error": LogValue("\(error)")])
            }
        }
    }
}
