/// Why a schema or a record cannot be used. Two errors are equal if their codes are.
package struct SchemaError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Sendable {
        /// The text is not a schema, or one of its references is missing.
        case invalidSchema
        /// The bytes or the JSON do not fit the schema.
        case invalidData
        /// The bytes or the JSON can mean two things.
        case ambiguous
        /// One of the `SchemaLimits` is exceeded.
        case tooLarge
    }

    package let code: Code
    /// The place and the cause, without a full stop.
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: SchemaError, rhs: SchemaError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}

/// The limits of all formats.
package enum SchemaLimits {
    /// Of the text of one schema.
    package static let textBytesMax = 1_000_000
    /// Of nested types in a schema, and of nested values in a record.
    package static let depthMax = 100
    /// The schemas that one refers to, directly or not.
    package static let referencesMax = 100
    /// Of one check of compatibility, or of one validation.
    package static let stepsMax = 1_000_000
    /// Of one record. Nulls and empty records take no bytes, so its size does not limit them.
    package static let valuesMax = 1_000_000
    /// Of one record, as JSON or encoded.
    package static let outputBytesMax = 8 << 20
    /// The most fields that a schema lists. A few types that refer to each other can have millions of paths.
    package static let fieldsMax = 1000
    /// The most reasons that one check returns.
    package static let conflictsMax = 20

    static func check(text: String) throws(SchemaError) {
        guard text.utf8.count > Self.textBytesMax else { return }
        throw SchemaError(.tooLarge, "the schema has more than \(Self.textBytesMax) bytes")
    }

    static func check(referenceCount: Int) throws(SchemaError) {
        guard referenceCount > Self.referencesMax else { return }
        throw SchemaError(.tooLarge, "the schema has more than \(Self.referencesMax) references")
    }

    static func checkRecord(size: Int) throws(SchemaError) {
        guard size > Self.outputBytesMax else { return }
        throw SchemaError(.tooLarge, "the record has more than \(Self.outputBytesMax) bytes")
    }

    /// - Parameter depth: the number of values around a value that has parts.
    static func checkRecord(depth: Int) throws(SchemaError) {
        guard depth >= Self.depthMax else { return }
        throw SchemaError(.tooLarge, "the record is nested more than \(Self.depthMax) levels deep")
    }
}

/// Counts steps or values, so that a small input cannot cause much work.
package struct Budget: Sendable {
    private var left: Int
    private let excess: StaticString

    /// For a check of compatibility or a validation.
    package static var steps: Budget { Budget(SchemaLimits.stepsMax, "the check takes more than 1,000,000 steps") }

    /// For decoding or encoding one record.
    package static var values: Budget { Budget(SchemaLimits.valuesMax, "the record has more than 1,000,000 values") }

    private init(_ count: Int, _ excess: StaticString) {
        self.left = count
        self.excess = excess
    }

    /// - Parameter count: not negative.
    /// - Throws: `tooLarge` if the budget is used up.
    package mutating func spend(_ count: Int = 1) throws(SchemaError) {
        guard count <= self.left else { throw SchemaError(.tooLarge, "\(self.excess)") }
        self.left -= count
    }
}
