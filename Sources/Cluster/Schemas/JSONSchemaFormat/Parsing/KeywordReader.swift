import Core

/// Reads the keywords of one schema object. A keyword with a wrong value is an error in a new schema, and is ignored in
/// a stored one. Keywords of other drafts are ignored.
struct KeywordReader {
    private let parser: DocumentParser
    private let draft: Draft
    private let isStrict: Bool
    private var keywords: [String: Location] = [:]
    private var node = Node()

    private typealias Location = DocumentParser.Location

    init(_ location: DocumentParser.Location, parser: DocumentParser) {
        self.parser = parser
        self.draft = parser.draft(at: location)
        self.isStrict = parser.isStrict(at: location)
        for (position, member) in (parser.value(at: location).members ?? []).enumerated() {
            self.keywords[member.name.text] = parser.child(position, of: location)
        }
    }

    mutating func read() throws(SchemaError) -> Node {
        if self.isStrict { try self.checkAnnotations() }
        let references = try self.references()
        let hidesSiblings = self.draft <= .v7 && !references.isEmpty
        if self.isStrict || !hidesSiblings { try self.readRules() }
        if hidesSiblings { self.node = Node() }
        self.node.references = references
        self.node.hasDefault = self.find("default") != nil
        self.node.steps += self.node.children.count
        let rules = self.node.rules
        if rules.plain != Rules.Plain() { self.node.parts.insert(.plain) }
        if !references.isEmpty { self.node.parts.insert(.references) }
        if !rules.allOf.isEmpty { self.node.parts.insert(.allOf) }
        if !rules.anyOf.isEmpty { self.node.parts.insert(.anyOf) }
        if !rules.oneOf.isEmpty { self.node.parts.insert(.oneOf) }
        if rules.not != nil { self.node.parts.insert(.not) }
        return self.node
    }

    // MARK: - Keywords

    private func checkAnnotations() throws(SchemaError) {
        for keyword in ["$schema", self.draft == .v4 ? "id" : "$id", "title", "description", "format"] {
            _ = try self.string(self.find(keyword))
        }
        for keyword in ["$comment", "contentEncoding", "contentMediaType"] {
            _ = try self.string(self.find(keyword, since: .v7))
        }
        _ = try self.string(self.find("$anchor", since: .v2019))
        _ = try self.string(self.find("$dynamicAnchor", since: .v2020))
        _ = try self.boolean(self.find("readOnly", since: .v7))
        _ = try self.boolean(self.find("writeOnly", since: .v7))
        _ = try self.boolean(self.find("deprecated", since: .v2019))
        _ = try self.take(self.find("examples", since: .v6), "an array") { $0.elements }
        for definitions in [self.find("definitions"), self.find("$defs", since: .v2019)] {
            for member in try self.members(definitions) { _ = try self.subschema(member.location) }
        }
    }

    private func references() throws(SchemaError) -> [Node.Reference] {
        let dynamic = self.find(self.draft == .v2019 ? "$recursiveRef" : "$dynamicRef", since: .v2019)
        var references: [Node.Reference] = []
        for case let location? in [self.find("$ref"), dynamic] {
            if let text = try self.string(location) { references.append(try self.parser.resolve(text, at: location)) }
        }
        return references
    }

    private mutating func readRules() throws(SchemaError) {
        var rules = Rules()
        rules.plain.types = try self.types()
        if let location = self.find("const", since: .v6) {
            rules.plain.constant = try self.canonical(self.parser.value(at: location))
        }
        if let values = try self.take(self.find("enum"), "an array", { $0.elements }) {
            rules.plain.enumeration = Set(try values.map { value throws(SchemaError) in try self.canonical(value) })
        }
        rules.plain.numbers = try self.numbers()
        rules.plain.length = try self.size("Length")
        rules.plain.pattern = try self.string(self.find("pattern")).map(ExactText.init)
        self.node.steps += rules.plain.pattern?.steps ?? 0
        rules.plain.arrays = try self.arrays()
        rules.plain.objects = try self.objects()
        let conditional = try ["if", "then", "else"].map { keyword throws(SchemaError) in
            try self.subschema(self.find(keyword, since: .v7))
        }
        if conditional[0] != nil { rules.plain.conditional = conditional.map { self.append($0 ?? Document.trueNode) } }
        rules.allOf = try self.slots(self.find("allOf"))
        rules.anyOf = try self.slots(self.find("anyOf"))
        rules.oneOf = try self.slots(self.find("oneOf"))
        rules.not = try self.slot(self.find("not"))
        self.node.rules = rules
    }

