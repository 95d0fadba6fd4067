import Core

// In doubt, the reader's `unevaluatedProperties` is taken for `additionalProperties`. That can only refuse more.

extension Comparison {
    func compareObjects(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        self.compareSizes(reader.rules.plain.objects.size, writer.rules.plain.objects.size, "Properties")
        try self.compareNames(reader, writer)
        try self.compareDependencies(reader, writer)
        try self.compareProperties(reader, writer)
        try self.compareRemovedProperties(reader, writer)
        try self.comparePatterns(reader, writer)
        try self.compareRest(reader, writer)
    }

    /// Stricter than Confluent's registry, which allows a new `propertyNames`, and a new name in `required` that
    /// `properties` lacks. Old records can fail both.
    private func compareNames(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        let read = reader.rules.plain.objects
        let written = writer.rules.plain.objects
        if let slot = read.names {
            try self.requireEqual([slot], written.names.map { [$0] } ?? [], reader, writer, "propertyNames")
        }
        guard !read.required.isEmpty else { return }
        try self.budget.spend((read.required + written.required).reduce(0) { $0 + $1.steps })
        let required = Set(written.required)
        for name in read.required where !required.contains(name) {
            let property = reader[read.properties[name]]
            let target = try SchemaView(property).resolved(&self.budget).schema
            if property.hasDefault || target.hasDefault { continue }
            self.report(
                "the reader requires '\(name.text.excerpt)' without a default, but the writer does not",
                at: Step("required"))
        }
    }

    private func compareDependencies(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        let read = reader.rules.plain.objects
        let written = writer.rules.plain.objects
        if !read.dependentNames.isEmpty {
            for dependency in read.dependentNames + written.dependentNames {
                try self.budget.spend(dependency.name.steps + dependency.needed.steps)
            }
            let known = Set(written.dependentNames)
            for dependency in read.dependentNames where !known.contains(dependency) {
                self.report(
                    "the reader requires '\(dependency.needed.text.excerpt)', but the writer does not",
                    at: Step(read.dependencyKeyword, dependency.name))
            }
        }
        for (name, slot) in read.dependentSchemas.entries {
            guard !self.isSettled else { return }
            try self.budget.spend(name.steps - 1)
            let step = Step(read.hasOldDependencies ? "dependencies" : "dependentSchemas", name)
            try self.compare(SchemaView(reader[slot]), SchemaView(writer[written.dependentSchemas[name]]), at: step)
        }
    }

    /// The properties that the reader keeps or adds.
    private func compareProperties(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        let written = writer.rules.plain.objects
        for (name, slot) in reader.rules.plain.objects.properties.entries {
            guard !self.isSettled else { return }
            try self.budget.spend(name.steps - 1)
            let step = Step("properties", name)
            if let kept = written.properties[name] {
                try self.comparePart(reader[slot], [writer[kept]], at: step)
                continue
            }
            let covering = try self.schemas(covering: name, in: writer)
            if covering.allSatisfy(\.parts.isEmpty), try !self.probe(SchemaView(reader[slot]), SchemaView(writer.open))
            {
                self.report("the reader adds a property, but the writer is open and allows any value for it", at: step)
            } else {
                try self.comparePart(reader[slot], covering, at: step)
            }
        }
    }

    /// The schemas that certainly apply to a name that is not in `properties`.
    private func schemas(covering name: ExactText, in writer: Subschema) throws(SchemaError) -> [Subschema] {
        let written = writer.rules.plain.objects
        var schemas: [Subschema] = []
        var mayMatch = false
        for pattern in written.patterns.entries {
            let matches = try self.patterns.matches(pattern.name, name, &self.budget)
            if matches == true { schemas.append(writer[pattern.slot]) }
            if matches != false { mayMatch = true }
        }
        if mayMatch { return schemas }
        guard written.additional == nil, written.unevaluated != nil else { return [writer[written.additional]] }
        let coverage = try self.coverage(of: writer)
        return coverage.hasUnnamedProperties || coverage.possibleNames.contains(name)
            ? [] : [writer[written.unevaluated]]
    }

    private func compareRemovedProperties(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        let read = reader.rules.plain.objects
        guard let rest = read.additional ?? read.unevaluated else { return }
        for (name, slot) in writer.rules.plain.objects.properties.entries {
            guard !self.isSettled else { return }
            try self.budget.spend(name.steps)
            guard read.properties[name] == nil else { continue }
            if read.additional == nil, try self.coverage(of: reader).certainNames.contains(name) { continue }
            var isCovered = false
            for pattern in read.patterns.entries
            where try self.patterns.matches(pattern.name, name, &self.budget) == true {
                isCovered = true
            }
            if !isCovered { try self.comparePart(reader[rest], [writer[slot]], at: Step("properties", name)) }
        }
    }

    private func comparePatterns(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        let written = writer.rules.plain.objects
        for (pattern, slot) in reader.rules.plain.objects.patterns.entries {
            guard !self.isSettled else { return }
            try self.budget.spend(pattern.steps)
            let step = Step("patternProperties", pattern)
            if let kept = written.patterns[pattern] {
                try self.comparePart(reader[slot], [writer[kept]], at: step)
                continue
            }
            for property in written.properties.entries {
                guard try self.patterns.matches(pattern, property.name, &self.budget) != false else { continue }
                try self.comparePart(reader[slot], [writer[property.slot]], at: step)
            }
            // A new pattern may overlap with any pattern of the writer.
            try self.budget.spend(written.patterns.entries.count)
            for other in written.patterns.entries { try self.comparePart(reader[slot], [writer[other.slot]], at: step) }
            try self.comparePart(reader[slot], [try self.rest(of: writer)], at: step)
        }
    }

    /// The schema for all names that `properties` and `patternProperties` do not cover.
    private func rest(of writer: Subschema) throws(SchemaError) -> Subschema {
        let written = writer.rules.plain.objects
        guard written.additional == nil, written.unevaluated != nil else { return writer[written.additional] }
        let coverage = try self.coverage(of: writer)
        return coverage.hasUnnamedProperties || !coverage.possibleNames.isEmpty
            ? writer.open : writer[written.unevaluated]
    }

    private func compareRest(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        let read = reader.rules.plain.objects
        let written = writer.rules.plain.objects
        guard let rest = read.additional ?? read.unevaluated, !self.isSettled else { return }
        for (pattern, slot) in written.patterns.entries {
            try self.budget.spend(pattern.steps)
            guard read.patterns[pattern] == nil else { continue }
            try self.comparePart(reader[rest], [writer[slot]], at: Step("patternProperties", pattern))
        }
        var writtenRest = try self.rest(of: writer)
        if read.additional == nil, written.additional == nil, try self.evaluatesAsMuch(reader, as: writer) {
            writtenRest = writer[written.unevaluated]
        }
        let step = Step(read.additional == nil ? "unevaluatedProperties" : "additionalProperties")
        try self.comparePart(reader[rest], [writtenRest], at: step)
    }

    /// Whether the reader evaluates all properties that the writer's references and combinations evaluate.
    private func evaluatesAsMuch(_ reader: Subschema, as writer: Subschema) throws(SchemaError) -> Bool {
        let written = try self.coverage(of: writer)
        let certain = try self.coverage(of: reader).certainNames
        let properties = reader.rules.plain.objects.properties
        try self.budget.spend(written.possibleNames.reduce(0) { $0 + $1.steps })
        if !written.hasUnnamedProperties,
            written.possibleNames.allSatisfy({ certain.contains($0) || properties[$0] != nil })
        {
            return true
        }
        return try self.haveEqualApplicators(reader, writer)
    }
}
