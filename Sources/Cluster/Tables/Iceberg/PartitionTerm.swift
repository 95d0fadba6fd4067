import Core

/// One item of `apus.table.partition.by`, such as `bucket(16, id)`.
package struct PartitionTerm: Hashable, Sendable, CustomStringConvertible {
    package var transform: PartitionTransform
    /// Dots separate the names within structs.
    package var column: String

    /// Each term multiplies the number of files.
    static let countMax = 8
    /// Of all terms together. Each commit can write a file for each bucket.
    private static let bucketCountMax = 1000
    private static let offsetWidthMin: Int32 = 100_000

    /// Parses terms with commas between them. An empty text and `none` have no terms.
    package static func parse(_ config: String) throws(IcebergError) -> [PartitionTerm] {
        if config.trimmed.isEmpty || config.trimmed == "none" { return [] }
        var isInside = false
        let items = config.split(omittingEmptySubsequences: false) { character in
            if character == "(" || character == ")" { isInside = character == "(" }
            return character == "," && !isInside
        }
        guard items.count <= Self.countMax else {
            throw IcebergError(code: .invalidPartitioning, message: "partition by at most \(Self.countMax) columns")
        }
        var terms: [PartitionTerm] = []
        var bucketCount = 1
        for item in items {
            guard let term = Self.term(item.trimmed) else {
                throw IcebergError(
                    code: .invalidPartitioning,
                    message:
                        "cannot partition by '\(item.trimmed.excerpt)'; write COLUMN, year(COLUMN), month(COLUMN), "
                        + "day(COLUMN), hour(COLUMN), bucket(N, COLUMN) or truncate(N, COLUMN), with N above 0")
            }
            if let coarser = term.coarserTerm {
                throw IcebergError(
                    code: .invalidPartitioning,
                    message: "partitioning by \(term) can write too many small files; use \(coarser)")
            }
            if case .bucket(let count) = term.transform { bucketCount *= Int(count) }
            guard bucketCount <= Self.bucketCountMax else {
                throw IcebergError(
                    code: .invalidPartitioning,
                    message: "each commit can write a file for each of \(bucketCount) buckets; "
                        + "use at most \(Self.bucketCountMax), as the product of all bucket counts")
            }
            guard !terms.contains(where: { $0.column == term.column }) else {
                throw IcebergError(
                    code: .invalidPartitioning, message: "the column '\(term.column.excerpt)' occurs twice; remove one")
            }
            terms.append(term)
        }
        return terms
    }

    package var description: String {
        switch self.transform {
        case .identity: self.column
        case .bucket(let number), .truncate(let number): "\(self.transform.name)(\(number), \(self.column))"
        case .year, .month, .day, .hour: "\(self.transform.name)(\(self.column))"
        }
    }

    /// Why a table with these columns is not partitioned by this term; nil if it is.
    package func problem(in fields: [ColumnField]) -> String? {
        let start = "cannot partition by \(self.description.excerpt)"
        guard let source = Self.field(at: self.column, in: fields) else {
            return "\(start): the table has no such column outside of lists and maps"
        }
        guard self.transform.resultType(of: source.type) == nil else { return nil }
        let type = TableSchema.json(of: source.type).string ?? "nested"
        return "\(start): the column's type is \(type); choose another column or transform"
    }

    /// A name may contain dots itself.
    static func field(at path: String, in fields: [ColumnField]) -> ColumnField? {
        if let field = fields.first(where: { $0.name == path }) { return field }
        for field in fields where path.hasPrefix(field.name + ".") {
            guard case .structure(let children) = field.type else { continue }
            if let child = Self.field(at: String(path.dropFirst(field.name.count + 1)), in: children) { return child }
        }
        return nil
    }

    /// What to use instead, if the term keeps too many values of a metadata column apart.
    private var coarserTerm: String? {
        var width: Int32 = 1
        switch self.transform {
        case .identity: break
        case .truncate(let number): width = number
        case .bucket, .year, .month, .day, .hour: return nil
        }
        switch self.column {
        case "_kafka_offset":
            return width < Self.offsetWidthMin ? "truncate(\(Self.offsetWidthMin), _kafka_offset) or wider" : nil
        case "_kafka_timestamp": return "hour(_kafka_timestamp)"
        case "_kafka_key", "_kafka_raw", "_kafka_error", "_kafka_overflow": return "bucket(16, \(self.column))"
        default: return nil
        }
    }

    private static func term(_ text: String) -> PartitionTerm? {
        let marks: String = text.filter { "(,)".contains($0) }
        let words: [String] = text.split(omittingEmptySubsequences: false) { "(,)".contains($0) }.map { $0.trimmed }
        if marks.isEmpty { return text.isEmpty ? nil : PartitionTerm(transform: .identity, column: text) }
        guard marks == "()" || marks == "(,)", text.hasSuffix(")") else { return nil }
        let name = marks == "()" ? words[0] : "\(words[0])[\(words[1])]"
        let column = words[words.count - 2]
        guard let transform = PartitionTransform(name.lowercased()), !column.isEmpty else { return nil }
        return PartitionTerm(transform: transform, column: column)
    }
}
