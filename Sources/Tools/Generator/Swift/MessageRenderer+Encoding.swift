extension MessageRenderer {
    func encoder(
        of structure: MessageLayout.Structure, _ shapes: [FieldShape], isMessage: Bool, to source: inout SwiftSource
    ) {
        let signature =
            isMessage
            ? "public func encode(into writer: inout ByteWriter, version: Int16)"
            : "func encode(into writer: inout ByteWriter, version: Int16, flexible: Bool)"
        source.block(signature) { source in
            if isMessage {
                source.line("precondition(Self.validVersions.contains(version))")
                self.declareFlexible(in: structure, to: &source)
            }
            for group in FieldShape.grouped(shapes.filter { $0.field.tag == nil }) {
                source.when(group.condition) { source in
                    for shape in group.shapes { self.write(shape, in: structure, to: &source) }
                }
            }
            self.whenFlexible(in: structure, to: &source) { source in
                self.writeTagged(shapes.filter { $0.field.tag != nil }, in: structure, to: &source)
            }
        }
    }

    private func writeTagged(
        _ shapes: [FieldShape], in structure: MessageLayout.Structure, to source: inout SwiftSource
    ) {
        if shapes.isEmpty {
            source.line("writer.writeUnsignedVarint(0)")
            return
        }
        let flexible = VersionRange(
            max(self.message.flexibleFrom ?? 0, structure.versions.lowest), structure.versions.highest)
        let sorted = shapes.sorted { ($0.field.tag ?? 0) < ($1.field.tag ?? 0) }
        let conditions = sorted.map { shape in
            [FieldShape.condition(shape.versions, within: flexible), shape.differsFromDefault]
                .compactMap { $0 }.joined(separator: " && ")
        }
        source.line("var taggedFieldCount: UInt32 = 0")
        for condition in conditions { source.line("if \(condition) { taggedFieldCount += 1 }") }
        source.line("writer.writeUnsignedVarint(taggedFieldCount)")
        for (shape, condition) in zip(sorted, conditions) {
            source.block("if \(condition)") { source in
                source.line("let start = writer.beginTaggedField(\(shape.field.tag ?? 0))")
                self.write(shape, in: structure, to: &source)
                source.line("writer.endTaggedField(from: start)")
            }
        }
    }

    /// Generates the statements that encode a field.
    private func write(_ shape: FieldShape, in structure: MessageLayout.Structure, to source: inout SwiftSource) {
        let property = "self.\(shape.name)"
        let compact = self.compactness(in: structure, shape.field)
        switch shape.field.type {
        case .array:
            source.line("writer.write\(shape.arrayCall(property, compact: compact))")
        case .structure:
            self.writeStructure(shape, compact: compact, to: &source)
        case .string, .bytes:
            // Error messages may contain data of clients, so they are truncated if they are too long.
            let isText = shape.field.type == .string && shape.field.name.hasSuffix("ErrorMessage")
            let kind = isText ? "Text" : shape.field.type == .string ? "String" : "Bytes"
            let zero = shape.isOptional ? " ?? \(shape.element.zero)" : ""
            let present = "writer.writeNullable\(kind)(\(property), compact: \(compact))"
            let required = "writer.write\(kind)(\(property)\(zero), compact: \(compact))"
            switch shape.nullability {
            case .never: source.line(required)
            case .always: source.line(present)
            case .when(let condition):
                source.line("if \(condition) {")
                source.indented { $0.line(present) }
                source.line("} else {")
                source.indented { $0.line(required) }
                source.line("}")
            }
        case .records:
            let nullable =
                switch shape.nullability {
                case .never: ", nullable: false"
                case .always: ""
                case .when(let condition): ", nullable: \(condition)"
                }
            source.line("writer.writeRecords(\(property), compact: \(compact)\(nullable))")
        default:
            source.line("writer.write\(shape.field.type.primitiveName)(\(shape.element.unwrap(property)))")
        }
    }

    private func writeStructure(_ shape: FieldShape, compact: String, to source: inout SwiftSource) {
        let property = "self.\(shape.name)"
        let encode = "encode(into: &writer, version: version, flexible: \(compact))"
        guard shape.isOptional else {
            source.line("\(property).\(encode)")
            return
        }
        // Nullable structures begin with a varint in tagged fields and with a byte otherwise.
        let isTagged = shape.field.tag != nil
        let present = isTagged ? "writeUnsignedVarint(1)" : "writeInt8(1)"
        let absent = isTagged ? "writeUnsignedVarint(0)" : "writeInt8(-1)"
        source.line("if let value = \(property) {")
        source.indented { source in
            source.line("writer.\(present)")
            source.line("value.\(encode)")
        }
        source.line("} else {")
        source.indented { $0.line("writer.\(absent)") }
        source.line("}")
    }
}
