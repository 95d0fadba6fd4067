import Core

/// Finds a path of a search that no schema of a topic has, because such a search would silently find nothing.
///
/// A caller adds schemas, the newest first, until the check is settled or the topic has no more. The check reports a
/// path only if it has seen all schemas, and at least one. A `PathDoubt` then lets the records decide.
package struct PathCheck: Sendable {
    private var unknown: [FieldPath]
    private var fields: [FieldPath] = []
    private var schemaCount = 0
    private var schemaBytes = 0

    /// Beyond these limits, the check gives up, so that a mistyped name does not parse the whole registry.
    private static let schemasMax = 100
    private static let schemaBytesMax = 2 << 20
    /// Of a suggested path. Comparing two names takes quadratic time.
    private static let pathBytesMax = 200

    package init(_ paths: [FieldPath]) { self.unknown = paths.filter { !$0.names.isEmpty } }

    /// The subjects for the keys or the values of a topic, in any context.
    ///
    /// A subject of TopicRecordNameStrategy does not tell which of the two it describes. Alone, it counts for values.
    package static func subjects(of topic: String, isKey: Bool, among subjects: [Subject]) -> [Subject] {
        let prefix = topic + "-"
        var own: [Subject] = []
        var ofRecords: [Subject] = []
        for subject in subjects where subject.name.text.hasPrefix(prefix) {
            switch subject.name.text.dropFirst(prefix.count) {
            case "key": if isKey { own.append(subject) }
            case "value": if !isKey { own.append(subject) }
            case let name: if !name.utf8.contains(UInt8(ascii: "-")) { ofRecords.append(subject) }
            }
        }
        return isKey && own.isEmpty ? [] : own + ofRecords
    }

    /// Whether more schemas would change nothing.
    package var isSettled: Bool { self.unknown.isEmpty }

    package mutating func add(_ key: SchemaKey, in registry: Registry, _ catalog: SchemaCatalog) {
        self.schemaCount += 1
        self.schemaBytes += registry[key]?.size ?? 0
        guard self.schemaCount <= Self.schemasMax, self.schemaBytes <= Self.schemaBytesMax,
            case .success(let schema) = Result(catching: { try catalog.schema(key, in: registry) })
        else {
            self.acceptAll()
            return
        }
        self.acceptFields(of: schema)
        guard !self.isSettled, self.fields.count < SchemaLimits.fieldsMax else { return }
        let fields = schema.parsed.fields(of: .first)
        for field in fields where field.path.reduce(0, { $0 + $1.utf8.count }) <= Self.pathBytesMax {
            self.fields.append(FieldPath(names: field.path))
        }
    }

    mutating func acceptFields(of schema: AnySchema) { self.unknown.removeAll { schema.parsed.hasField(at: $0.names) } }

    mutating func acceptAll() { self.unknown = [] }

    var hasProblem: Bool { self.schemaCount > 0 && !self.isSettled }

    /// The message about the first path that no schema has.
    package var problem: String? {
        guard self.hasProblem, let path = self.unknown.first else { return nil }
        let advice = self.nearest(to: path).map { "; the nearest is \($0)" } ?? ""
        return "no schema of the topic has the field \(path.description.excerpt)\(advice)"
    }

    /// A field with a similar path, or with a similar name at another level, or with the longest common start.
    private func nearest(to path: FieldPath) -> FieldPath? {
        func similar(by text: (FieldPath) -> String) -> FieldPath? {
            let names = self.fields.map { text($0).lowercased() }
            let nearest = NearestName.of(text(path).lowercased(), among: names)
            return names.firstIndex { $0 == nearest }.map { self.fields[$0] }
        }
        let wanted = path.description.utf8
        func commonCount(_ field: FieldPath) -> Int {
            zip(field.description.utf8, wanted).prefix { $0.0 == $0.1 }.count
        }
        if let field = similar(by: \.description) ?? similar(by: { $0.names.last ?? "" }) { return field }
        return self.fields.max { commonCount($0) < commonCount($1) }
    }
}
