/// A field of a structure in the generated code.
struct FieldShape {
    var field: FieldDefinition
    /// The name of the property after `self.`.
    var name: String
    var element: SwiftType
    /// The versions of the structure that have the field.
    var versions: VersionRange
    /// The versions in which the field may be null.
    var nullable: VersionRange?
    /// The versions that have the structure.
    var structureVersions: VersionRange

    /// Returns nil if no version of the structure has the field.
    init?(_ field: FieldDefinition, in structure: MessageLayout.Structure) {
        guard let versions = field.versions.intersection(structure.versions) else { return nil }
        self.field = field
        self.name = SwiftSource.lowered(field.name)
        self.element = SwiftTypeTable.type(of: field, in: structure.name)
        self.versions = versions
        self.nullable = field.nullable?.intersection(versions)
        self.structureVersions = structure.versions
    }

    /// Whether the property is an optional. Records have their own null value.
    var isOptional: Bool { self.nullable != nil && self.field.type != .records }

    var typeName: String {
        let name = self.field.type.isArray ? "[\(self.element.name)]" : self.element.name
        return self.isOptional ? "\(name)?" : name
    }

    /// The initial value of the property.
    var defaultValue: String {
        if self.field.defaultText == "null" { return self.field.type == .records ? ".null" : "nil" }
        if self.field.type.isArray { return "[]" }
        return self.field.defaultText ?? self.element.zero
    }

    /// The condition on `version` for versions that have the field; nil if all have it.
    var condition: String? { Self.condition(self.versions, within: self.structureVersions) }

    /// The condition on `version` for versions in which the field may be null.
    var nullability: Nullability {
        guard let nullable = self.nullable else { return .never }
        guard let condition = Self.condition(nullable, within: self.versions) else { return .always }
        return .when(condition)
    }

    enum Nullability: Equatable {
        case never
        case always
        case when(String)
    }

    static func condition(_ versions: VersionRange, within outer: VersionRange) -> String? {
        let bounded = (low: versions.lowest > outer.lowest, high: versions.highest < outer.highest)
        if versions.lowest == versions.highest, bounded.high { return "version == \(versions.lowest)" }
        return switch bounded {
        case (false, false): nil
        case (true, false): "version >= \(versions.lowest)"
        case (false, true): "version <= \(versions.highest)"
        case (true, true): "version >= \(versions.lowest) && version <= \(versions.highest)"
        }
    }

    /// Groups consecutive `shapes` with the same condition.
    static func grouped(_ shapes: [FieldShape]) -> [(condition: String?, shapes: [FieldShape])] {
        var groups: [(condition: String?, shapes: [FieldShape])] = []
        for shape in shapes {
            if let last = groups.last, last.condition == shape.condition {
                groups[groups.count - 1].shapes.append(shape)
            } else {
                groups.append((shape.condition, [shape]))
            }
        }
        return groups
    }

    /// What follows `read` or `write` in the call that decodes or encodes an array.
    func arrayCall(_ firstArgument: String, compact: String) -> String {
        let arguments = "\(firstArgument), version: version, flexible: \(compact)"
        return switch self.nullability {
        case .never: "Array(\(arguments))"
        case .always: "NullableArray(\(arguments))"
        case .when(let condition): "NullableArray(\(arguments), nullable: \(condition))"
        }
    }

    /// The condition for encoding a tagged field: it differs from its default.
    var differsFromDefault: String {
        let property = "self.\(self.name)"
        if self.defaultValue == "nil" { return "\(property) != nil" }
        if self.field.type.isArray {
            return self.isOptional ? "\(property)?.isEmpty != true" : "!\(property).isEmpty"
        }
        switch self.field.type {
        case .bool where !self.isOptional: return self.defaultValue == "true" ? "!\(property)" : property
        case .bytes where !self.isOptional: return "!\(property).isEmpty"
        default: return "\(property) != \(self.defaultValue)"
        }
    }
}
