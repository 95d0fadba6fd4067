/// Collects the fields of a schema within limits. A type is listed at each of its uses, so a small schema can have any
/// number of fields.
struct FieldListing {
    private(set) var fields: [SchemaField] = []
    private var bytesLeft = SchemaLimits.textBytesMax
    private var visitsLeft = 50 * SchemaLimits.fieldsMax

    /// Counts a visit of a type, and returns whether the listing goes on.
    mutating func visit(depth: Int) -> Bool {
        self.visitsLeft -= 1
        return self.visitsLeft >= 0 && self.bytesLeft >= 0 && self.fields.count < SchemaLimits.fieldsMax
            && depth < SchemaLimits.depthMax
    }

    /// Counts the work that a large type causes at each of its uses.
    mutating func spend(visits: Int) { self.visitsLeft -= visits }

    /// Adds the field of the last visit.
    mutating func append(_ field: SchemaField) {
        let details: [String] = [field.type, field.doc ?? "", field.defaultValue?.compact ?? ""]
        for text in field.path + details { self.bytesLeft -= text.utf8.count }
        self.fields.append(field)
    }
}
