/// A field of a message or structure in all versions.
package struct FieldDefinition: Hashable, Sendable {
    /// Kafka's name.
    package var name: String
    package var type: FieldType
    /// The versions that have the field. If it has a tag, it is a tagged field in all of them.
    package var versions: VersionRange
    /// The versions in which the field may be null.
    package var nullable: VersionRange?
    /// The default as text; nil if it is zero, empty or false.
    package var defaultText: String?
    package var tag: UInt32?
    /// What the value identifies, with Kafka's names: `brokerId`, `producerId`, `topicName` and so on.
    package var entityType: String?
    /// Whether an encoder may drop a value if the version does not have the field.
    package var isIgnorable: Bool
    /// Whether the field is (part of) the key of the array that contains its structure.
    package var isMapKey: Bool
    /// Whether the field has a non-compact length also in flexible versions.
    package var isInflexible: Bool
    /// The fields of a structure that is declared here; empty if it is declared elsewhere.
    package var fields: [FieldDefinition]

    package init(
        name: String, type: FieldType, versions: VersionRange, nullable: VersionRange? = nil,
        defaultText: String? = nil, tag: UInt32? = nil, entityType: String? = nil, isIgnorable: Bool = false,
        isMapKey: Bool = false, isInflexible: Bool = false, fields: [FieldDefinition] = []
    ) {
        self.name = name
        self.type = type
        self.versions = versions
        self.nullable = nullable
        self.defaultText = defaultText
        self.tag = tag
        self.entityType = entityType
        self.isIgnorable = isIgnorable
        self.isMapKey = isMapKey
        self.isInflexible = isInflexible
        self.fields = fields
    }
}
