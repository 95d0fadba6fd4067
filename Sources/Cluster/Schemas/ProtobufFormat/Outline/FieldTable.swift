import Core
import Wire

/// Lists the fields of a message by their declared names, each before the fields of its type. It does not open maps,
/// types that are shown as one value, or a type inside itself.
struct FieldTable {
    private(set) var listing = FieldListing()
    private let pool: TypePool
    private var ancestors: Set<ObjectIdentifier> = []

    init(of type: MessageType, pool: TypePool) {
        self.pool = pool
        self.addFields(of: type, below: [])
    }

    private mutating func addFields(of type: MessageType, below parent: [String]) {
        guard type.wellKnown == nil, type.logical == nil || type.logical == .money, !type.isMapEntry,
            self.ancestors.insert(ObjectIdentifier(type)).inserted
        else { return }
        defer { self.ancestors.remove(ObjectIdentifier(type)) }
        for field in type.fields {
            guard self.listing.visit(depth: parent.count) else { return }
            let row = SchemaField(
                path: parent + [field.name], type: self.typeText(of: field),
                defaultValue: self.declaredDefault(of: field), doc: self.pool.annotations(of: field)?.doc)
            self.listing.append(row)
            if field.kind.scalar == nil, let inner = self.pool.message(named: field.typeName) {
                self.addFields(of: inner, below: row.path)
            }
        }
    }

    private func typeText(of field: LinkedField) -> String {
        let type = self.pool.typeText(of: field)
        if let oneof = field.oneof { return "\(type) (oneof \(oneof))" }
        guard let label = field.label, self.pool.entry(of: field) == nil else { return type }
        return "\(label.rawValue) \(type)"
    }

    private func declaredDefault(of field: LinkedField) -> ExactJSON? {
        guard let value = self.pool.annotations(of: field)?.defaultValue else { return nil }
        let reader = MessageReader(self.pool)
        var decoder = MessageDecoder(reader, style: .standard)
        var writer = JSONWriter()
        do {
            try decoder.element(reader.add(value.view), of: field, &writer)
            return try ExactJSON(writer.bytes, else: .invalidSchema)
        } catch {
            // A stored schema may have a default that no record can have.
            return nil
        }
    }
}
