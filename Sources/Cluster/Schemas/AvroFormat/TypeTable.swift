import Core

/// The types of a schema and of its imports.
struct TypeTable: Sendable {
    var types: [AvroType] = []
    /// The index of each named type by its full name.
    private(set) var indexes: [ExactText: Int] = [:]

    /// Adds a type whose name, if it has one, is not in the table.
    mutating func add(_ type: AvroType) -> Int {
        if let name = type.name {
            let previous = self.indexes.updateValue(self.types.count, forKey: name.full)
            precondition(previous == nil)
        }
        self.types.append(type)
        return self.types.count - 1
    }

    /// Adds the named types of an import that are not in the table yet.
    ///
    /// - Throws: `invalidSchema` if the two tables define a name differently.
    mutating func merge(_ other: TypeTable) throws(SchemaError) {
        // Named types can refer to each other in any order, so all get their indexes before any is copied.
        var targets = [Int?](repeating: nil, count: other.types.count)
        var added: [(source: Int, target: Int)] = []
        for (index, type) in other.types.enumerated() {
            guard let name = type.name else { continue }
            guard let known = self.indexes[name.full] else {
                let target = self.add(type)
                targets[index] = target
                added.append((index, target))
                continue
            }
            guard self.types[known].origin === type.origin || self.definition(of: known) == other.definition(of: index)
            else {
                throw SchemaError(.invalidSchema, "the references define '\(name.full.text.excerpt)' in two ways")
            }
            targets[index] = known
        }
        for (source, target) in added {
            let type = self.copy(other.types[source], from: other, targets: targets)
            self.types[target] = type
        }
    }

    /// The text of one named type, with the others by name.
    private func definition(of index: Int) -> ExactText {
        ExactText(AvroPrinter.text(of: index, in: self, normalized: true, defining: index...index))
    }

    /// The type with the indexes of this table. The recursion ends at named types, so the parser has bounded it.
    private mutating func copy(_ type: AvroType, from other: TypeTable, targets: [Int?]) -> AvroType {
        func target(of index: Int) -> Int {
            if let known = targets[index] { return known }
            let unnamed = self.copy(other.types[index], from: other, targets: targets)
            return self.add(unnamed)
        }
        var result = type
        result.children = type.children.map(target)
        for index in type.fields.indices { result.fields[index].type = target(of: type.fields[index].type) }
        return result
    }
}
