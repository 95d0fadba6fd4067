import Core

/// Makes up a value of a schema. It proposes values, from the leaves up, and the validator picks the first valid value.
final class ExampleSearch {
    /// Its budget also pays for the proposals.
    private let validator = ValueValidator()
    /// Whether optional properties and elements are filled in.
    private let isDetailed: Bool
    /// The schemas of the values around the current value.
    private var enclosing: [Set<Subschema>] = []
    private var depth = 0

    /// Limits an example to 10,000 values.
    private static let valueSteps = 100
    /// Of a string or an array.
    private static let lengthMax = 4096
    private static let typeOrder: [Types] = [.object, .array, .string, .integer, .boolean, .null]
    private static let formats: [ExactJSON: String] = [
        .text("date-time"): "1970-01-01T00:00:00Z", .text("date"): "1970-01-01", .text("time"): "00:00:00Z",
        .text("duration"): "P1D", .text("uuid"): "00000000-0000-0000-0000-000000000000",
        .text("email"): "name@example.com", .text("hostname"): "example.com", .text("uri"): "https://example.com/",
        .text("ipv4"): "192.0.2.1", .text("ipv6"): "2001:db8::1",
    ]

    /// Nil if no proposal is valid.
    static func example(of root: Subschema) -> ExactJSON? {
        for isDetailed in [true, false] {
            // A search that exceeds the budget has found nothing.
            let result = Result { try ExampleSearch(isDetailed: isDetailed).value(of: [root]) }
            if case .success(let value?) = result { return value }
        }
        return nil
    }

    private init(isDetailed: Bool) { self.isDetailed = isDetailed }

    /// A value that fulfils all the schemas.
    ///
    /// - Parameters:
    ///   - decided: the schemas whose branch is chosen and is among `schemas`.
    ///   - taken: values to avoid.
    private func value(of schemas: [Subschema], decided: Set<Subschema> = [], taken: Set<ExactJSON> = [])
        throws(SchemaError) -> ExactJSON?
    {
        let all = try self.withRequirements(schemas)
        let constraints = Set(all.filter { !$0.parts.isSubset(of: .references) })
        guard self.depth < SchemaLimits.depthMax / 2, !self.enclosing.contains(constraints) else { return nil }
        self.depth += 1
        defer { self.depth -= 1 }
        if let value = try self.firstValid(all.flatMap(Self.statedValues), schemas, taken) { return value }
        if let choice = all.first(where: { !decided.contains($0) && !$0.branches.isEmpty }) {
            var fallback: ExactJSON?
            for branch in choice.branches {
                let value = try self.value(of: schemas + [branch], decided: decided.union([choice]), taken: taken)
                if let value, value != .null { return value }
                fallback = fallback ?? value
            }
            return fallback
        }
        self.enclosing.append(constraints)
        defer { self.enclosing.removeLast() }
        let implied = all.compactMap(\.impliedTypes)
        for type in Self.typeOrder where implied.isEmpty || implied.contains(where: { $0.contains(type) }) {
            let proposals = try self.proposals(of: type, all, serial: taken.count)
            if let value = try self.firstValid(proposals, schemas, taken) { return value }
        }
        return nil
    }

    private func withRequirements(_ schemas: [Subschema]) throws(SchemaError) -> [Subschema] {
        try self.validator.budget.spend(Self.valueSteps + schemas.count)
        var all: [Subschema] = []
        var seen: Set<Subschema> = []
        var pending = schemas[...]
        while let schema = pending.popFirst() {
            guard seen.insert(schema).inserted else { continue }
            let exampleCount = schema.json["examples"]?.elements?.count ?? 0
            try self.validator.budget.spend(schema.steps + exampleCount + (schema.json.members?.count ?? 0))
            all.append(schema)
            pending.append(contentsOf: schema.requirements)
        }
        return all
    }

    private func firstValid(_ proposals: [ExactJSON], _ schemas: [Subschema], _ taken: Set<ExactJSON>)
        throws(SchemaError) -> ExactJSON?
    {
        for value in proposals {
            // A large default can be used many times.
            try self.validator.budget.spend(try Payload.bytes(of: value).count)
            if !taken.contains(value), try self.isValid(value, schemas) { return value }
        }
        return nil
    }

    private func isValid(_ value: ExactJSON, _ schemas: [Subschema]) throws(SchemaError) -> Bool {
        for schema in schemas where try self.validator.check(value, against: schema) != nil { return false }
        return true
    }

    // MARK: - Proposals

    private static func statedValues(of schema: Subschema) -> [ExactJSON] {
        var values: [ExactJSON] = schema.json["examples"]?.elements ?? []
        values += ["const", "default"].compactMap { schema.json[$0] }
        return values + (schema.json["enum"]?.elements ?? [])
    }