    private func types() throws(SchemaError) -> Types? {
        try self.take(self.find("type"), "the name of a type, or a list of them") { value in
            var types: Types = []
            for name in value.elements ?? [value] {
                guard let type = Types.named.first(where: { name == .text($0.name) }) else { return nil }
                types.formUnion(type.types)
            }
            return types.isEmpty ? nil : types
        }
    }

    private mutating func numbers() throws(SchemaError) -> Rules.Numbers {
        var numbers = Rules.Numbers()
        numbers.lower = try self.bound("minimum", "exclusiveMinimum", isUpper: false)
        numbers.upper = try self.bound("maximum", "exclusiveMaximum", isUpper: true)
        if let location = self.find("multipleOf"), let divisor = try self.number(location) {
            if divisor.sign > 0 { numbers.multipleOf = divisor } else { try self.refuse(location, "a number above 0") }
        }
        return numbers
    }

    /// The tighter one of the two keywords.
    private mutating func bound(_ inclusive: String, _ exclusive: String, isUpper: Bool) throws(SchemaError) -> Rules
        .Bound?
    {
        let isExclusive = self.draft == .v4 ? try self.boolean(self.find(exclusive)) ?? false : false
        let first = try self.number(self.find(inclusive)).map { Rules.Bound(value: $0, isExclusive: isExclusive) }
        let second = try self.number(self.find(exclusive, since: .v6)).map { Rules.Bound(value: $0, isExclusive: true) }
        guard let first, let second else { return first ?? second }
        return first.includes(second, isUpper: isUpper) ? second : first
    }

    private mutating func arrays() throws(SchemaError) -> Rules.Arrays {
        var arrays = Rules.Arrays()
        arrays.size = try self.size("Items")
        arrays.isUnique = try self.boolean(self.find("uniqueItems")) ?? false
        let items = self.find("items")
        if self.draft < .v2020, let items, let tuple = self.parser.value(at: items).elements {
            arrays.isOldTuple = true
            arrays.prefix = tuple.isEmpty ? [] : try self.slots(items)
            arrays.rest = try self.slot(self.find("additionalItems"), allowsBoolean: true)
        } else {
            arrays.prefix = try self.slots(self.find("prefixItems", since: .v2020))
            arrays.rest = try self.slot(items)
            if self.isStrict, self.draft < .v2020 {
                _ = try self.subschema(self.find("additionalItems"), allowsBoolean: true)
            }
        }
        arrays.unevaluated = try self.slot(self.find("unevaluatedItems", since: .v2019))
        arrays.contains = try self.slot(self.find("contains", since: .v6))
        let min = try self.count(self.find("minContains", since: .v2019))
        let max = try self.count(self.find("maxContains", since: .v2019))
        if arrays.contains != nil {
            arrays.containsCount = Rules.Size(min: min ?? 1, max: max ?? Int.max)
            arrays.containsEvaluates = self.draft >= .v2020
        }
        return arrays
    }

    private mutating func objects() throws(SchemaError) -> Rules.Objects {
        var objects = Rules.Objects()
        objects.size = try self.size("Properties")
        objects.properties = try self.namedSlots(try self.members(self.find("properties")))
        objects.patterns = try self.namedSlots(try self.members(self.find("patternProperties")))
        objects.additional = try self.slot(self.find("additionalProperties"), allowsBoolean: true)
        objects.unevaluated = try self.slot(self.find("unevaluatedProperties", since: .v2019))
        objects.names = try self.slot(self.find("propertyNames", since: .v6))
        objects.required = try self.names(self.find("required"))
        var lists = try self.members(self.find("dependentRequired", since: .v2019))
        var schemas = try self.members(self.find("dependentSchemas", since: .v2019))
        for member in try self.members(self.draft < .v2019 ? self.find("dependencies") : nil) {
            objects.hasOldDependencies = true
            if self.parser.value(at: member.location).elements == nil {
                schemas.append(member)
            } else {
                lists.append(member)
            }
        }
        for member in lists {
            let needed = try self.names(member.location)
            self.node.steps += needed.count * member.name.steps
            objects.dependentNames += needed.map { Rules.Dependency(name: member.name, needed: $0) }
        }
        objects.dependentSchemas = try self.namedSlots(schemas)
        return objects
    }

    // MARK: - Values

