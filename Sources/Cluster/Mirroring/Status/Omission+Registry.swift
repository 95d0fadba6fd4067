import Core
package import Schemas

extension Omission {
    /// Begins the name of an omission that is about one subject.
    private static let subjectPrefix = "of subject "
    /// They must leave room in a report for the other kinds.
    private static let leftoversMax = 100

    /// The topic whose ACLs apply to the subject that it names; nil if it names none.
    var subjectResource: String? {
        guard self.name.hasPrefix(Self.subjectPrefix) else { return nil }
        return Subject(String(self.name.dropFirst(Self.subjectPrefix.count))).resource
    }

    /// Names the configs and versions that our registry has and the source does not show.
    ///
    /// They are not removed, and are no faults: they may be ours, another mirror's, or hidden from the source's user.
    ///
    /// - Parameter configs: the subjects and contexts that have a config at the source.
    /// - Parameter versions: those of the source, with the numbers that they have here.
    package static func leftovers(in ours: Registry, configs: Set<Subject>, versions: Set<VersionKey>) -> [Omission] {
        var found: [Omission] = []
        for scope in ours.scopesWithSettings where !configs.contains(scope) {
            let settings = ours.ownSettings(of: scope)
            var values: [String] = []
            if let level = settings.level { values.append("compatibility \(level.rawValue)") }
            if let normalizes = settings.normalizes { values.append("normalize \(normalizes)") }
            guard !values.isEmpty else { continue }
            let isGlobal = scope.description.isEmpty
            let path = isGlobal ? "/config" : "/config/\(scope)"
            let reason =
                "it has \(values.joined(separator: " and ")) here, and the source shows no config; "
                + "unless you want that, send DELETE \(path) here"
            found.append(
                Omission(.schema, isGlobal ? "of all subjects" : Self.subjectPrefix + scope.description, reason))
        }
        for (subject, all) in ours.subjects(where: { _ in true }) {
            // The ids from the floor on were handed out here.
            let left = all.filter { $0.id < ours.floorID && !versions.contains(VersionKey(subject, $0.number)) }
            guard let last = left.last else { continue }
            let more = left.count > 1 ? " and \(left.count - 1) before it" : ""
            let reason =
                "the source does not show its version \(last.number)\(more); permanent deletions do not follow, "
                + "so delete here what no record needs"
            found.append(Omission(.schema, Self.subjectPrefix + subject.description, reason))
        }
        guard found.count > Self.leftoversMax else { return found }
        let rest = "\(found.count - Self.leftoversMax) more configs or subjects differ; compare the registries"
        return Array(found.prefix(Self.leftoversMax)) + [Omission(.schema, "some", rest)]
    }
}
