import Core
import Wire

/// What the options of a field say about its values. `LinkedField` cannot hold it, because options are linked after types.
struct FieldAnnotations: Sendable {
    /// The default that a field of proto2 declares.
    let defaultValue: ProtobufField.Value?
    /// From `confluent.field_meta`. The registry does not store comments.
    let doc: String?
    /// The scale of a decimal, which Kafka Connect declares in `confluent.field_meta`.
    let scale: Int32?

    /// Nil if the field has no annotation.
    init?(_ field: Field, pool: TypePool) {
        guard field.canonicalDefault != nil || !field.options.canonical.isEmpty else { return nil }
        let options = OptionValue.aggregate(field.options.canonical)
        let meta = ["confluent.field_meta", ".confluent.field_meta"].flatMap { options.values(of: .extension($0)) }
        let parameters = meta.flatMap { $0.values(of: .field("params")) }
        let scale = parameters.last { $0.values(of: .field("key")) == [.string(Array("scale".utf8))] }
        self.defaultValue = Self.declaredDefault(of: field, pool: pool)
        self.doc = meta.compactMap { $0.content(of: "doc") }.last
        self.scale = scale?.content(of: "value").flatMap { Int32($0) }
        if self.defaultValue == nil, self.doc == nil, self.scale == nil { return nil }
    }

    private static func declaredDefault(of field: Field, pool: TypePool) -> ProtobufField.Value? {
        guard let value = field.canonicalDefault else { return nil }
        if case .scalar(let scalar) = field.kind { return OptionLinker.encode(value, as: scalar) }
        let number = pool.enumeration(named: field.type.full)?.numbers[ExactText(value.text)]
        return number.flatMap { ScalarType.int32.value(of: Int128($0)) }
    }
}

extension OptionValue {
    /// The values of one member of an aggregate. An option whose declaration is not imported keeps the spelling of the
    /// text, with dotted names and lists.
    fileprivate func values(of name: Option.NamePart) -> [OptionValue] {
        guard case .aggregate(let members) = self else { return [] }
        return members.filter { $0.name.first == name }.flatMap { member -> [OptionValue] in
            if member.name.count > 1 {
                return [.aggregate([Option(name: Array(member.name.dropFirst()), value: member.value)])]
            }
            guard case .list(let elements) = member.value else { return [member.value] }
            return elements
        }
    }

    /// The text of a member that is a string.
    fileprivate func content(of name: String) -> String? {
        guard case .string(let bytes)? = self.values(of: .field(name)).last else { return nil }
        return String(decoding: bytes, as: UTF8.self)
    }
}
