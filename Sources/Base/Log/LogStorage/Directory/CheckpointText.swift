import Core
import System
import Wire

/// The format of Kafka's checkpoint files: a line with the version, one with the number of entries, and one line per
/// entry.
enum CheckpointText {
    static let version = 0
    /// The maximum number of entries.
    private static let entriesMax = 10_000_000

    static func encode(_ lines: [String]) -> [UInt8] {
        var bytes = Self.header(lineCount: lines.count)
        for line in lines {
            bytes.append(contentsOf: line.utf8)
            bytes.append(UInt8(ascii: "\n"))
        }
        return bytes
    }

    static func header(lineCount: Int) -> [UInt8] { Array("\(Self.version)\n\(lineCount)\n".utf8) }

    /// Appends a decimal number. Most offsets of a large cluster are small, and a string for each of them is slow.
    static func append(_ number: Int64, to bytes: inout [UInt8]) {
        if number >= 0, number < 10 {
            bytes.append(UInt8(ascii: "0") + UInt8(number))
        } else {
            bytes.append(contentsOf: String(number).utf8)
        }
    }

    /// The content of a file with one line `offset`; 0 if there is no valid file.
    static func offset(in path: String, _ fileSystem: FileSystemPort) throws(FileSystemError) -> Offset {
        let bytes = try fileSystem.contents(of: path, maxBytes: 4096)
        return Offset(bytes.flatMap { Self.decode($0)?.first?.first }.flatMap { Int64($0) } ?? 0)
    }

    /// The entries, split at spaces. Returns nil if the version is unknown or the file is incomplete. An empty file,
    /// which Kafka creates initially, has no entries.
    static func decode(_ bytes: ByteSlice) -> [[Substring]]? {
        if bytes.isEmpty { return [] }
        let lines = bytes.textLines
        guard lines.count >= 3, lines[0] == "\(Self.version)", let count = Int(lines[1]), count >= 0,
            count <= Self.entriesMax, lines.count >= count + 3, lines[(count + 2)...].allSatisfy(\.isEmpty)
        else { return nil }
        return lines[2..<count + 2].map { $0.split(separator: " ") }
    }
}
