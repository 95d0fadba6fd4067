import API
package import Core
import Schemas
import Wire

/// A record that a read returns.
package struct FoundRecord: Sendable {
    var partition: PartitionIndex
    package var offset: Offset
    var timestamp: Timestamp
    /// The leader epoch of its batch.
    var epoch: LeaderEpoch
    var key: Bytes?
    var value: Bytes?
    var headers: [(name: Bytes, value: Bytes?)]
    /// The number of headers beyond `headersMax`.
    var omittedHeaders: Int
    /// The fields of the value that the read asks for.
    var columns: [String?]?
    /// The approximate size in a response.
    let size: Int

    /// How keys, values and headers are returned.
    package struct Form: Sendable {
        /// Longer ones are cut.
        var bytesMax = Int.max
        var isBase64 = false
        /// Whether keys and values that name a schema are kept whole, to be decoded.
        var decodes = false
        /// Whether all keys, and all values, are kept whole, to be read as a type or for columns.
        var keepsKeys = false
        var keepsValues = false
        /// Whether keys and values in a `ConnectEnvelope` are kept whole, to be made readable.
        var keepsEnvelopes = false
    }

    /// A key, a value or a part of a header.
    struct Bytes: Sendable {
        var shown: ByteSlice
        var size: Int
        var isBase64: Bool
        var whole: ByteSlice?
        var frame: SchemaFrame?
        var decoded: DecodedPart?

        /// `shown`, `whole` and `frame` each have a copy of the bytes.
        fileprivate var copiedSize: Int {
            let framed: Int = self.frame == nil ? 0 : self.size
            return self.shown.count + (self.whole?.count ?? 0) + framed
        }
    }

    /// A read ends when its records have this size.
    static let responseBytesMax = 8 << 20
    /// An empty header takes two bytes in a batch and hundreds here.
    private static let headersMax = 10_000
    /// What the buffers of a key and a value take beyond their bytes.
    private static let allocationOverhead = 128

    /// Copies the bytes. A slice would keep a whole response or decompressed batch alive after its scan.
    init(_ record: Record, partition: PartitionIndex, epoch: LeaderEpoch, form: Form) {
        func kept(_ slice: ByteSlice) -> ByteSlice {
            slice.isEmpty ? ByteSlice.empty : slice.withUnsafeBytes { ByteSlice(copying: $0) }
        }
        func bytes(_ slice: ByteSlice) -> Bytes {
            Bytes(shown: kept(slice[0..<min(slice.count, form.bytesMax)]), size: slice.count, isBase64: form.isBase64)
        }
        func isKeptEnvelope(_ slice: ByteSlice?) -> Bool {
            guard form.keepsEnvelopes, let slice else { return false }
            return slice.withUnsafeBytes { ConnectEnvelope.mayEnclose($0) }
        }
        (self.partition, self.offset, self.timestamp, self.epoch) = (partition, record.offset, record.timestamp, epoch)
        (self.key, self.value) = (record.key.map(bytes), record.value.map(bytes))
        if form.keepsKeys || isKeptEnvelope(record.key) { self.key?.whole = record.key.map(kept) }
        if form.keepsValues || isKeptEnvelope(record.value) { self.value?.whole = record.value.map(kept) }
        if form.decodes {
            self.key?.frame = record.frame(isKey: true)?.copied
            self.value?.frame = record.frame(isKey: false)?.copied
        }
        self.headers = record.headers.prefix(Self.headersMax).map { (bytes($0.key), $0.value.map(bytes)) }
        self.omittedHeaders = record.headers.count - self.headers.count
        let headers = self.headers.reduce(0) { $0 + 100 + $1.name.encodedCount + ($1.value?.encodedCount ?? 0) }
        self.size = 200 + (self.key?.encodedCount ?? 0) + (self.value?.encodedCount ?? 0) + headers
    }

    /// The approximate size in memory.
    var footprint: Int {
        var sum: Int = MemoryLayout<FoundRecord>.stride + Self.allocationOverhead
        sum += self.key?.copiedSize ?? 0
        sum += self.value?.copiedSize ?? 0
        for header in self.headers {
            sum += 2 * MemoryLayout<Bytes>.stride + Self.allocationOverhead
            sum += header.name.copiedSize + (header.value?.copiedSize ?? 0)
        }
        return sum
    }

    /// Where a read begins that returns this record first.
    func position(isBackward: Bool) -> ReadCursor.Position {
        ReadCursor.Position(
            partition: self.partition, offset: isBackward ? self.offset + 1 : self.offset,
            epoch: isBackward ? .unknown : self.epoch)
    }

    static let output = Output<FoundRecord>.object("Record") { o in
        let header = Output<(name: Bytes, value: Bytes?)>.object("RecordHeader") { o in
            o.field("name", Bytes.output) { $0.name }
            o.field("value", Bytes.output.orNull) { $0.value }
        }
        o.field("partition", .partition) { $0.partition }
        o.field("offset", .offset) { $0.offset }
        o.field("timestamp", .time.orNull) { $0.timestamp >= 0 ? $0.timestamp : nil }
        o.field("timestamp_ms", .int64) { $0.timestamp.rawValue }
        o.field("key", Bytes.output.orNull) { $0.key }
        o.field("value", Bytes.output.orNull) { $0.value }
        o.field("headers", header.list) { $0.headers }
        o.optional("columns", Output<String>.string.orNull.list, "The text of each column; null if it is missing.") {
            $0.columns
        }
        o.optional("omitted_headers", .int, "Headers beyond the first 10,000.") {
            $0.omittedHeaders > 0 ? $0.omittedHeaders : nil
        }
    }
}

