import Core
import Wire

/// Finds the placeholders that Debezium sends for large values that an update has not changed.
struct UnchangedValues {
    private var candidates: [(column: Column, leaf: Column)] = []
    private let placeholder: Placeholder

    /// What a placeholder becomes in each type of column, in Parquet's PLAIN encoding.
    struct Placeholder {
        private var forms: [[UInt8]] = []
        private let byteCount: Int

        /// - Parameter config: Debezium's `unavailable.value.placeholder`. An empty one matches nothing.
        init(_ config: String?) {
            let bytes: [UInt8] = Self.bytes(of: config ?? "__debezium_unavailable_value")
            self.byteCount = bytes.count
            guard !bytes.isEmpty else { return }
            let text = String(decoding: bytes, as: UTF8.self)
            var texts: [String] = [text, String(hexadecimalOf: bytes), "{\"\(text)\":\"\(text)\"}"]
            if let uuid = Self.uuid(named: bytes) { texts.append(uuid) }
            var values: [[UInt8]] = texts.map { Array($0.utf8) }
            values.append(bytes)
            values.append(Base64.encode(bytes))
            for value in values { self.forms.append(Self.plain([UInt32(value.count)]) + value) }
            // An array of numbers has an element for each byte, which is signed in Java.
            let numbers: [Int8] = bytes.map { Int8(bitPattern: $0) }
            self.forms.append(Self.plain(numbers.map { Int32($0) }))
            self.forms.append(Self.plain(numbers.map { Int64($0) }))
            self.forms.append(Self.plain(numbers.map { Float($0) }))
            self.forms.append(Self.plain(numbers.map { Double($0) }))
        }

        func matches(_ encoded: UnsafeRawBufferPointer) -> Bool {
            guard encoded.count > self.byteCount else { return false }
            return self.forms.contains { $0.count == encoded.count && $0.elementsEqual(encoded) }
        }

        private static func plain<Number>(_ numbers: [Number]) -> [UInt8] { numbers.withUnsafeBytes { [UInt8]($0) } }

        private static func bytes(of config: String) -> [UInt8] {
            guard config.hasPrefix("hex:") else { return Array(config.utf8) }
            let digits: [Int] = config.dropFirst(4).compactMap { $0.hexDigitValue }
            return stride(from: 1, to: digits.count, by: 2).map { (index: Int) -> UInt8 in
                let high: Int = digits[index - 1] * 16
                return UInt8(high + digits[index])
            }
        }

        /// A UUID of version 3, without a namespace.
        private static func uuid(named name: [UInt8]) -> String? {
            guard var hash = Digest.md5([ByteSlice(name)])?.bytes else { return nil }
            hash[6] = (hash[6] & 0x0f) | 0x30
            hash[8] = (hash[8] & 0x3f) | 0x80
            let groups: [Range<Int>] = [0..<4, 4..<6, 6..<8, 8..<10, 10..<16]
            return groups.map { String(hexadecimalOf: Array(hash[$0])) }.joined(separator: "-")
        }
    }

    /// - Parameter columns: at the top level of a row.
    init(_ placeholder: Placeholder, among columns: [Column]) {
        self.placeholder = placeholder
        for column in columns {
            switch column.field.type {
            case .string, .binary, .list, .map:
                var leaf = column
                while let child = leaf.children.first { leaf = child }
                self.candidates.append((column, leaf))
            default: break
            }
        }
    }

    /// Replaces the placeholders of the open row with null, and returns their columns.
    func clear() -> [ColumnField] {
        var fields: [ColumnField] = []
        for (column, leaf) in self.candidates where self.placeholder.matches(leaf.encodedInOpenRow) {
            column.setNull()
            fields.append(column.field)
        }
        return fields
    }
}