    /// - Parameter serial: makes the elements of an array differ.
    private func proposals(of type: Types, _ all: [Subschema], serial: Int) throws(SchemaError) -> [ExactJSON] {
        switch type {
        case .object: return try self.objects(all)
        case .array: return [try self.array(all)]
        case .string: return try self.strings(all, serial: serial).map(ExactJSON.text)
        case .integer: return Self.numbers(all, serial: serial)
        case .boolean: return [.boolean(false), .boolean(true)]
        default: return [.null]
        }
    }

    /// An object with all properties, and an object with the required properties.
    private func objects(_ all: [Subschema]) throws(SchemaError) -> [ExactJSON] {
        let rules = all.map { $0.rules.plain.objects }
        let required = Set(rules.flatMap(\.required))
        var names: [ExactText] = all.flatMap { $0.properties.map { $0.name } }
        names = names.filter { self.isDetailed || required.contains($0) } + required.sorted()
        let count = Self.least(of: rules.map(\.size))
        names += (0..<max(0, count - Set(names).count)).map { ExactText("key\($0)") }
        var members: [ExactJSON.Member] = []
        var seen: Set<ExactText> = []
        for name in names where seen.insert(name).inserted {
            let schemas: [Subschema] = zip(all, rules).map { $0[$1.properties[name] ?? $1.additional] }
            if let value = try self.value(of: schemas) { members.append(ExactJSON.Member(name.text, value)) }
        }
        return [.object(members), .object(members.filter { required.contains($0.name) })]
    }

    private func array(_ all: [Subschema]) throws(SchemaError) -> ExactJSON {
        let rules = all.map { $0.rules.plain.arrays }
        var count = Self.least(of: rules.map(\.size))
        for arrays in rules where self.isDetailed { count = max(count, arrays.prefix.count, 1) }
        for arrays in rules { count = min(count, arrays.size.max) }
        var elements: [ExactJSON] = []
        var taken: Set<ExactJSON> = []
        for position in 0..<count {
            var schemas: [Subschema] = []
            for (schema, arrays) in zip(all, rules) {
                schemas.append(schema[position < arrays.prefix.count ? arrays.prefix[position] : arrays.rest])
                if let slot = arrays.contains, position == count - 1 { schemas.append(schema[slot]) }
            }
            guard let element = try self.value(of: schemas, taken: taken) else { break }
            elements.append(element)
            if rules.contains(where: \.isUnique) { taken.insert(element) }
        }
        return .array(elements)
    }

    private func strings(_ all: [Subschema], serial: Int) throws(SchemaError) -> [String] {
        let length = Self.least(of: all.map { $0.rules.plain.length })
        var texts: [String] = all.compactMap { $0.json["format"] }.compactMap { Self.formats[$0] }
        for pattern in all.compactMap({ $0.rules.plain.pattern }) {
            try self.validator.budget.spend(pattern.text.utf8.count)
            var parser = PatternParser(pattern.text)
            guard let tree = parser.parse() else { continue }
            for count in [1 + serial, length, 0] {
                var stepsLeft = Self.lengthMax
                texts.append(tree.sample(repeating: count, stepsLeft: &stepsLeft))
                try self.validator.budget.spend(Self.lengthMax - stepsLeft)
            }
        }
        return texts + [String(repeating: "a", count: length + serial)]
    }

    /// A small integer, the numbers that the schemas state, and numbers near the bounds.
    private static func numbers(_ all: [Subschema], serial: Int) -> [ExactJSON] {
        func stated(_ keywords: String...) -> [String] {
            var numbers: [String] = []
            for schema in all {
                for case .number(let digits)? in keywords.map({ schema.json[$0] }) { numbers.append(digits) }
            }
            return numbers
        }
        let bounds = stated("minimum", "exclusiveMinimum", "maximum", "exclusiveMaximum")
        let divisors = stated("multipleOf")
        let step: Double = divisors.first.flatMap { Double($0) } ?? 1
        let ends: [Double] = bounds.compactMap { Double($0) }
        var near: [Double] = []
        for end in ends {
            let multiple = (end / step).rounded(.down) * step
            near.append(multiple + step * Double(max(1, serial)))
            near.append(multiple - step)
        }
        if let lower = ends.min(), let upper = ends.max() { near.append((lower + upper) / 2) }
        let texts: [String] = near.filter(\.isFinite).map { Int64(exactly: $0)?.description ?? $0.description }
        return [[String(serial)], bounds, divisors, texts].joined().map { ExactJSON.number($0) }
    }

    private static func least(of sizes: [Rules.Size]) -> Int { min(sizes.map(\.min).max() ?? 0, Self.lengthMax) }
}