extension FoundRecord.Bytes {
    static let output = Output<Self>(
        schema: .object(
            name: "RecordBytes",
            [
                .init("type", Output<String>.oneOf(["STRING", "BINARY"]).schema, summary: "BINARY data is in Base64."),
                .init("data", Output<String>.string.schema),
                .init("size", Output<Int>.int.schema, summary: "In bytes, before truncation."),
                .init("truncated", Output<Bool>.bool.schema, isRequired: false),
                .init(
                    "decoded", DecodedPart.output.schema, isRequired: false, summary: "If it has a schema or a type."),
            ], isClosed: false)
    ) { bytes, writer in
        let text = bytes.text
        writer.beginObject()
        writer.key("type")
        writer.string(text == nil ? "BINARY" : "STRING")
        writer.key("data")
        if let text {
            writer.string(text)
        } else {
            Base64.encode(bytes.shown.array).withUnsafeBytes { writer.string(utf8: $0) }
        }
        writer.key("size")
        writer.integer(Int64(bytes.size))
        if bytes.shown.count < bytes.size {
            writer.key("truncated")
            writer.boolean(true)
        }
        if let decoded = bytes.decoded {
            writer.key("decoded")
            DecodedPart.output.write(decoded, &writer)
        }
        writer.endObject()
    }

    /// The size of the data in a response.
    fileprivate var encodedCount: Int {
        let (count, isASCII) = self.shown.withUnsafeBytes { JSONWriter.measure(utf8: $0) }
        // What waits to be decoded is in memory as a whole.
        return max(
            self.frame == nil && self.whole == nil ? 0 : self.size,
            !self.isBase64 && (isASCII || self.text != nil) ? count : (self.shown.count + 2) / 3 * 4)
    }

    /// Nil unless the bytes are UTF-8. A character that the truncation has cut is left out.
    var text: String? {
        guard !self.isBase64 else { return nil }
        return self.shown.withUnsafeBytes { bytes in
            var end = bytes.count
            if bytes.count < self.size, let last = bytes.indices.suffix(3).last(where: { bytes[$0] & 0xC0 != 0x80 }),
                (~bytes[last]).leadingZeroBitCount > end - last
            {
                end = last
            }
            return String(validating: UnsafeRawBufferPointer(rebasing: bytes[..<end]), as: UTF8.self)
        }
    }
}
