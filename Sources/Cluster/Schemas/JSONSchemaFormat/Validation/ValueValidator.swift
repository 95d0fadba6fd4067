import Core

/// Checks one value against a schema, and stops at the first violation.
final class ValueValidator {
    var budget = Budget.steps
    private var patterns = PatternCache()
    private var depth = 0

    /// A keyword that a value does not fulfil. Unlike an error, it may only rule out one branch of an `anyOf`.
    struct Violation {
        /// Nil for the schema `false`, until the keyword that holds it is known.
        var keyword: String?
        /// A missing property.
        var missing: ExactText?
        /// From the value up to the root.
        var path: [ExactText] = []

        init(_ keyword: String?, missing: ExactText? = nil) {
            self.keyword = keyword
            self.missing = missing
        }

        /// The violation of the container, whose `keyword` has led to the part.
        func inside(_ part: ExactText, _ keyword: String) -> Violation {
            var outer = self
            outer.keyword = self.keyword ?? keyword
            outer.path.append(part)
            return outer
        }
    }

    /// A value and what the schemas applied to it have found so far.
    struct Visit {
        let value: ExactJSON
        /// The positions of the members or elements that were checked; nil unless an `unevaluated` keyword needs them.
        var evaluated: Set<Int>?
        /// The number of schemas that led here without entering a part of the value.
        var hops = 0
    }

    /// Limits the stack. It allows five schemas for each level of the deepest record.
    private static let depthMax = 5 * SchemaLimits.depthMax + 5

    func validate(_ value: ExactJSON, against schema: Subschema) throws(SchemaError) {
        guard let violation = try self.check(value, against: schema) else { return }
        let pointer = (["#"] + violation.path.reversed().map(\.pointerToken)).joined(separator: "/")
        let rule = violation.keyword.map { "'\($0)'" } ?? "the schema 'false'"
        let detail = violation.missing.map { ", because '\($0.text.excerpt)' is missing" } ?? ""
        throw SchemaError(.invalidData, "\(pointer): the value violates \(rule)\(detail)")
    }

    func check(_ value: ExactJSON, against schema: Subschema) throws(SchemaError) -> Violation? {
        var visit = Visit(value: value)
        return try self.apply(schema, to: &visit)
    }

    /// Adds to `outer.evaluated` only if the value is valid.
    func apply(_ schema: Subschema, to outer: inout Visit) throws(SchemaError) -> Violation? {
        try self.budget.spend()
        if schema.parts.isEmpty { return nil }
        if schema.isFalse { return Violation(nil) }
        try self.checkDepth(hops: outer.hops)
        self.depth += 1
        defer { self.depth -= 1 }
        let rules = schema.rules
        let tracks =
            outer.evaluated != nil || rules.plain.arrays.unevaluated != nil || rules.plain.objects.unevaluated != nil
        var visit = Visit(value: outer.value, evaluated: tracks ? [] : nil, hops: outer.hops + 1)
        if let violation = try self.checkAssertions(rules.plain, visit.value) { return violation }
        if let violation = try self.checkCombinations(schema, rules, &visit) { return violation }
        // These come last, because the `unevaluated` keywords need the results of all others.
        if let elements = visit.value.elements,
            let violation = try self.check(elements, schema, rules.plain.arrays, &visit)
        {
            return violation
        }
        if let members = visit.value.members,
            let violation = try self.check(members, schema, rules.plain.objects, &visit)
        {
            return violation
        }
        if outer.evaluated != nil, let evaluated = visit.evaluated {
            try self.budget.spend(evaluated.count / 4)
            outer.evaluated?.formUnion(evaluated)
        }
        return nil
    }

    func matches(_ pattern: ExactText, _ text: ExactText) throws(SchemaError) -> Bool {
        guard let matches = try self.patterns.matches(pattern, text, &self.budget) else {
            let cause = "the pattern '\(pattern.text.excerpt)' is invalid or not supported"
            throw SchemaError(.invalidSchema, "the value cannot be validated, because \(cause)")
        }
        return matches
    }

    func check(_ count: Int, _ size: Rules.Size, _ noun: String) -> Violation? {
        count < size.min ? Violation("min" + noun) : count > size.max ? Violation("max" + noun) : nil
    }

