import Core

/// The versions of JSON Schema, from the oldest.
enum Draft: Comparable, CaseIterable {
    case v4, v6, v7, v2019, v2020

    /// Nil for a `$schema` that names none of them.
    init?(uri: String) {
        let name = URIReference(uri).address.withoutScheme
        guard let draft = Self.allCases.first(where: { ExactText($0.directory + "schema") == name }) else { return nil }
        self = draft
    }

    /// Where the meta-schemas are published, without the scheme.
    var directory: String {
        switch self {
        case .v4: "://json-schema.org/draft-04/"
        case .v6: "://json-schema.org/draft-06/"
        case .v7: "://json-schema.org/draft-07/"
        case .v2019: "://json-schema.org/draft/2019-09/"
        case .v2020: "://json-schema.org/draft/2020-12/"
        }
    }
}

/// Numbers the values of a schema text, and records the names by which a reference can reach them.
struct DocumentIndex: Sendable {
    private(set) var entries: [Entry]
    private(set) var resources: [Resource] = []
    /// Positions in `resources`.
    private(set) var resourcesByAddress: [ExactText: Int] = [:]
    private(set) var imports: [ExactText: Document] = [:]

    struct Entry {
        let value: ExactJSON
        let parent: Int
        /// The entries of the members or elements follow each other from here.
        var firstChild = 0
        var resource = 0
    }

    /// The whole document, or a subschema with an `$id`.
    struct Resource {
        let address: ExactText
        let entry: Int
        let draft: Draft
        var anchors: [ExactText: Int] = [:]
    }

    /// What a value is to its parent. An `$id` counts only in a schema, and not in a `default`, for example.
    private enum Role {
        case schema(depth: Int)
        case schemas(depth: Int)
        case other
    }

    private static let schemaKeywords: Set<String> = [
        "additionalItems", "additionalProperties", "allOf", "anyOf", "contains", "else", "if", "items", "not", "oneOf",
        "prefixItems", "propertyNames", "then", "unevaluatedItems", "unevaluatedProperties",
    ]
    private static let mapKeywords: Set<String> = [
        "$defs", "definitions", "dependencies", "dependentSchemas", "patternProperties", "properties",
    ]

    init(_ root: ExactJSON, imports: [SchemaImport<Document>], _ budget: inout Budget) throws(SchemaError) {
        self.entries = [Entry(value: root, parent: 0)]
        var roles = [Role.schema(depth: 0)]
        var entry = 0
        while entry < self.entries.count {
            if case .schema(let depth) = roles[entry] {
                guard depth <= SchemaLimits.depthMax else {
                    throw SchemaError(.tooLarge, "the schema is nested more than \(SchemaLimits.depthMax) levels deep")
                }
                try self.readNames(of: entry, &budget)
            }
            self.appendChildren(of: entry, &roles)
            entry += 1
        }
        let base = self.resources[0].address
        for item in imports {
            try budget.spend(base.steps)
            self.imports[URIReference(item.name).address(relativeTo: base)] = item.schema
        }
        // A name as it is written wins over another name that only resolves to it.
        for item in imports { self.imports[URIReference(item.name).address] = item.schema }
    }

    var root: ExactJSON { self.entries[0].value }

    /// The names of the members and the indexes of the elements that lead to an entry.
    func path(to entry: Int) -> [String] {
        var tokens: [String] = []
        var entry = entry
        while entry != 0 {
            let parent = self.entries[self.entries[entry].parent]
            let position = entry - parent.firstChild
            tokens.append(parent.value.members?[position].name.text ?? String(position))
            entry = self.entries[entry].parent
        }
        return tokens.reversed()
    }

    private mutating func appendChildren(of entry: Int, _ roles: inout [Role]) {
        self.entries[entry].firstChild = self.entries.count
        let parent = self.entries[entry]
        for element in parent.value.elements ?? [] {
            self.entries.append(Entry(value: element, parent: entry, resource: parent.resource))
            roles.append(Self.role(of: element, named: nil, in: roles[entry]))
        }
        for member in parent.value.members ?? [] {
            self.entries.append(Entry(value: member.value, parent: entry, resource: parent.resource))
            roles.append(Self.role(of: member.value, named: member.name.text, in: roles[entry]))
        }
    }

    private static func role(of value: ExactJSON, named name: String?, in parent: Role) -> Role {
        switch (parent, name) {
        case (.other, _), (.schema, nil): return .other
        case (.schemas(let depth), _): return .schema(depth: depth)
        case (.schema(let depth), let name?):
            if Self.mapKeywords.contains(name) { return .schemas(depth: depth + 1) }
            guard Self.schemaKeywords.contains(name) else { return .other }
            return value.elements == nil ? .schema(depth: depth + 1) : .schemas(depth: depth + 1)
        }
    }

    private mutating func readNames(of entry: Int, _ budget: inout Budget) throws(SchemaError) {
        let value = self.entries[entry].value
        let base = entry == 0 ? ExactText("") : self.resources[self.entries[entry].resource].address
        let inherited = entry == 0 ? Draft.v7 : self.resources[self.entries[entry].resource].draft
        let draft = value["$schema"]?.string.flatMap(Draft.init) ?? inherited
        // Up to draft 7 a `$ref` hides its siblings. The root keeps its `$id`, because authors rely on that.
        let isHidden = entry != 0 && draft <= .v7 && value["$ref"] != nil
        let id = isHidden ? nil : value[draft == .v4 ? "id" : "$id"]?.string.map(URIReference.init)
        if entry == 0 || id?.address.text.isEmpty == false {
            try budget.spend(base.text.utf8.count / 16)
            let address = id?.address(relativeTo: base) ?? base
            self.entries[entry].resource = self.resources.count
            // Generators often repeat an `$id`. The first one keeps the name.
            if self.resourcesByAddress[address] == nil { self.resourcesByAddress[address] = self.resources.count }
            self.resources.append(Resource(address: address, entry: entry, draft: draft))
        }
        let resource = self.entries[entry].resource
        let anchors = draft >= .v2019 ? [value["$anchor"]?.string, value["$dynamicAnchor"]?.string] : [id?.fragment]
        for case let anchor? in anchors where self.resources[resource].anchors[ExactText(anchor)] == nil {
            self.resources[resource].anchors[ExactText(anchor)] = entry
        }
    }
}
