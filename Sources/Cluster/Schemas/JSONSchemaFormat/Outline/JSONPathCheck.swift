import Core

/// Decides whether a value of a schema can have something at a path. In doubt it can, so that no search is refused wrongly.
struct JSONPathCheck {
    private var budget = Budget.steps
    private var patterns = PatternCache()

    static func allows(_ path: [String], in root: Subschema) -> Bool {
        var check = JSONPathCheck()
        do {
            return try check.allows(path[...], in: root, depth: 0)
        } catch {
            return true
        }
    }

    private mutating func allows(_ path: ArraySlice<String>, in schema: Subschema, depth: Int) throws(SchemaError)
        -> Bool
    {
        if schema.isFalse { return false }
        guard let name = path.first, !schema.parts.isEmpty, depth < SchemaLimits.depthMax else { return true }
        try self.budget.spend(schema.steps)
        for part in schema.requirements where try !self.allows(path, in: part, depth: depth + 1) { return false }
        let branches = schema.branches
        if !branches.isEmpty, try !self.allows(path, inAnyOf: branches, depth: depth) { return false }
        guard let types = schema.impliedTypes else { return true }
        if types.contains(.array), try self.allows(path, inAnyOf: schema.elements, depth: depth) { return true }
        guard types.contains(.object) else { return false }
        let property = try self.property(ExactText(name), of: schema)
        return try self.allows(path.dropFirst(), in: property, depth: depth + 1)
    }

    private mutating func allows(_ path: ArraySlice<String>, inAnyOf schemas: [Subschema], depth: Int)
        throws(SchemaError) -> Bool
    {
        for schema in schemas where try self.allows(path, in: schema, depth: depth + 1) { return true }
        return false
    }

    private mutating func property(_ name: ExactText, of schema: Subschema) throws(SchemaError) -> Subschema {
        let objects = schema.rules.plain.objects
        if let slot = objects.properties[name] { return schema[slot] }
        for pattern in objects.patterns.entries {
            guard let isMatch = try self.patterns.matches(pattern.name, name, &self.budget) else { return schema.open }
            if isMatch { return schema[pattern.slot] }
        }
        return schema[objects.additional]
    }
}
