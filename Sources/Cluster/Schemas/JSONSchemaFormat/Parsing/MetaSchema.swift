import Core

/// The schema of the schemas of a draft, or of one of its vocabularies. It is built from a table of the keywords.
///
/// The definitions have their published names, because references point to them.
struct MetaSchema {
    private let draft: Draft

    private enum Vocabulary: String, CaseIterable {
        case core, applicator, unevaluated, validation, content, format
        case formatAnnotation = "format-annotation"
        case metaData = "meta-data"
    }

    /// By their addresses from the colon on, because both `http` and `https` are in use.
    private static let documents: [ExactText: Document] = {
        var documents: [ExactText: Document] = [:]
        for draft in Draft.allCases {
            let schema = MetaSchema(draft: draft)
            documents[ExactText(draft.directory + "schema")] = schema.document(of: Vocabulary.allCases)
            for vocabulary in Vocabulary.allCases where draft >= .v2019 && !schema.keywords(of: vocabulary).isEmpty {
                documents[ExactText("\(draft.directory)meta/\(vocabulary.rawValue)")] = schema.document(of: [vocabulary]
                )
            }
        }
        return documents
    }()

    /// Nil unless the address is that of a meta-schema.
    static func document(at address: ExactText) -> Document? { Self.documents[address.withoutScheme] }

    private func document(of vocabularies: [Vocabulary]) -> Document {
        var properties = vocabularies.flatMap { self.keywords(of: $0) }
        if vocabularies.count > 1 { properties += self.keywordsWithoutVocabulary }
        let needs = #""dependencies":{"exclusiveMinimum":["minimum"],"exclusiveMaximum":["maximum"]}"#
        let members = [
            self.draft == .v4 ? #""type":"object",\#(needs)"# : #""type":["object","boolean"]"#,
            #""properties":{\#(properties.joined(separator: ","))}"#,
            #""\#(self.draft >= .v2019 ? "$defs" : "definitions")":{\#(self.definitions.joined(separator: ","))}"#,
        ]
        do {
            return try DocumentParser.parse("{\(members.joined(separator: ","))}", imports: [], isNew: false)
        } catch {
            preconditionFailure("a meta-schema is invalid: \(error)")
        }
    }

    // MARK: - Keywords

    private func keywords(of vocabulary: Vocabulary) -> [String] {
        switch vocabulary {
        case .core: self.core
        case .applicator: self.applicators
        case .validation: self.assertions
        case .metaData: self.annotations
        case .unevaluated: self.row("unevaluatedItems unevaluatedProperties", Self.schema, since: .v2020)
        case .format: self.row("format", Self.text, until: .v2019)
        case .formatAnnotation: self.row("format", Self.text, since: .v2020)
        case .content:
            self.row("contentEncoding contentMediaType", Self.text, since: .v7)
                + self.row("contentSchema", Self.schema, since: .v2019)
        }
    }

    private var core: [String] {
        [
            self.row("$schema", Self.text),
            self.row("id", Self.text, until: .v4),
            self.row("$id", self.draft >= .v2019 ? Self.address : Self.text, since: .v6),
            self.row("$ref", Self.text, since: .v6),
            self.row("$comment", Self.text, since: .v7),
            self.row("$anchor", self.anchor, since: .v2019),
            self.row("$defs", Self.map(of: Self.schema), since: .v2019),
            self.row("$vocabulary", Self.map(of: Self.flag), since: .v2019),
            self.row("$recursiveRef", Self.text, since: .v2019, until: .v2019),
            self.row("$recursiveAnchor", Self.flag, since: .v2019, until: .v2019),
            self.row("$dynamicRef", Self.text, since: .v2020),
            self.row("$dynamicAnchor", self.anchor, since: .v2020),
        ].flatMap { $0 }
    }

    private var applicators: [String] {
        let additional = self.draft == .v4 ? Self.either(Self.flag, Self.schema) : Self.schema
        return [
            self.row("allOf anyOf oneOf", Self.schemas),
            self.row("not", Self.schema),
            self.row("properties patternProperties", Self.map(of: Self.schema)),
            self.row("additionalProperties", additional),
            self.row("additionalItems", additional, until: .v2019),
            self.row("items", self.draft == .v2020 ? Self.schema : Self.either(Self.schema, Self.schemas)),
            self.row("contains propertyNames", Self.schema, since: .v6),
            self.row("if then else", Self.schema, since: .v7),
            self.row("dependentSchemas", Self.map(of: Self.schema), since: .v2019),
            self.row("unevaluatedItems unevaluatedProperties", Self.schema, since: .v2019, until: .v2019),
            self.row("prefixItems", Self.schemas, since: .v2020),
        ].flatMap { $0 }
    }

