/// A column, or a part of a nested column. Readers find it by its id, which is unique in the whole schema.
package struct ColumnField: Hashable, Sendable {
    package var id: Int32
    package var name: String
    package var type: ColumnType
    package var isRequired: Bool = false

    /// The schema of a file of position deletes, with the ids that Iceberg reserves for it.
    package static let positionDeletes = [
        ColumnField(id: 2_147_483_546, name: "file_path", type: .string, isRequired: true),
        ColumnField(id: 2_147_483_545, name: "pos", type: .long, isRequired: true),
    ]

    /// The most fields on a path. It bounds recursion, and keeps a level within a byte.
    package static let depthMax = 32

    /// Throws `invalidSchema` unless a file can have these fields.
    static func validate(_ fields: [ColumnField]) throws(ParquetError) {
        guard !fields.isEmpty else { throw ParquetError(.invalidSchema, "the schema has no columns") }
        var ids: Set<Int32> = []
        var level = fields
        for _ in 0..<Self.depthMax {
            for field in level {
                guard field.type.isValid else { throw field.failure(.invalidSchema, "has an invalid type") }
                guard ids.insert(field.id).inserted else { throw field.failure(.invalidSchema, "repeats an id") }
            }
            level = level.flatMap { $0.type.children }
        }
        if let field = level.first { throw field.failure(.invalidSchema, "is nested too deeply") }
    }

    /// Throws `invalidSchema` unless `targets` can hold all rows of `sources`. Only a projection may omit fields.
    static func check(_ sources: [ColumnField], fit targets: [ColumnField], isProjection: Bool) throws(ParquetError) {
        var unmatched = Dictionary(uniqueKeysWithValues: sources.map { ($0.id, $0) })
        for target in targets {
            let match = unmatched.removeValue(forKey: target.id)
            if target.isRequired, match?.isRequired != true {
                throw target.failure(.invalidSchema, "is required, but earlier rows may lack it")
            }
            guard let source = match else { continue }
            switch (source.type, target.type) {
            case (.structure, .structure), (.list, .list), (.map, .map):
                try Self.check(source.type.children, fit: target.type.children, isProjection: isProjection)
            default:
                guard source.type.widens(to: target.type) else {
                    throw target.failure(.invalidSchema, "has another type in earlier rows")
                }
            }
        }
        if !isProjection, let lost = sources.first(where: { unmatched[$0.id] != nil }) {
            throw lost.failure(.invalidSchema, "is not in the schema, so its values would be lost")
        }
    }

    func failure(_ code: ParquetError.Code, _ reason: String) -> ParquetError {
        ParquetError(code, "the column \(self.name) \(reason)")
    }
}
