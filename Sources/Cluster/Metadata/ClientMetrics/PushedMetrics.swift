package import Core
import Wire

/// The series in one push that the client's subscription asks for.
package struct PushedMetrics: Hashable, Sendable {
    /// Distinct, in the order of the push.
    package private(set) var series: [ClientSeries] = []
    /// The number of requested data points that break a limit, repeat a series, or are neither gauges nor sums.
    package private(set) var droppedCount = 0

    /// The maximum number of data points with a value that are read, and so of the series of a client. A Java consumer
    /// has about 150, and 7 more for each of its partitions.
    package static let seriesMax = 2000
    /// The maximum number of attributes of a series, including those of its resource.
    package static let attributesMax = 16
    /// The maximum size of the name and the attributes of a series together.
    package static let seriesBytesMax = 1024

    /// The error code of the response to a push that cannot be read.
    package struct Refusal: Error, Equatable, Sendable {
        package let code: ErrorCode
    }

    /// A push without series.
    package init() {}

    /// Decompresses and reads the metrics of a PushTelemetry request.
    ///
    /// - Parameter bytesMax: the maximum size after decompression.
    /// - Throws: UNSUPPORTED_COMPRESSION_TYPE, TELEMETRY_TOO_LARGE, or INVALID_RECORD for damaged bytes.
    package init(
        _ payload: ByteSlice, compression: Int8, bytesMax: Int, subscription: ClientSubscription
    ) throws(Refusal) {
        guard let codec = CompressionCodec(rawValue: compression) else {
            throw Refusal(code: .unsupportedCompressionType)
        }
        guard payload.count <= bytesMax else { throw Refusal(code: .telemetryTooLarge) }
        guard !payload.isEmpty else { return }
        let bytes: ByteSlice
        do throws(RecordError) {
            bytes = try CompressionScratch().decompress(payload, codec: codec, limit: bytesMax)
        } catch {
            throw Refusal(code: error.code == .decompressedTooLarge ? .telemetryTooLarge : .invalidRecord)
        }
        var reader = MetricsReader(subscription: subscription)
        do throws(ProtobufError) {
            try reader.read(bytes)
        } catch {
            throw Refusal(code: .invalidRecord)
        }
        self.series = reader.series
        self.droppedCount = reader.droppedCount
    }
}

/// Reads a `MetricsData` message. Like any parser of Protobuf, it skips fields with an unknown number or wire type.
///
/// Source: opentelemetry-proto 1.0, `metrics.proto` and `common.proto`.
private struct MetricsReader {
    let subscription: ClientSubscription
    private(set) var series: [ClientSeries] = []
    private(set) var droppedCount = 0
    private var keys: Set<ClientSeries.Key> = []
    private var pointsLeft = PushedMetrics.seriesMax

    /// What the data points of a metric share.
    private struct Metric {
        var name = ""
        var resource: Attributes
        var isCounter = false
        var isDelta = false
    }

    /// The fields of `Metric` that hold its data points.
    private enum Kind: Int {
        case gauge = 5
        case sum = 7
        case histogram = 9
        case exponentialHistogram = 10
        case summary = 11
    }

    init(subscription: ClientSubscription) { self.subscription = subscription }

    mutating func read(_ bytes: ByteSlice) throws(ProtobufError) {
        var resourceMetrics = ProtobufReader(bytes)
        while let entry = try resourceMetrics.nextBytes(of: 1) {
            var attributes = Attributes()
            var resources = ProtobufReader(entry)
            while let resource = try resources.nextBytes(of: 1) { try attributes.add(field: 1, of: resource) }
            var scopes = ProtobufReader(entry)
            while let scope = try scopes.nextBytes(of: 2) {
                var metrics = ProtobufReader(scope)
                while let metric = try metrics.nextBytes(of: 2) { try self.read(metric: metric, of: attributes) }
            }
        }
    }

    private mutating func read(metric bytes: ByteSlice, of resource: Attributes) throws(ProtobufError) {
        var metric = Metric(resource: resource)
        var content: (kind: Kind, bytes: ByteSlice)?
        var fields = ProtobufReader(bytes)
        while let field = try fields.next() {
            guard case .bytes(let value) = field.value else { continue }
            if field.number == 1 { metric.name = value.limitedText }
            if let kind = Kind(rawValue: field.number) { content = (kind, value) }
        }
        guard let content, self.subscription.includes(metric.name) else { return }
        fields = ProtobufReader(content.bytes)
        while content.kind == .sum, let field = try fields.next() {
            switch (field.number, field.value) {
            case (2, .varint(let temporality)): metric.isDelta = temporality == 1
            case (3, .varint(let isMonotonic)): metric.isCounter = isMonotonic != 0
            default: break
            }
        }
        var points = ProtobufReader(content.bytes)
        while let point = try points.nextBytes(of: 1) {
            if content.kind == .gauge || content.kind == .sum {
                try self.read(point: point, of: metric)
            } else {
                self.droppedCount += 1
            }
        }
    }

