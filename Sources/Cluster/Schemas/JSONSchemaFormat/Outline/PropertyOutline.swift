import Core

/// Lists the properties of a schema in the order of its text. Arrays add nothing to a path, and `*` stands for additional
/// properties.
struct PropertyOutline {
    private var listing = FieldListing()
    /// A schema inside itself is not listed again.
    private var enclosing: Set<Subschema> = []
    /// Several branches may declare a property.
    private var listed: Set<[ExactText]> = []

    /// The type of a property is named after so many of its subschemas.
    private static let namedPartsMax = 32

    static func fields(of root: Subschema) -> [SchemaField] {
        var outline = PropertyOutline()
        outline.list(root, at: [])
        return outline.listing.fields
    }

    private mutating func list(_ schema: Subschema, at path: [ExactText]) {
        let depth = self.enclosing.count
        guard self.listing.visit(depth: depth), self.enclosing.insert(schema).inserted else { return }
        defer { self.enclosing.remove(schema) }
        self.spend(onKeywordsOf: schema)
        for (name, property) in schema.properties {
            guard self.listing.visit(depth: depth) else { return }
            guard !property.isFalse else { continue }
            let inner = path + [name]
            for step in inner { self.listing.spend(visits: step.steps - 1) }
            if self.listed.insert(inner).inserted {
                let field = self.field(property, at: inner)
                self.listing.append(field)
            }
            self.list(property, at: inner)
        }
        let conditional = schema.rules.plain.conditional.dropFirst().map { schema[$0] }
        for part in [schema.requirements, schema.branches, conditional, schema.elements].joined() {
            self.list(part, at: path)
        }
        if let slot = schema.rules.plain.objects.additional { self.list(schema[slot], at: path + [ExactText("*")]) }
    }

    private mutating func field(_ schema: Subschema, at path: [ExactText]) -> SchemaField {
        func annotation(_ keyword: String) -> ExactJSON? {
            schema.json[keyword] ?? schema.references.first?.json[keyword]
        }
        if let target = schema.references.first { self.spend(onKeywordsOf: target) }
        var partsLeft = Self.namedPartsMax
        return SchemaField(
            path: path.map(\.text), type: self.typeName(of: schema, &partsLeft), defaultValue: annotation("default"),
            doc: (annotation("description") ?? annotation("title"))?.string)
    }

    private mutating func typeName(of schema: Subschema, _ partsLeft: inout Int) -> String {
        guard partsLeft > 0 else { return "..." }
        partsLeft -= 1
        self.spend(onKeywordsOf: schema)
        let rules = schema.rules
        if rules.plain.enumeration != nil { return "enum" }
        if let types = rules.plain.types {
            if types == .array, let slot = rules.plain.arrays.rest {
                return "array<\(self.typeName(of: schema[slot], &partsLeft))>"
            }
            guard let format = schema.json["format"]?.string else { return types.text }
            return "\(types.text) (\(format.excerpt))"
        }
        if let part = schema.references.first ?? rules.allOf.first.map({ schema[$0] }) {
            return self.typeName(of: part, &partsLeft)
        }
        let slots = (rules.oneOf.isEmpty ? rules.anyOf : rules.oneOf).prefix(partsLeft + 1)
        guard !slots.isEmpty else { return (schema.impliedTypes ?? .all).text }
        return slots.map { self.typeName(of: schema[$0], &partsLeft) }.joined(separator: " or ")
    }

    /// Looking up an annotation searches all keywords, and a schema may have any number of unknown keywords.
    private mutating func spend(onKeywordsOf schema: Subschema) {
        self.listing.spend(visits: (schema.json.members?.count ?? 0) / 64)
    }
}
