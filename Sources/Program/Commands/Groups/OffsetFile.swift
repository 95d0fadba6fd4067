package import Configuration
package import Core

/// The CSV file of `kafka-consumer-groups --export` and `--from-file`. A line is `topic,partition,offset` for one group, or
/// `group,topic,partition,offset`.
///
/// It is also read as spreadsheets save it: with semicolons or tabs, quotes, empty rows and a header.
package struct OffsetFile: Hashable, Sendable {
    package struct Entry: Hashable, Sendable {
        /// Nil in a line with three fields.
        package var group: String?
        package var partition: TopicPartition
        package var offset: Offset

        /// The line, without its end.
        package var line: String {
            let group = self.group.map { name in
                let isPlain = name == name.trimmed && !name.contains { ",;\t\"".contains($0) || $0.isNewline }
                return (isPlain ? name : "\"\(name.replacing("\"", with: "\"\""))\"") + ","
            }
            return "\(group ?? "")\(self.partition.topic),\(self.partition.partition),\(self.offset)"
        }
    }

    package private(set) var entries: [Entry] = []

    private static let header = ["group", "topic", "partition", "offset"]

    /// - Throws: with the number of the line, which is the first that is invalid or repeats a partition.
    package init(_ text: String) throws(CommandFailure) {
        var seen: [String?: Set<TopicPartition>] = [:]
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let readings = ([",", ";", "\t"] as [Character]).compactMap { Self.fields(of: line, separator: $0) }
            if readings.contains(where: \.isEmpty) { continue }
            let isHeader = readings.contains {
                $0.count >= 3 && $0.map { $0.lowercased() } == Array(Self.header.suffix($0.count))
            }
            if isHeader { continue }
            guard let entry = readings.lazy.compactMap(Self.entry).first else {
                throw CommandFailure(
                    "line \(index + 1): expected topic,partition,offset or group,topic,partition,offset, with plain numbers "
                        + "from 0 on, but found '\(line.prefix(100))'")
            }
            guard (entry.group == nil) == ((self.entries.first ?? entry).group == nil) else {
                throw CommandFailure("line \(index + 1): either all lines begin with a group, or none")
            }
            guard seen[entry.group, default: []].insert(entry.partition).inserted else {
                throw CommandFailure("line \(index + 1): \(entry.partition) is listed twice")
            }
            self.entries.append(entry)
        }
        guard !self.entries.isEmpty else { throw CommandFailure("it has no line such as orders,0,120") }
    }

    private static func entry(_ fields: [String]) -> Entry? {
        let last = Array(fields.suffix(3))
        guard (3...4).contains(fields.count), !fields.contains(""), let index = Int32(last[1]), index >= 0,
            let offset = Int64(last[2]), offset >= 0
        else { return nil }
        return Entry(
            group: fields.count == 4 ? fields[0] : nil,
            partition: TopicPartition(topic: last[0], partition: PartitionIndex(index)), offset: Offset(offset))
    }

    /// The fields of a line without the empty ones at its end; nil if a quote is not closed.
    private static func fields(of line: Substring, separator: Character) -> [String]? {
        var raw = [""]
        var isQuoted = false
        for character in line {
            if character == "\"" { isQuoted.toggle() }
            if character == separator, !isQuoted { raw.append("") } else { raw[raw.count - 1].append(character) }
        }
        guard !isQuoted else { return nil }
        var fields = raw.map(\.trimmed).map { field in
            let hasQuotes = field.count >= 2 && field.hasPrefix("\"") && field.hasSuffix("\"")
            return hasQuotes ? String(field.dropFirst().dropLast()).replacing("\"\"", with: "\"") : field
        }
        while fields.last == "" { fields.removeLast() }
        return fields
    }
}