    private mutating func read(point: ByteSlice, of metric: Metric) throws(ProtobufError) {
        // Java's client sends NaN for an average without samples, and an infinity for a maximum.
        guard let value = try Self.value(of: point), value.isFinite else { return }
        guard self.pointsLeft > 0 else {
            self.droppedCount += 1
            return
        }
        self.pointsLeft -= 1
        var attributes = metric.resource
        try attributes.add(field: 7, of: point)
        guard value >= 0 || !metric.isCounter, let key = attributes.key(name: metric.name),
            self.keys.insert(key).inserted
        else {
            self.droppedCount += 1
            return
        }
        self.series.append(ClientSeries(key: key, value: value, isCounter: metric.isCounter, isDelta: metric.isDelta))
    }

    /// The value of a `NumberDataPoint`; nil if it has none, or the flag for "no recorded value".
    private static func value(of point: ByteSlice) throws(ProtobufError) -> Double? {
        var value: Double?
        var isRecorded = true
        var fields = ProtobufReader(point)
        while let field = try fields.next() {
            switch (field.number, field.value) {
            case (4, .fixed64(let bits)): value = Double(bitPattern: bits)
            case (6, .fixed64(let bits)): value = Double(Int64(bitPattern: bits))
            case (8, .varint(let flags)): isRecorded = flags & 1 == 0
            default: break
            }
        }
        return isRecorded ? value : nil
    }
}

/// The attributes of a resource or of a data point, with names that Prometheus accepts for labels.
private struct Attributes {
    private var values: [String: String] = [:]

    /// Adds the `KeyValue` messages in a repeated field. A later one replaces an earlier one with the same name.
    mutating func add(field number: Int, of message: ByteSlice) throws(ProtobufError) {
        var pairs = ProtobufReader(message)
        // One more than the limit is enough to refuse the series.
        while self.values.count <= PushedMetrics.attributesMax, let pair = try pairs.nextBytes(of: number) {
            var name = ""
            var value = ""
            var fields = ProtobufReader(pair)
            while let field = try fields.next() {
                switch (field.number, field.value) {
                case (1, .bytes(let key)): name = Self.name(key)
                case (2, .bytes(let any)): value = try Self.text(ofAnyValue: any)
                default: break
                }
            }
            // For Prometheus, an empty label is the same as none.
            if !name.isEmpty, !value.isEmpty { self.values[name] = value }
        }
    }

    /// The key of the series of a metric with these attributes; nil if it breaks a limit.
    func key(name: String) -> ClientSeries.Key? {
        let size = self.values.reduce(name.utf8.count) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        guard !name.isEmpty, self.values.count <= PushedMetrics.attributesMax, size <= PushedMetrics.seriesBytesMax,
            !name.hasTooManyMarks, !self.values.values.contains(where: \.hasTooManyMarks)
        else { return nil }
        let attributes = self.values.map { ClientSeries.Attribute(name: $0.key, value: $0.value) }
        return ClientSeries.Key(name: name, attributes: attributes.sorted { $0.name < $1.name })
    }

    private static func name(_ key: ByteSlice) -> String {
        let bytes = key.withUnsafeBytes { bytes in
            bytes.prefix(PushedMetrics.seriesBytesMax).map { byte -> UInt8 in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): byte
                case UInt8(ascii: "A")...UInt8(ascii: "Z"): byte | 0x20
                default: UInt8(ascii: "_")
                }
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Empty for arrays, maps and bytes.
    private static func text(ofAnyValue message: ByteSlice) throws(ProtobufError) -> String {
        var text = ""
        var fields = ProtobufReader(message)
        while let field = try fields.next() {
            switch (field.number, field.value) {
            case (1, .bytes(let string)): text = string.limitedText
            case (2, .varint(let boolean)): text = "\(boolean != 0)"
            case (3, .varint(let integer)): text = "\(Int64(bitPattern: integer))"
            case (4, .fixed64(let bits)): text = "\(Double(bitPattern: bits))"
            default: break
            }
        }
        return text
    }
}

extension ProtobufReader {
    /// The next occurrence of a field that is a nested message; nil if there are no more.
    fileprivate mutating func nextBytes(of number: Int) throws(ProtobufError) -> ByteSlice? {
        while let field = try self.next() {
            if field.number == number, case .bytes(let bytes) = field.value { return bytes }
        }
        return nil
    }
}

extension ByteSlice {
    /// The bytes as text. A text that is too long for a series is cut, but stays too long.
    fileprivate var limitedText: String {
        self.withUnsafeBytes { String(inOneLine: $0.prefix(PushedMetrics.seriesBytesMax + 1)) }
    }
}
