import Core

extension ValueValidator {
    func check(_ elements: [ExactJSON], _ schema: Subschema, _ rules: Rules.Arrays, _ visit: inout Visit)
        throws(SchemaError) -> Violation?
    {
        if let violation = self.check(elements.count, rules.size, "Items") { return violation }
        if rules.isUnique, try !self.areUnique(elements) { return Violation("uniqueItems") }
        if let violation = try self.checkContains(elements, schema, rules, &visit) { return violation }
        for (position, element) in elements.enumerated() {
            let isInPrefix = position < rules.prefix.count
            guard let slot = isInPrefix ? rules.prefix[position] : rules.rest ?? rules.unevaluated else { break }
            let isUnevaluated = !isInPrefix && rules.rest == nil
            if visit.evaluated?.insert(position).inserted == false, isUnevaluated { continue }
            guard let violation = try self.check(element, against: schema[slot]) else { continue }
            let keyword = isInPrefix ? rules.prefixKeyword : isUnevaluated ? "unevaluatedItems" : rules.restKeyword
            return violation.inside(ExactText(String(position)), keyword)
        }
        return nil
    }

    func check(_ members: [ExactJSON.Member], _ schema: Subschema, _ rules: Rules.Objects, _ visit: inout Visit)
        throws(SchemaError) -> Violation?
    {
        if let violation = self.check(members.count, rules.size, "Properties") { return violation }
        if let violation = try self.checkPresence(members, schema, rules, &visit) { return violation }
        let hasSchemas = !rules.properties.entries.isEmpty || !rules.patterns.entries.isEmpty
        guard hasSchemas || (rules.additional ?? rules.unevaluated ?? rules.names) != nil else { return nil }
        for (position, member) in members.enumerated() {
            try self.budget.spend(member.name.steps)
            if let slot = rules.names, try self.check(.string(member.name), against: schema[slot]) != nil {
                return Violation(nil).inside(member.name, "propertyNames")
            }
            let isEvaluated = visit.evaluated?.contains(position) == true
            for (slot, keyword) in try self.slots(for: member.name, rules, isEvaluated: isEvaluated) {
                if let violation = try self.check(member.value, against: schema[slot]) {
                    return violation.inside(member.name, keyword)
                }
                visit.evaluated?.insert(position)
            }
        }
        return nil
    }

    private func slots(for name: ExactText, _ rules: Rules.Objects, isEvaluated: Bool) throws(SchemaError) -> [(
        Slot, String
    )] {
        var slots = rules.properties[name].map { [($0, "properties")] } ?? []
        for pattern in rules.patterns.entries where try self.matches(pattern.name, name) {
            slots.append((pattern.slot, "patternProperties"))
        }
        guard slots.isEmpty else { return slots }
        if let slot = rules.additional { return [(slot, "additionalProperties")] }
        if let slot = rules.unevaluated, !isEvaluated { return [(slot, "unevaluatedProperties")] }
        return []
    }

    private func areUnique(_ elements: [ExactJSON]) throws(SchemaError) -> Bool {
        var seen: Set<CanonicalValue> = []
        for element in elements {
            guard seen.insert(try CanonicalValue(element, &self.budget)).inserted else { return false }
        }
        return true
    }

    private func checkContains(
        _ elements: [ExactJSON], _ schema: Subschema, _ rules: Rules.Arrays, _ visit: inout Visit
    ) throws(SchemaError) -> Violation? {
        guard let slot = rules.contains else { return nil }
        var count = 0
        for (position, element) in elements.enumerated() where try self.check(element, against: schema[slot]) == nil {
            count += 1
            if rules.containsEvaluates { visit.evaluated?.insert(position) }
        }
        if count == 0, rules.containsCount.min > 0 { return Violation("contains") }
        return self.check(count, rules.containsCount, "Contains")
    }

    /// The keywords that ask which properties an object has.
    private func checkPresence(
        _ members: [ExactJSON.Member], _ schema: Subschema, _ rules: Rules.Objects, _ visit: inout Visit
    ) throws(SchemaError) -> Violation? {
        if rules.required.isEmpty, rules.dependentNames.isEmpty, rules.dependentSchemas.entries.isEmpty { return nil }
        try self.budget.spend(members.reduce(0) { $0 + $1.name.steps })
        let names = Set(members.lazy.map(\.name))
        if let name = rules.required.first(where: { !names.contains($0) }) {
            try self.budget.spend(name.steps)
            return Violation("required", missing: name)
        }
        for dependency in rules.dependentNames {
            try self.budget.spend(dependency.name.steps + dependency.needed.steps)
            if names.contains(dependency.name), !names.contains(dependency.needed) {
                return Violation(rules.dependencyKeyword, missing: dependency.needed)
            }
        }
        for dependency in rules.dependentSchemas.entries {
            try self.budget.spend(dependency.name.steps)
            guard names.contains(dependency.name) else { continue }
            if let violation = try self.apply(schema[dependency.slot], to: &visit) { return violation }
        }
        return nil
    }
}