    private func find(_ keyword: String, since draft: Draft = .v4) -> Location? {
        self.draft >= draft ? self.keywords[keyword] : nil
    }

    private func refuse(_ location: Location, _ expected: String) throws(SchemaError) {
        if self.isStrict { throw self.parser.invalid(location, "expected \(expected)") }
    }

    private func take<Value>(_ location: Location?, _ expected: String, _ convert: (ExactJSON) -> Value?)
        throws(SchemaError) -> Value?
    {
        guard let location else { return nil }
        if let value = convert(self.parser.value(at: location)) { return value }
        try self.refuse(location, expected)
        return nil
    }

    private func string(_ location: Location?) throws(SchemaError) -> String? {
        try self.take(location, "a string") { $0.string }
    }

    private func boolean(_ location: Location?) throws(SchemaError) -> Bool? {
        try self.take(location, "a boolean") { if case .boolean(let value) = $0 { value } else { nil } }
    }

    private mutating func number(_ location: Location?) throws(SchemaError) -> ExactNumber? {
        let digits: String? = try self.take(location, "a number") {
            if case .number(let text) = $0 { text } else { nil }
        }
        guard let digits else { return nil }
        self.node.steps += ExactText(digits).steps
        return try ExactNumber(digits)
    }

    private mutating func count(_ location: Location?) throws(SchemaError) -> Int? {
        guard let location, let number = try self.number(location) else { return nil }
        if number.count == nil { try self.refuse(location, "an integer that is not negative") }
        return number.count
    }

    private mutating func size(_ noun: String) throws(SchemaError) -> Rules.Size {
        Rules.Size(
            min: try self.count(self.find("min" + noun)) ?? 0, max: try self.count(self.find("max" + noun)) ?? Int.max)
    }

    private mutating func canonical(_ value: ExactJSON) throws(SchemaError) -> CanonicalValue {
        let canonical = try CanonicalValue(value, &self.parser.budget)
        self.node.steps += canonical.text.steps
        return canonical
    }

    private mutating func names(_ location: Location?) throws(SchemaError) -> [ExactText] {
        let names: [ExactText]? = try self.take(location, "an array of strings") { value in
            let names = value.elements?.compactMap { $0.string.map(ExactText.init) }
            return names?.count == value.elements?.count ? names : nil
        }
        guard let names else { return [] }
        self.node.steps += names.reduce(0) { $0 + $1.steps }
        return Set(names).sorted()
    }

    /// Sorted by name.
    private func members(_ location: Location?) throws(SchemaError) -> [(name: ExactText, location: Location)] {
        guard let location, let members = try self.take(location, "an object", { $0.members }) else { return [] }
        let named = members.enumerated().map { (name: $1.name, location: self.parser.child($0, of: location)) }
        return named.sorted { $0.name < $1.name }
    }

    // MARK: - Subschemas

    /// - Parameter allowsBoolean: whether draft 4 allows a boolean here. Later drafts allow it everywhere.
    private func subschema(_ location: Location?, allowsBoolean: Bool = false) throws(SchemaError) -> Int? {
        guard let location else { return nil }
        if self.draft == .v4, !allowsBoolean, case .boolean = self.parser.value(at: location) {
            try self.refuse(location, "an object")
        }
        let node = try self.parser.node(at: location)
        if node == nil { try self.refuse(location, "a schema") }
        return node
    }

    private mutating func append(_ child: Int) -> Slot {
        self.node.children.append(child)
        return self.node.children.count - 1
    }

    private mutating func slot(_ location: Location?, allowsBoolean: Bool = false) throws(SchemaError) -> Slot? {
        try self.subschema(location, allowsBoolean: allowsBoolean).map { self.append($0) }
    }

    private mutating func slots(_ location: Location?) throws(SchemaError) -> [Slot] {
        let last = try self.take(location, "an array with at least one schema") { $0.elements?.indices.last }
        guard let location, let last else { return [] }
        return try (0...last).map { position throws(SchemaError) in
            self.append(try self.subschema(self.parser.child(position, of: location)) ?? Document.trueNode)
        }
    }

    private mutating func namedSlots(_ members: [(name: ExactText, location: Location)]) throws(SchemaError)
        -> Rules.NamedSlots
    {
        var slots = Rules.NamedSlots()
        for member in members {
            self.node.steps += member.name.steps - 1
            slots.append(member.name, self.append(try self.subschema(member.location) ?? Document.trueNode))
        }
        return slots
    }
}
