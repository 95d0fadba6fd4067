extension MessageRenderer {
    func decoder(
        of structure: MessageLayout.Structure, _ shapes: [FieldShape], isMessage: Bool, to source: inout SwiftSource
    ) {
        let signature =
            isMessage
            ? "public init(from reader: inout ByteReader, version: Int16)"
            : "init(from reader: inout ByteReader, version: Int16, flexible: Bool)"
        source.block("\(signature) throws(DecodeError)") { source in
            if isMessage {
                source.line(
                    "guard Self.validVersions.contains(version) else { throw reader.failure(.unsupportedVersion) }")
                self.declareFlexible(in: structure, to: &source)
            }
            for group in FieldShape.grouped(shapes.filter { $0.field.tag == nil }) {
                source.when(group.condition) { source in
                    for shape in group.shapes { self.read(shape, in: structure, to: &source) }
                }
            }
            self.whenFlexible(in: structure, to: &source) { source in
                self.readTagged(shapes.filter { $0.field.tag != nil }, in: structure, to: &source)
            }
        }
    }

    private func readTagged(
        _ shapes: [FieldShape], in structure: MessageLayout.Structure, to source: inout SwiftSource
    ) {
        if shapes.isEmpty {
            source.line("try reader.skipTaggedFields()")
            return
        }
        source.line("var tagged = try reader.readTaggedFields()")
        source.block("while let tag = try reader.nextTaggedField(&tagged)") { source in
            source.line("switch tag {")
            for shape in shapes.sorted(by: { ($0.field.tag ?? 0) < ($1.field.tag ?? 0) }) {
                let flexibleFrom = max(self.message.flexibleFrom ?? 0, structure.versions.lowest)
                let flexible = VersionRange(flexibleFrom, structure.versions.highest)
                let condition = FieldShape.condition(shape.versions, within: flexible).map { " where \($0)" } ?? ""
                source.line("case \(shape.field.tag ?? 0)\(condition):")
                source.indented { self.read(shape, in: structure, to: &$0) }
            }
            source.line("default:")
            source.indented { $0.line("try reader.skipTaggedField(tagged)") }
            source.line("}")
        }
    }

    /// Generates the statements that decode a field.
    private func read(_ shape: FieldShape, in structure: MessageLayout.Structure, to source: inout SwiftSource) {
        let property = "self.\(shape.name)"
        let compact = self.compactness(in: structure, shape.field)
        switch shape.field.type {
        case .array(let element):
            let size = max(1, self.layout.sizeMin(of: element, in: shape.versions))
            source.line("\(property) = try reader.read\(shape.arrayCall("elementSizeMin: \(size)", compact: compact))")
        case .structure(let name):
            let read = "\(name)(from: &reader, version: version, flexible: \(compact))"
            // Nullable structures begin with a varint in tagged fields and with a byte otherwise.
            let isNull = shape.field.tag == nil ? "readInt8() < 0" : "readUnsignedVarint() == 0"
            self.readNullable(
                shape, to: &source, present: "\(property) = try reader.\(isNull) ? nil : \(read)",
                required: "\(property) = try \(read)")
        case .string:
            self.readNullable(
                shape, to: &source, present: "\(property) = try reader.readNullableString(compact: \(compact))",
                required: "\(property) = try reader.readString(compact: \(compact))")
            if self.namesElements(shape.field, in: structure) { source.line("reader.weighElements(by: \(property))") }
        case .bytes:
            self.readNullable(
                shape, to: &source, present: "\(property) = try reader.readNullableBytes(compact: \(compact))",
                required: "\(property) = try reader.readBytes(compact: \(compact))")
        case .records:
            self.readNullable(
                shape, to: &source, present: "\(property) = try reader.readRecords(compact: \(compact))",
                required: "\(property) = .bytes(try reader.readBytes(compact: \(compact)))")
        default:
            source.line("\(property) = \(shape.element.wrap("try reader.read\(shape.field.type.primitiveName)()"))")
        }
    }

    /// Whether a field of a request names the resource to which the arrays of its structure belong.
    private func namesElements(_ field: FieldDefinition, in structure: MessageLayout.Structure) -> Bool {
        self.message.kind == .request && (field.entityType != nil || ["ResourceName", "MemberId"].contains(field.name))
            && structure.fields.contains { $0.type.isArray }
    }

    private func readNullable(
        _ shape: FieldShape, to source: inout SwiftSource, present: String, required: String
    ) {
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
    }
}
