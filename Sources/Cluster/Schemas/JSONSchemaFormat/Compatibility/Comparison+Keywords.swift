import Core

extension Comparison {
    /// Compares two schemas without combinations. Keywords for a type that the writer excludes do not count.
    func comparePlain(_ reader: SchemaView, _ writer: SchemaView) throws(SchemaError) {
        let read = reader.schema.rules.plain
        let written = writer.schema.rules.plain
        let readTypes = reader.types ?? read.types ?? .all
        let types = writer.types ?? written.types ?? .all
        // A type may only go together with all other keywords.
        guard readTypes.isSuperset(of: types), read.types != nil || written.types == nil else {
            return self.report("the reader has \(readTypes.text), but the writer has \(types.text)", at: Step("type"))
        }
        try self.compareValues(read, written)
        try self.requireEqual(read.conditional, written.conditional, reader.schema, writer.schema, "if")
        if types.contains(.integer) { try self.compareNumbers(read.numbers, written.numbers) }
        if types.contains(.string) {
            self.compareSizes(read.length, written.length, "Length")
            try self.budget.spend(read.pattern?.steps ?? 0)
            if read.pattern != nil, read.pattern != written.pattern { self.reportChange("pattern") }
        }
        if types.contains(.array), !self.isSettled { try self.compareArrays(reader.schema, writer.schema) }
        if types.contains(.object), !self.isSettled { try self.compareObjects(reader.schema, writer.schema) }
    }

    func compareSizes(_ reader: Rules.Size, _ writer: Rules.Size, _ noun: String) {
        if reader.min > writer.min { self.reportNarrower("min" + noun) }
        if reader.max < writer.max { self.reportNarrower("max" + noun) }
    }

    /// For keywords that the reader may keep or drop, but not change.
    func requireEqual(_ read: [Slot], _ written: [Slot], _ reader: Subschema, _ writer: Subschema, _ keyword: String)
        throws(SchemaError)
    {
        guard !read.isEmpty else { return }
        if try !self.equality.holds(read.map { reader[$0] }, written.map { writer[$0] }, &self.budget) {
            self.reportChange(keyword)
        }
    }

    private func reportNarrower(_ keyword: String) {
        self.report("the reader allows less than the writer", at: Step(keyword))
    }

    private func reportChange(_ keyword: String) {
        self.report("the reader has a condition that the writer does not have", at: Step(keyword))
    }

    private func compareValues(_ reader: Rules.Plain, _ writer: Rules.Plain) throws(SchemaError) {
        if let constant = reader.constant {
            try self.budget.spend(constant.text.steps - 1)
            if constant != writer.constant { self.reportChange("const") }
        }
        guard let allowed = reader.enumeration else { return }
        guard let values = writer.enumeration else { return self.reportChange("enum") }
        try self.budget.spend(values.reduce(0) { $0 + $1.text.steps })
        let missing = values.count { !allowed.contains($0) }
        if missing > 0 { self.report("the reader lacks \(missing) of the writer's values", at: Step("enum")) }
    }

    private func compareNumbers(_ reader: Rules.Numbers, _ writer: Rules.Numbers) throws(SchemaError) {
        for (read, written, isUpper) in [(reader.lower, writer.lower, false), (reader.upper, writer.upper, true)] {
            guard let read else { continue }
            try self.budget.spend(read.value.digits.count / 64)
            if let written, read.includes(written, isUpper: isUpper) { continue }
            self.reportNarrower(read.keyword(isUpper: isUpper))
        }
        guard let divisor = reader.multipleOf else { return }
        try self.budget.spend(divisor.digits.count / 64)
        if try writer.multipleOf?.isMultiple(of: divisor, &self.budget) != true { self.reportNarrower("multipleOf") }
    }

    private func compareArrays(_ reader: Subschema, _ writer: Subschema) throws(SchemaError) {
        let read = reader.rules.plain.arrays
        let written = writer.rules.plain.arrays
        self.compareSizes(read.size, written.size, "Items")
        if read.isUnique, !written.isUnique { self.reportChange("uniqueItems") }
        if let slot = read.contains {
            try self.requireEqual([slot], written.contains.map { [$0] } ?? [], reader, writer, "contains")
            self.compareSizes(read.containsCount, written.containsCount, "Contains")
        }
        var writtenRest = writer[written.rest]
        var writtenTail = writtenRest
        if written.rest == nil, written.unevaluated != nil {
            // The writer's `unevaluatedItems` says nothing of elements that its other keywords evaluate.
            if try !self.coverage(of: writer).hasItems, !written.containsEvaluates {
                writtenRest = writer[written.unevaluated]
                writtenTail = writtenRest
            } else if read.rest == nil, read.containsEvaluates || !written.containsEvaluates,
                try self.haveEqualApplicators(reader, writer)
            {
                writtenTail = writer[written.unevaluated]
            }
        }
        let restStep = Step(read.rest == nil ? "unevaluatedItems" : read.restKeyword)
        for position in 0..<max(read.prefix.count, written.prefix.count) {
            guard !self.isSettled else { return }
            let isInPrefix = position < read.prefix.count
            try self.comparePart(
                reader[isInPrefix ? read.prefix[position] : read.rest ?? read.unevaluated],
                [position < written.prefix.count ? writer[written.prefix[position]] : writtenRest],
                at: isInPrefix ? Step(read.prefixKeyword, ExactText(String(position))) : restStep)
        }
        try self.comparePart(reader[read.rest ?? read.unevaluated], [writtenTail], at: restStep)
    }
}
