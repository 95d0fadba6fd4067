import Core
import Schemas

/// Why a value does not decode. The description goes into `_kafka_error`.
struct RowFault: JSONFailure, CustomStringConvertible {
    private let cause: String
    /// Whether a valid value was read to its end, and only does not fit its column. The rest of the record still decodes.
    private(set) var isMisfit = false
    /// The innermost name comes first.
    private var path: [String] = []

    init(_ cause: String, isMisfit: Bool = false) {
        self.cause = cause
        self.isMisfit = isMisfit
    }

    init(fault: JSONFault) {
        if case .otherKind(let expected) = fault.cause {
            self.cause = "the schema expects a JSON \(expected)"
        } else {
            self.cause = SyntaxError.fault(fault).schemaError(.invalidData).message
        }
    }

    static func of(_ error: any Error) -> RowFault {
        if let fault = error as? RowFault { return fault }
        if let fault = error as? PayloadFault { return RowFault(fault.cause) }
        return RowFault((error as? ParquetError)?.message ?? "\(error)")
    }

    static var repeatedKey: RowFault { RowFault("a key occurs twice") }

    var description: String {
        self.path.isEmpty ? self.cause : "at \(self.path.reversed().joined(separator: ".")): \(self.cause)"
    }

    func inside(element index: Int) -> RowFault { self }

    func inside(member name: String) -> RowFault {
        var fault = self
        fault.path.append(name.excerpt)
        return fault
    }
}

/// What the decoding of one record has found and used. A few bytes can stand for many values or for long text.
struct RowTally {
    /// An estimate from above of the row's size in the columns.
    private(set) var bytes: Int
    /// Whether the columns lack a part of the value, such as a field that its schema does not declare.
    var needsRawValue = false
    /// The text of `_kafka_error`.
    var reason: String?
    /// The columns that are null in place of Debezium's placeholder.
    var unchanged: [ColumnField] = []

    /// A row must fit into a file together with a full buffer.
    static let bytesMax = 40 << 20
    /// What a value takes apart from its text.
    static let valueBytes = 20

    init(bytes: Int) { self.bytes = bytes }

    mutating func add(bytes: Int) throws {
        self.bytes += bytes
        guard self.bytes <= Self.bytesMax else { throw RowFault("the row needs more than 40 MiB") }
    }
}
