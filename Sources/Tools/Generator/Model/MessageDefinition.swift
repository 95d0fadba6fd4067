/// A message declared in a schema.
package struct MessageDefinition: Hashable, Sendable {
    /// The kind of a message. The raw value is the keyword in the schema.
    package enum Kind: String, Hashable, Sendable {
        case request
        case response
        case header
        /// A record of the metadata log.
        case metadata
        case coordinatorKey = "coordinator-key"
        case coordinatorValue = "coordinator-value"
        /// A record of the topic with the metadata of remote log segments.
        case remoteLog = "remote-log"
        case data
    }

    package var kind: Kind
    package var name: String
    /// The API key of a request, or the type of a record.
    package var key: Int16?
    package var versions: VersionRange
    /// The first version with compact lengths and tagged fields; nil if there is none.
    package var flexibleFrom: Int16?
    /// The latest version if it is unstable.
    package var unstableVersion: Int16?
    /// The listeners that serve a request: `broker`, `controller`.
    package var listeners: [String]
    /// Whether the generated type is `Equatable`.
    package var isEquatable: Bool
    package var fields: [FieldDefinition]
    /// Structures that several fields use.
    package var sharedStructures: [StructureDefinition]

    package init(
        kind: Kind, name: String, versions: VersionRange, key: Int16? = nil, flexibleFrom: Int16? = nil,
        unstableVersion: Int16? = nil, listeners: [String] = [], isEquatable: Bool = false,
        fields: [FieldDefinition] = [], sharedStructures: [StructureDefinition] = []
    ) {
        self.kind = kind
        self.name = name
        self.versions = versions
        self.key = key
        self.flexibleFrom = flexibleFrom
        self.unstableVersion = unstableVersion
        self.listeners = listeners
        self.isEquatable = isEquatable
        self.fields = fields
        self.sharedStructures = sharedStructures
    }

    /// Whether `version` has compact lengths and tagged fields.
    package func isFlexible(_ version: Int16) -> Bool {
        guard let first = self.flexibleFrom else { return false }
        return version >= first
    }
}

/// A named structure that several fields of a message use.
package struct StructureDefinition: Hashable, Sendable {
    package var name: String
    package var versions: VersionRange
    package var fields: [FieldDefinition]

    package init(name: String, versions: VersionRange, fields: [FieldDefinition]) {
        self.name = name
        self.versions = versions
        self.fields = fields
    }
}
