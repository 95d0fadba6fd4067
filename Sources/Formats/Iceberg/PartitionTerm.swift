import ApusCore
package import Parquet

/// One item of `apus.table.partition.by`, such as `bucket(16, id)`.
package struct PartitionTerm: Hashable, Sendable, CustomStringConvertible {
    package var transform: PartitionTransform
    /// Dots separate the names within structs.
    package var column: String

    /// Each term multiplies the number of files.
    static let countMax = 8

    package init(transform: PartitionTransform, column: String) {
        self.transform = transform
        self.column = column
    }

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
        for item in items {
            guard let term = Self.term(item.trimmed) else {
                throw IcebergError(
                    code: .invalidPartitioning,
                    message:
                        "cannot partition by '\(item.trimmed.excerpt)'; write COLUMN, year(COLUMN), month(COLUMN), "
                        + "day(COLUMN), hour(COLUMN), bucket(N, COLUMN) or truncate(N, COLUMN), with N above 0")
            }
            if term.transform == .identity, term.column == "_kafka_offset" || term.column == "_kafka_timestamp" {
                throw IcebergError(
                    code: .invalidPartitioning,
                    message: "partitioning by \(term.column) writes a file for almost every row; "
                        + "use hour(_kafka_timestamp) or truncate(1000000, _kafka_offset)")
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
