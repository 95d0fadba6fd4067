/// A schema, a value or a file that cannot be used.
package struct ParquetError: Error, Equatable, CustomStringConvertible {
    package enum Code: Sendable {
        /// Parquet cannot store the schema, or rows of another schema do not fit into it.
        case invalidSchema
        /// A value does not fit into its column, or a required value is missing.
        case invalidValue
        /// The file is damaged, or another program has written it.
        case damaged
        /// A row group exceeds its limit.
        case tooLarge
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String = "") {
        self.code = code
        self.message = message
    }

    static func damage(in part: String) -> ParquetError {
        ParquetError(.damaged, "the Parquet file is damaged, or Apus did not write it: \(part) is invalid")
    }

    package static func == (lhs: ParquetError, rhs: ParquetError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
