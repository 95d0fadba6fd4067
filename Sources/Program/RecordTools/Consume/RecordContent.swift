import Client
import Configuration
import Core
package import Schemas
import Wire

/// Which records `apus consume` prints, and how it decodes them.
package struct RecordContent {
    private let options: Options
    private let schemas: Schemas?
    /// By topic, because two topics can mean different schemas with one id.
    private var searches: [String: (key: PartSearch, value: PartSearch)] = [:]
    /// Each is reported once.
    private var problems: Set<String> = []

    package struct Options {
        package var key: [UInt8]?
        package var keyType = PartType.auto
        package var valueType = PartType.auto
        package var keyCondition: FieldCondition?
        package var valueCondition: FieldCondition?
        package var style = RecordStyle.standard
        /// The fields that are printed instead of the value.
        package var columns: [FieldPath] = []
        package var doubts: [PathDoubt] = []

        package init() {}
    }

    /// The schemas of the cluster.
    package struct Schemas {
        let decoder: (_ topic: String) -> RecordDecoder
        let outage: () -> String?

        /// - Parameter outage: tells why a schema could not be fetched that may exist.
        package init(decoder: @escaping (_ topic: String) -> RecordDecoder, outage: @escaping () -> String?) {
            self.decoder = decoder
            self.outage = outage
        }
    }

    private static let problemsMax = 20

    /// - Parameter schemas: conditions and columns need them.
    package init(_ options: Options = Options(), schemas: Schemas? = nil) {
        self.options = options
        self.schemas = schemas
    }

    /// The record as it is printed; nil if it is left out. What cannot be decoded stays as it is.
    ///
    /// - Throws: if the registry does not answer, because the record might match.
    mutating func shown(_ record: Record, of topic: String, _ format: RecordFormat, report: (String) -> Void)
        throws(ClientError) -> Record?
    {
        guard !self.isVerbatim else { return record }
        let (keys, values) = self.partSearches(of: topic)
        for doubt in self.options.doubts { doubt.consider(record, keys: keys, values: values) }
        let hasKey = self.options.key.map { keys.equals($0, in: record, style: self.options.style) } ?? true
        let isWanted = hasKey && keys.accepts(record) && values.accepts(record)
        var shown = record
        for search in [keys, values] where isWanted || search.condition != nil {
            do throws(SchemaError) {
                if !isWanted {
                    if let frame = record.frame(isKey: search.isKey) { _ = try search.decoder?.schema(of: frame) }
                } else if search.isKey {
                    shown.key = try self.part(of: record, search)
                } else if self.options.columns.isEmpty {
                    shown.value = try self.part(of: record, search)
                } else {
                    // The row stays empty if the value cannot be decoded.
                    shown.value = format.row(self.options.columns.map { _ in nil })
                    shown.value = format.row(
                        try search.columns(self.options.columns, of: record.value, frame: record.frame(isKey: false)))
                }
            } catch {
                guard self.isNew(error.message) else { continue }
                report("the \(search.isKey ? "key" : "value") at offset \(record.offset) is not decoded: \(error)")
            }
        }
        for case let failure? in [keys.failure, values.failure] where self.isNew(failure.cause.message) {
            report("warning: matches in \(topic) may be missing; \(failure.message.printable)")
        }
        if let outage = self.schemas?.outage() { throw ClientError(.system, outage) }
        return isWanted ? shown : nil
    }

    private mutating func isNew(_ problem: String) -> Bool {
        guard self.problems.count < Self.problemsMax else { return false }
        return self.problems.insert(problem).inserted
    }

    private var isVerbatim: Bool {
        self.schemas == nil && self.options.key == nil && self.options.keyType == .auto
            && self.options.valueType == .auto
    }

    private mutating func partSearches(of topic: String) -> (key: PartSearch, value: PartSearch) {
        if let searches = self.searches[topic] { return searches }
        let options = self.options
        let decoder = self.schemas?.decoder(topic)
        let key = PartSearch(isKey: true, type: options.keyType, condition: options.keyCondition, decoder: decoder)
        let value = PartSearch(
            isKey: false, type: options.valueType, condition: options.valueCondition, decoder: decoder)
        self.searches[topic] = (key, value)
        return (key, value)
    }

    private func part(of record: Record, _ search: PartSearch) throws(SchemaError) -> ByteSlice? {
        guard let json = try search.json(of: record, style: self.options.style)?.get() else {
            return search.bytes(of: record).map { self.schemas == nil ? $0 : Self.printable(ifJSON: $0.array) }
        }
        switch search.type {
        case .auto, .json: return Self.printable(ifJSON: json)
        case .integer, .uuid, .text, .hex:
            return FieldPath(names: []).text(inJSON: json).map { ByteSlice(Array($0.printable.utf8)) }
        }
    }

    /// Escapes the characters that JSON allows in a string and a terminal would obey. The JSON keeps its meaning.
    private static func printable(ifJSON bytes: [UInt8]) -> ByteSlice {
        guard bytes.contains(where: { $0 >= 0x7F }) else { return ByteSlice(bytes) }
        let line = String(decoding: bytes.map { $0.isJSONSpace ? UInt8(ascii: " ") : $0 }, as: UTF8.self)
        guard line.unicodeScalars.contains(where: \.controlsTerminal), bytes.isJSON else { return ByteSlice(bytes) }
        return ByteSlice(Array(line.printable.utf8))
    }
}
