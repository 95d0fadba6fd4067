import Configuration
package import System
import Wire

/// The state of a node's log directories, read without changing or locking them.
package struct FormattedDirectories: Hashable, Sendable {
    package static let fileName = "meta.properties"
    private static let bytesMax = 64 << 10

    /// The directories that exist, sorted.
    package private(set) var existing: [String] = []
    /// The entries of each `meta.properties` file.
    package private(set) var properties: [String: [String: String]] = [:]
    /// The problems, one per line.
    package private(set) var problems: [String] = []

    /// Reads the directories at `paths`.
    ///
    /// - Throws: `unreadable` if a file cannot be read.
    package static func read(
        _ paths: [String], fileSystem: FileSystemPort
    ) throws(StorageFormatError) -> FormattedDirectories {
        var found = FormattedDirectories()
        for path in paths.sorted() {
            do {
                guard let attributes = try fileSystem.attributes(path) else {
                    found.problems.append("\(path) does not exist")
                    continue
                }
                guard attributes.isDirectory else {
                    found.problems.append("\(path) is not a directory")
                    continue
                }
                found.existing.append(path)
                let file = "\(path)/\(Self.fileName)"
                guard let bytes = try fileSystem.contents(of: file, maxBytes: Self.bytesMax) else {
                    found.problems.append("\(path) is not formatted.")
                    continue
                }
                let text = String(decoding: FileText.withoutMarks(bytes.array), as: UTF8.self)
                found.properties[path] = try PropertyFile.parse(text, file: file).values
            } catch {
                throw StorageFormatError(.unreadable, "\(path) is unreadable: \(error)")
            }
        }
        found.compare()
        return found
    }

    /// The entries of the first formatted directory.
    package var first: [String: String]? {
        self.existing.compactMap { self.properties[$0] }.first { !Self.isDamaged($0) }
    }

    /// Whether a replica of the metadata log has run in the directory at `path`.
    ///
    /// - Throws: `unreadable`.
    package static func hasQuorumState(_ path: String, fileSystem: FileSystemPort) throws(StorageFormatError) -> Bool {
        do {
            return try fileSystem.attributes("\(path)/\(MetadataLog.folderName)/\(QuorumState.fileName)") != nil
        } catch {
            throw StorageFormatError(.unreadable, "\(path) is unreadable: \(error)")
        }
    }

    /// A formatted directory in which a broker has run; nil if there is none.
    func firstUsed(fileSystem: FileSystemPort) throws(StorageFormatError) -> String? {
        for path in self.existing where self.properties[path] != nil {
            do {
                if try fileSystem.list(path).contains(where: { $0.name.hasSuffix("-offset-checkpoint") }) {
                    return path
                }
            } catch {
                throw StorageFormatError(.unreadable, "\(path) is unreadable: \(error)")
            }
        }
        return nil
    }

    /// Whether a file is empty or lacks what its version has. Version 0 is that of a cluster with ZooKeeper.
    static func isDamaged(_ properties: [String: String]) -> Bool {
        guard properties["version"] != "0", properties["broker.id"] == nil else { return false }
        return properties["version"] != "1" || properties["cluster.id"] == nil || properties["node.id"] == nil
    }

    /// The problem of a directory whose file is damaged, with the remedy.
    static func damage(in path: String) -> String {
        "\(path)/\(Self.fileName) is empty or damaged; restore it, or delete it and run 'apus storage format -t ID -c "
            + "FILE --ignore-formatted' with the id of the cluster, which keeps the partitions"
    }

    private mutating func compare() {
        let first = self.first ?? [:]
        for path in self.existing {
            guard let other = self.properties[path] else { continue }
            if Self.isDamaged(other) {
                self.problems.append(Self.damage(in: path))
            } else if other["version"] != "1" {
                self.problems.append(
                    "The kafka configuration file appears to be for a cluster in KRaft mode, but the directories are "
                        + "formatted for legacy mode.")
            } else if other["cluster.id"] != first["cluster.id"] || other["node.id"] != first["node.id"] {
                self.problems.append(
                    "Metadata for \(path)/\(Self.fileName) was \(Self.text(other)), but other directories featured "
                        + Self.text(first))
            }
        }
    }

    /// `{cluster.id=..., node.id=...}`, sorted by name.
    package static func text(_ properties: [String: String]) -> String {
        let entries = properties.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
        return "{" + entries.joined(separator: ", ") + "}"
    }
}
