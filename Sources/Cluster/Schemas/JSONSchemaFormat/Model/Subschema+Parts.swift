import Core

extension Subschema {
    /// The other schemas that a value must fulfil.
    var requirements: [Subschema] { self.references + self.rules.allOf.map { self[$0] } }

    /// The schemas of `oneOf`, or else of `anyOf`.
    var branches: [Subschema] { (self.rules.oneOf.isEmpty ? self.rules.anyOf : self.rules.oneOf).map { self[$0] } }

    /// The schemas of the elements of an array.
    var elements: [Subschema] {
        let arrays = self.rules.plain.arrays
        return arrays.prefix.map { self[$0] } + [self[arrays.rest]]
    }

    /// In the order of the text.
    var properties: [(name: ExactText, schema: Subschema)] {
        let slots = self.rules.plain.objects.properties
        guard !slots.entries.isEmpty, let members = self.json["properties"]?.members else { return [] }
        return members.map { (name: $0.name, schema: self[slots[$0.name]]) }
    }

    /// The types of `type`, or else the type that the other keywords are about.
    var impliedTypes: Types? {
        let plain = self.rules.plain
        if let types = plain.types { return types }
        if plain.objects != Rules.Objects() { return .object }
        if plain.arrays != Rules.Arrays() { return .array }
        if plain.numbers != Rules.Numbers() { return .number }
        return plain.pattern != nil || plain.length != Rules.Size() ? Types.string : nil
    }
}
