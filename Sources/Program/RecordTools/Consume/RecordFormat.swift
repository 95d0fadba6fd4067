package import Configuration
package import Core
package import Wire

/// The output format of a record, with the properties of Kafka's console consumer.
package struct RecordFormat: Hashable, Sendable {
    var printsKey = false
    var printsValue = true
    var printsPartition = false
    var printsOffset = false
    var printsTimestamp = false
    var printsHeaders = false
    var fieldSeparator = "\t"
    var lineSeparator = "\n"
    var headerSeparator = ","
    var nullLiteral = "null"
    /// Whether keys, values and headers are written as `printable` text instead of their bytes.
    package var escapes = false
    /// Whether each value is a `row`, whose separators must not be escaped.
    package var hasColumns = false

    package init(properties: [String]) throws(CommandFailure) {
        for property in properties {
            let parts = property.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else {
                throw CommandFailure("--property \(property.quotable) is not in the format NAME=VALUE")
            }
            let isTrue = parts[1].trimmed.lowercased() == "true"
            switch parts[0] {
            case "print.key": self.printsKey = isTrue
            case "print.value": self.printsValue = isTrue
            case "print.partition": self.printsPartition = isTrue
            case "print.offset": self.printsOffset = isTrue
            case "print.timestamp": self.printsTimestamp = isTrue
            case "print.headers": self.printsHeaders = isTrue
            case "key.separator": self.fieldSeparator = parts[1]
            case "line.separator": self.lineSeparator = parts[1]
            case "headers.separator": self.headerSeparator = parts[1]
            case "null.literal": self.nullLiteral = parts[1]
            default:
                throw CommandFailure(
                    "--property \(parts[0].quotable) is unknown; 'apus consume --help' lists the properties")
            }
        }
    }

    /// Appends a record to the output. Keys, values and headers are copied unchanged, because they may not be text. The
    /// fields have the order of Kafka's `DefaultMessageFormatter`.
    package func append(
        _ record: Record, partition: PartitionIndex, type: TimestampType, to output: inout [UInt8]
    ) {
        var isFirst = true
        func begin() {
            if !isFirst { output += self.fieldSeparator.utf8 }
            isFirst = false
        }
        if self.printsTimestamp {
            begin()
            let name = type == .createTime ? "CreateTime" : "LogAppendTime"
            output += (record.timestamp == .none ? "NO_TIMESTAMP" : "\(name):\(record.timestamp)").utf8
        }
        if self.printsPartition {
            begin()
            output += "Partition:\(partition)".utf8
        }
        if self.printsOffset {
            begin()
            output += "Offset:\(record.offset)".utf8
        }
        if self.printsHeaders {
            begin()
            self.append(record.headers, to: &output)
        }
        if self.printsKey {
            begin()
            self.append(record.key, to: &output)
        }
        if self.printsValue {
            begin()
            self.append(record.value, isRow: self.hasColumns, to: &output)
        }
        output += self.lineSeparator.utf8
    }

    /// The cells of one line. Their tabs and line breaks are escaped.
    func row(_ cells: [String?]) -> ByteSlice {
        let texts = cells.map { $0?.printable ?? self.nullLiteral }
        return ByteSlice(Array(texts.joined(separator: self.fieldSeparator).utf8))
    }

    private func append(_ headers: RecordHeaders, to output: inout [UInt8]) {
        guard headers.count > 0 else {
            output += "NO_HEADERS".utf8
            return
        }
        for (index, header) in headers.enumerated() {
            if index > 0 { output += self.headerSeparator.utf8 }
            self.append(header.key, to: &output)
            output += ":".utf8
            self.append(header.value, to: &output)
        }
    }

    private func append(_ field: ByteSlice?, isRow: Bool = false, to output: inout [UInt8]) {
        if let field, self.escapes, !isRow {
            output += String(decoding: field.array, as: UTF8.self).printable.utf8
        } else if let field {
            field.withUnsafeBytes { output.append(contentsOf: $0) }
        } else {
            output += self.nullLiteral.utf8
        }
    }
}