    private func checkDepth(hops: Int) throws(SchemaError) {
        guard hops <= 2 * SchemaLimits.depthMax else {
            let cause = "the references form a cycle, or a chain of more than \(2 * SchemaLimits.depthMax) schemas"
            throw SchemaError(.invalidSchema, "the value cannot be validated, because \(cause)")
        }
        guard self.depth < Self.depthMax else {
            throw SchemaError(.tooLarge, "the validation is nested more than \(Self.depthMax) schemas deep")
        }
    }

    private func checkAssertions(_ rules: Rules.Plain, _ value: ExactJSON) throws(SchemaError) -> Violation? {
        if let types = rules.types, try !self.allows(types, value) { return Violation("type") }
        if rules.constant != nil || rules.enumeration != nil {
            let canonical = try CanonicalValue(value, &self.budget)
            if let constant = rules.constant, constant != canonical { return Violation("const") }
            if rules.enumeration?.contains(canonical) == false { return Violation("enum") }
        }
        switch value {
        case .null, .boolean, .array, .object: return nil
        case .number(let digits):
            return rules.numbers == Rules.Numbers() ? nil : try self.check(try self.number(digits), rules.numbers)
        case .string(let text):
            if rules.length != Rules.Size() {
                try self.budget.spend(text.steps - 1)
                if let violation = self.check(text.text.unicodeScalars.count, rules.length, "Length") {
                    return violation
                }
            }
            if let pattern = rules.pattern, try !self.matches(pattern, text) { return Violation("pattern") }
            return nil
        }
    }

    private func allows(_ types: Types, _ value: ExactJSON) throws(SchemaError) -> Bool {
        switch value {
        case .null: return types.contains(.null)
        case .boolean: return types.contains(.boolean)
        case .string: return types.contains(.string)
        case .array: return types.contains(.array)
        case .object: return types.contains(.object)
        case .number(let digits):
            if types.contains(.number) { return true }
            return types.contains(.integer) ? try self.number(digits).isInteger : false
        }
    }

    private func number(_ digits: String) throws(SchemaError) -> ExactNumber {
        try self.budget.spend(ExactText(digits).steps - 1)
        return try ExactNumber(digits)
    }

    private func check(_ number: ExactNumber, _ rules: Rules.Numbers) throws(SchemaError) -> Violation? {
        let point = Rules.Bound(value: number, isExclusive: false)
        if let bound = rules.lower, !bound.includes(point, isUpper: false) {
            return Violation(bound.keyword(isUpper: false))
        }
        if let bound = rules.upper, !bound.includes(point, isUpper: true) {
            return Violation(bound.keyword(isUpper: true))
        }
        if let divisor = rules.multipleOf, try !number.isMultiple(of: divisor, &self.budget) {
            return Violation("multipleOf")
        }
        return nil
    }

    private func checkCombinations(_ schema: Subschema, _ rules: Rules, _ visit: inout Visit) throws(SchemaError)
        -> Violation?
    {
        for target in schema.references {
            if let violation = try self.apply(target, to: &visit) { return violation }
        }
        for slot in rules.allOf {
            if let violation = try self.apply(schema[slot], to: &visit) { return violation }
        }
        // Every branch that fits marks properties as evaluated, so the first one is not always enough.
        let enough = visit.evaluated == nil ? 1 : Int.max
        if !rules.anyOf.isEmpty, try self.countFits(rules.anyOf, schema, upTo: enough, &visit) == 0 {
            return Violation("anyOf")
        }
        if !rules.oneOf.isEmpty, try self.countFits(rules.oneOf, schema, upTo: 2, &visit) != 1 {
            return Violation("oneOf")
        }
        if let slot = rules.not {
            var negated = Visit(value: visit.value, hops: visit.hops)
            if try self.apply(schema[slot], to: &negated) == nil { return Violation("not") }
        }
        guard let condition = rules.plain.conditional.first else { return nil }
        let holds = try self.apply(schema[condition], to: &visit) == nil
        return try self.apply(schema[rules.plain.conditional[holds ? 1 : 2]], to: &visit)
    }

    private func countFits(_ slots: [Slot], _ schema: Subschema, upTo limit: Int, _ visit: inout Visit)
        throws(SchemaError) -> Int
    {
        var count = 0
        for slot in slots {
            if try self.apply(schema[slot], to: &visit) == nil { count += 1 }
            if count == limit { break }
        }
        return count
    }
}