    private var assertions: [String] {
        [
            self.row("type", Self.either(Self.typeName, Self.distinct(Self.typeName, least: 1))),
            self.row("enum", self.draft == .v4 ? Self.distinct("{}", least: 1) : Self.list),
            self.row("minimum maximum", Self.number),
            self.row("exclusiveMinimum exclusiveMaximum", self.draft == .v4 ? Self.flag : Self.number),
            self.row("multipleOf", #"{"type":"number","exclusiveMinimum":0}"#),
            self.row("minLength maxLength minItems maxItems minProperties maxProperties", Self.count),
            self.row("pattern", Self.text),
            self.row("uniqueItems", Self.flag),
            self.row("required", self.names),
            self.row("const", "{}", since: .v6),
            self.row("minContains maxContains", Self.count, since: .v2019),
            self.row("dependentRequired", Self.map(of: self.names), since: .v2019),
        ].flatMap { $0 }
    }

    private var annotations: [String] {
        [
            self.row("title description", Self.text),
            self.row("default", "{}"),
            self.row("examples", Self.list, since: .v6),
            self.row("readOnly writeOnly", Self.flag, since: .v7),
            self.row("deprecated", Self.flag, since: .v2019),
        ].flatMap { $0 }
    }

    private var keywordsWithoutVocabulary: [String] {
        self.row("definitions", Self.map(of: Self.schema))
            + self.row("dependencies", Self.map(of: Self.either(Self.schema, self.names)))
    }

    private var definitions: [String] {
        [
            self.row("schemaArray", Self.schemas),
            self.row("simpleTypes", Self.typeName),
            self.row("stringArray", self.names),
            self.row("positiveInteger positiveIntegerDefault0", Self.count, until: .v4),
            self.row("nonNegativeInteger nonNegativeIntegerDefault0", Self.count, since: .v6),
            self.row("anchorString", self.anchor, since: .v2020),
            self.row("uriString uriReferenceString", Self.text, since: .v2020),
        ].flatMap { $0 }
    }

    /// A JSON member for each name, if the draft has the names. Both ends are inclusive.
    private func row(_ names: String, _ schema: String, since: Draft = .v4, until: Draft = .v2020) -> [String] {
        guard (since...until).contains(self.draft) else { return [] }
        return names.split(separator: " ").map { "\"\($0)\":\(schema)" }
    }

    // MARK: - The values of keywords, as schemas of draft 7

    private static let schema = ##"{"$ref":"#"}"##
    private static let schemas = #"{"type":"array","items":\#(MetaSchema.schema),"minItems":1}"#
    private static let text = #"{"type":"string"}"#
    private static let flag = #"{"type":"boolean"}"#
    private static let number = #"{"type":"number"}"#
    private static let list = #"{"type":"array"}"#
    private static let count = #"{"type":"integer","minimum":0}"#
    private static let address = ##"{"type":"string","not":{"pattern":"#."}}"##
    private static let typeName = #"{"enum":["null","boolean","string","array","object","integer","number"]}"#

    private var names: String { Self.distinct(Self.text, least: self.draft == .v4 ? 1 : 0) }

    private var anchor: String {
        let pattern = self.draft == .v2019 ? #"^[a-zA-Z][\\w.:-]*$"# : #"^[a-zA-Z_][\\w.-]*$"#
        return #"{"type":"string","pattern":"\#(pattern)"}"#
    }

    private static func either(_ first: String, _ second: String) -> String { #"{"anyOf":[\#(first),\#(second)]}"# }

    private static func map(of value: String) -> String { #"{"type":"object","additionalProperties":\#(value)}"# }

    private static func distinct(_ element: String, least: Int) -> String {
        #"{"type":"array","items":\#(element),"minItems":\#(least),"uniqueItems":true}"#
    }
}
