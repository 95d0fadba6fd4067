package import Configuration
import Wire

/// Parses a line into a record, with the properties of Kafka's console producer. A line can contain headers, key and
/// value: `name:value,name:value<TAB>key<TAB>value`.
package struct LineFormat: Equatable, Sendable {
    package var parsesKey = false
    package var keySeparator = Array("\t".utf8)
    var parsesHeaders = false
    var headersDelimiter = Array("\t".utf8)
    var headersSeparator = Array(",".utf8)
    var headerKeySeparator = Array(":".utf8)
    /// The text that represents null; nil if there is none.
    var nullMarker: [UInt8]?
    /// Whether a line without the key separator is a value.
    package var isKeyOptional = false
    /// Whether a line without the headers delimiter has no headers, and a header without its separator no value.
    private var ignoresErrors = false

    /// The parts of a line. Key and value are slices of it.
    struct Parts {
        var headers: [RecordHeader] = []
        var key: UnsafeRawBufferPointer?
        var value: UnsafeRawBufferPointer?
    }

    /// A line with an invalid format.
    struct LineError: Error, Equatable {
        var message: String
    }

    package init(properties: [String] = []) throws(CommandFailure) {
        for property in properties {
            let parts = property.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else {
                throw CommandFailure("--property \(property.quotable) is not in the format NAME=VALUE")
            }
            let bytes = Array(parts[1].utf8)
            let isTrue = parts[1].lowercased() == "true"
            switch parts[0] {
            case "parse.key": self.parsesKey = isTrue
            case "parse.headers": self.parsesHeaders = isTrue
            case "ignore.error": (self.ignoresErrors, self.isKeyOptional) = (isTrue, isTrue)
            case "null.marker": self.nullMarker = bytes
            case "key.separator": self.keySeparator = try Self.separator(bytes, parts[0])
            case "headers.delimiter": self.headersDelimiter = try Self.separator(bytes, parts[0])
            case "headers.separator": self.headersSeparator = try Self.separator(bytes, parts[0])
            case "headers.key.separator": self.headerKeySeparator = try Self.separator(bytes, parts[0])
            default: throw CommandFailure("--property \(parts[0].quotable) is unknown")
            }
        }
    }

    private static func separator(_ bytes: [UInt8], _ name: String) throws(CommandFailure) -> [UInt8] {
        guard !bytes.isEmpty else { throw CommandFailure("--property \(name) is empty") }
        return bytes
    }

    /// Parses a line without its line break.
    func parse(_ line: UnsafeRawBufferPointer) throws(LineError) -> Parts {
        var parts = Parts()
        var rest = line
        if self.parsesHeaders, let (headers, others) = Self.split(rest, at: self.headersDelimiter) {
            parts.headers = try self.headers(headers)
            rest = others
        } else if self.parsesHeaders, !self.ignoresErrors {
            throw LineError(message: "headers.delimiter is missing in '\(Self.text(line))'")
        }
        parts.value = self.orNull(rest)
        if self.parsesKey, let (key, value) = Self.split(rest, at: self.keySeparator) {
            parts.key = self.orNull(key)
            parts.value = self.orNull(value)
        } else if self.parsesKey, !self.isKeyOptional {
            throw LineError(
                message: "key.separator is missing in '\(Self.text(line))'; set ignore.error=true to write no key")
        }
        return parts
    }

    private func headers(_ text: UnsafeRawBufferPointer) throws(LineError) -> [RecordHeader] {
        var headers: [RecordHeader] = []
        guard self.orNull(text) != nil, !text.isEmpty else { return headers }
        var rest = Optional(text)
        while let left = rest {
            let cut = Self.split(left, at: self.headersSeparator)
            let pair = cut?.0 ?? left
            rest = cut?.1
            guard let (key, value) = Self.split(pair, at: self.headerKeySeparator) else {
                if self.ignoresErrors {
                    headers.append(RecordHeader(key: ByteSlice(copying: pair), value: nil))
                    continue
                }
                throw LineError(message: "headers.key.separator is missing in '\(Self.text(pair))'")
            }
            guard let key = self.orNull(key) else {
                throw LineError(message: "the name of a header is null in '\(Self.text(pair))'")
            }
            headers.append(
                RecordHeader(key: ByteSlice(copying: key), value: self.orNull(value).map { ByteSlice(copying: $0) }))
        }
        return headers
    }

    private func orNull(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        guard let marker = self.nullMarker else { return bytes }
        return bytes.elementsEqual(marker) ? nil : bytes
    }

    private static func split(
        _ bytes: UnsafeRawBufferPointer, at separator: [UInt8]
    ) -> (UnsafeRawBufferPointer, UnsafeRawBufferPointer)? {
        guard bytes.count >= separator.count else { return nil }
        for start in 0...(bytes.count - separator.count)
        where bytes[start..<start + separator.count].elementsEqual(separator) {
            return (
                UnsafeRawBufferPointer(rebasing: bytes[..<start]),
                UnsafeRawBufferPointer(rebasing: bytes[(start + separator.count)...])
            )
        }
        return nil
    }

    private static func text(_ bytes: UnsafeRawBufferPointer) -> String {
        String(decoding: bytes.prefix(200), as: UTF8.self) + (bytes.count > 200 ? "..." : "")
    }
}
