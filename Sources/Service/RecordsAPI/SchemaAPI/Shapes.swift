import API
import Core
import Schemas

/// The body of a request that registers, looks up or checks a schema.
struct SchemaRequest: Sendable {
    var schema: StoredSchema
    var id: Int32?
    var version: Int32?

    /// Whether an existing version is what the request asks for.
    func allows(_ version: SubjectVersion) -> Bool {
        self.id ?? version.id == version.id && self.version ?? version.number == version.number
    }

    static let input = Input<ExactJSON>.document("SchemaRequest", Schema.ofSchema + Schema.numbers(isRequired: false))
        .limited(toValues: 100_000)
        .map { json throws(APIError) in
            guard let schema = StoredSchema(json) else {
                throw RegistryError(
                    .invalidSchema,
                    "Invalid schema: the body needs `schema` as a string. `schemaType` is AVRO, PROTOBUF or JSON, and each "
                        + "reference has a name, a subject and a version."
                ).apiError
            }
            if let name = ["schemaTagsToAdd", "schemaTagsToRemove", "propagateSchemaTags"].first(where: json.asks) {
                throw RegistryError.unsupported("the member \(name)").apiError
            }
            // Java's client sends 0 and -1 for what it leaves to the registry.
            return SchemaRequest(
                schema: schema, id: json["id"]?.int32.flatMap { $0 > 0 ? $0 : nil },
                version: json["version"]?.int32.flatMap { $0 > 0 ? $0 : nil })
        }
}

extension Schema {
    /// The members that describe a schema.
    static let ofSchema: [Property] = [
        .init("schema", .type("string")),
        .init("schemaType", Output<SchemaFormat>.cases().schema, isRequired: false, summary: "Default: AVRO."),
        .init(
            "references",
            .list(
                .object(
                    name: "SchemaReference",
                    [
                        .init("name", .type("string")), .init("subject", .type("string")),
                        .init("version", .type("integer")),
                    ],
                    isClosed: false)), isRequired: false),
        .init("metadata", .anything, isRequired: false), .init("ruleSet", .anything, isRequired: false),
        .init("guid", .type("string"), isRequired: false),
    ]

    static func numbers(isRequired: Bool) -> [Property] {
        ["id", "version"].map { .init($0, .type("integer"), isRequired: isRequired) }
    }

    static let ofVersion: [Property] =
        [.init("subject", .type("string"))] + Self.numbers(isRequired: true) + Self.ofSchema + [
            .init("deleted", .type("boolean"), isRequired: false)
        ]
}

extension Input where Value == ExactJSON {
    /// An object that may have other members too. The caller checks those that it uses.
    static func document(_ name: String, _ properties: [Schema.Property]) -> Self {
        Self(schema: .object(name: name, properties, isClosed: false)) { reader throws(APIError) in
            guard try reader.peek() == .object else { throw .invalid("must be an object") }
            let bytes = try reader.raw()
            do throws(SchemaError) { return try ExactJSON(bytes, else: .invalidData) } catch {
                throw .invalid(error.message)
            }
        }
    }
}

extension Output where Value == ExactJSON {
    static func document(_ name: String, _ properties: [Schema.Property]) -> Self {
        Self(schema: .object(name: name, properties, isClosed: false)) { $0.write(to: &$1) }
    }
}

extension Output where Value == VersionDocument {
    static let version = Output<ExactJSON>.document("SchemaVersion", Schema.ofVersion).from {
        (document: VersionDocument) in document.json
    }
}

/// A subject in a request: its name, and the context of the path.
struct SubjectChoice: Sendable {
    fileprivate let name: Parameter<String>
    fileprivate let context: Parameter<String?>
}

/// Which versions a list has.
struct DeletedChoice: Sendable {
    fileprivate let includes: Parameter<Bool>
    fileprivate let only: Parameter<Bool>
}

/// The parameters `offset` and `limit`, with -1 for all.
struct ListRange: Sendable {
    fileprivate let offset: Parameter<Int>
    fileprivate let limit: Parameter<Int>
}

extension RouteDeclaration {
    /// The parameter `{subject}`.
    mutating func subject() -> SubjectChoice {
        SubjectChoice(
            name: self.path("subject", .string, "Optionally with its context, as in :.name:subject."),
            context: self.context())
    }

    /// An optional subject in the query.
    mutating func subject(_ name: String, default value: String = "", _ summary: String) -> SubjectChoice {
        SubjectChoice(name: self.query(name, .string, default: value, summary), context: self.context())
    }

    /// The settings of the context.
    mutating func wholeContext() -> SubjectChoice {
        SubjectChoice(
            name: self.query("subject", .string, default: "", "The same as a subject in the path."),
            context: self.context())
    }

    private mutating func context() -> Parameter<String?> {
        self.isConfluents = true
        self.takesContext = true
        return self.query(
            "context", optional: .string, "The context of names without one; /contexts/NAME before the path sets it.")
    }

    /// Nil is the latest version.
    mutating func version() -> Parameter<Int32?> {
        let input = Input<String>.string.map { text throws(APIError) -> Int32? in
            guard text != "latest", text != "-1" else { return nil }
            guard let number = Int32(text), number > 0 else {
                throw RegistryError(
                    .invalidVersion,
                    "The specified version '\(text.excerpt)' is not a valid version id. "
                        + "A version is a number from 1 to \(Int32.max), or latest."
                ).apiError
            }
            return number
        }
        return self.path("version", input, "A number, latest or -1.")
    }

    mutating func flag(_ name: String, _ summary: String) -> Parameter<Bool> {
        self.query(name, .bool, default: false, summary)
    }

    mutating func deleted() -> Parameter<Bool> { self.flag("deleted", "Include what is deleted softly.") }

    mutating func deletedChoice() -> DeletedChoice {
        DeletedChoice(includes: self.deleted(), only: self.flag("deletedOnly", "Only what is deleted softly."))
    }

    mutating func normalize() -> Parameter<Bool> {
        self.flag("normalize", "Normalize the schema of the request first.")
    }

    /// Refuses parameters of Confluent's API by name. Clients may send them empty or false.
    mutating func unsupported(_ names: String...) {
        for name in names {
            let input = Input<String>.string.map { text throws(APIError) -> Bool in
                guard text.isEmpty || text.lowercased() == "false" else {
                    throw RegistryError.unsupported("the parameter \(name)").apiError
                }
                return false
            }
            _ = self.query(name, input.list(0...100), default: [], "Not supported.")
        }
    }

    mutating func range() -> ListRange {
        ListRange(
            offset: self.query("offset", .int(0...Int(Int32.max)), default: 0),
            limit: self.query("limit", .int(Int(Int32.min)...Int(Int32.max)), default: -1, "Default: -1, which is all.")
        )
    }
}

extension Call {
    subscript(choice: SubjectChoice) -> Subject {
        guard let name = self[choice.context]?.filter({ $0 != ":" }) else { return Subject(self[choice.name]) }
        return Subject(self[choice.name], in: ExactText(name.hasPrefix(".") ? name : "." + name))
    }

    func includes(isDeleted: Bool, _ choice: DeletedChoice) -> Bool {
        self[choice.only] ? isDeleted : !isDeleted || self[choice.includes]
    }

    func part<Item>(of items: some Sequence<Item>, _ range: ListRange) -> [Item] {
        Array(items.dropFirst(self[range.offset]).prefix(self[range.limit] < 0 ? .max : self[range.limit]))
    }
}
