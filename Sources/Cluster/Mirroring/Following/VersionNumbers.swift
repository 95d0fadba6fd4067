import Core
package import Schemas

/// Decides which numbers the source's versions have here.
///
/// A number can be taken by a schema that was registered here, or by one that the source has deleted or lost since. Records need
/// only the id, so such a version gets the next number of its subject, and references to it follow. Later versions stay above it.
package struct VersionNumbers: Sendable {
    private var draft: Registry
    private var moved: [VersionKey: Int32] = [:]
    /// The highest number to which a version of each subject has moved.
    private var highest: [Subject: Int32] = [:]

    package init(in registry: Registry) { self.draft = registry }

    /// Returns the number of a version, and corrects the references of its schema. Their targets and the earlier versions of
    /// its subject must have been placed before.
    package mutating func place(_ key: VersionKey, id: Int32, schema: inout StoredSchema) -> Int32 {
        for (index, reference) in schema.references.enumerated() {
            schema.references[index].version =
                self.moved[reference.target(in: key.subject.context)] ?? reference.version
        }
        let highest = self.highest[key.subject] ?? 0
        let fits = self.draft[key].map { $0.id == id } ?? (key.number > highest)
        if !fits {
            let versions = self.draft.versions(of: key.subject)
            self.moved[key] = versions.last { $0.id == id }?.number ?? versions.last?.number.addingClamped(1)
        }
        let place = VersionKey(key.subject, self.moved[key] ?? key.number)
        if self.draft[place] == nil { self.draft.apply(.version(place, (id, false)), at: self.draft.endOffset) }
        if !fits { self.highest[key.subject] = max(highest, place.number) }
        return place.number
    }
}
