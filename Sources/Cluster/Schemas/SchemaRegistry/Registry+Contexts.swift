import Core

// Imported ids can repeat in several contexts, and a record names no context. So the subjects with an id decide what the id means.

extension Registry {
    /// The schema that an id means to the readers of a subject. The first of these that has the id wins:
    ///
    /// 1. `hint`, and then its name in another context
    /// 2. a subject of TopicRecordNameStrategy for the topic of `hint`
    /// 3. the context of `hint`
    /// 4. a subject of RecordNameStrategy in another context
    ///
    /// - Parameter isUsable: limits the search of other contexts, so that a context cannot disturb readers who have no access.
    package func key(ofID id: Int32, near hint: Subject, preferring isUsable: (Subject) -> Bool = { _ in true })
        -> SchemaKey?
    {
        var candidates = self.has(id: id, under: hint) ? [hint] : self.topicSubjects(with: id, near: hint)
        if self[SchemaKey(id, in: hint.context)] == nil { candidates += self.recordNameSubjects(with: id, near: hint) }
        let owner = candidates.first { $0.context == hint.context || isUsable($0) }
        let key = SchemaKey(id, in: (owner ?? hint).context)
        return self[key] == nil ? nil : key
    }

    /// A different schema that the id may mean just as well as `key`, which is the result of `key(ofID:near:preferring:)`.
    ///
    /// - Parameter mixesStrategies: whether a subject of RecordNameStrategy also counts against a subject of the topic.
    ///   An operator's does not, because operators may write all topics.
    package func alternative(
        to key: SchemaKey, near hint: Subject, mixesStrategies: Bool = false, among isUsable: (Subject) -> Bool
    ) -> SchemaKey? {
        let fingerprint = self[key]?.fingerprint
        var others = self.topicSubjects(with: key.id, near: hint)
        if !self.isOfTopic(key, near: hint) {
            others += self.recordNameSubjects(with: key.id, near: hint)
        } else if mixesStrategies {
            others += self.recordNameSubjects(with: key.id, near: hint).filter { self.creator(of: $0) != nil }
        }
        let other = others.first { self[SchemaKey(key.id, in: $0.context)]?.fingerprint != fingerprint && isUsable($0) }
        return other.map { SchemaKey(key.id, in: $0.context) }
    }

    /// The version that leads the readers of `hint` to the context of `key`, if a version does.
    package func decidingVersion(of key: SchemaKey, near hint: Subject, among isUsable: (Subject) -> Bool)
        -> VersionKey?
    {
        var subjects = [hint] + self.topicSubjects(with: key.id, near: hint)
        subjects += self.recordNameSubjects(with: key.id, near: hint)
        for subject in subjects where subject.context == key.context {
            guard let version = self.versions(of: subject).last(where: { $0.id == key.id }), isUsable(subject) else {
                continue
            }
            return VersionKey(subject, version.number)
        }
        return nil
    }

    /// Whether the schema is registered under the name of `hint`, or under its topic and the name of a record.
    package func isOfTopic(_ key: SchemaKey, near hint: Subject) -> Bool {
        if self.has(id: key.id, under: hint.in(key.context)) { return true }
        return hint.topic.map { self.recordSubjects.has(key, topic: $0) } ?? false
    }

    /// The subjects other than `hint` that have the id and are named after its topic.
    package func topicSubjects(with id: Int32, near hint: Subject) -> [Subject] {
        let namesakes = self.namesakes(of: hint).filter { self.has(id: id, under: $0) }
        guard hint.context == Subject.defaultContext, let topic = hint.topic else { return namesakes }
        return namesakes + self.recordSubjects.subjects(with: id, topic: topic)
    }

    private func recordNameSubjects(with id: Int32, near hint: Subject) -> [Subject] {
        guard hint.context == Subject.defaultContext, hint.topic != nil else { return [] }
        return self.recordSubjects.subjects(with: id, topic: nil)
    }
}

/// Finds the subjects of the forms `record.Name` and `TOPIC-record.Name` by their ids.
struct RecordSubjects: Sendable {
    private struct Use: Hashable, Sendable {
        /// Nil for RecordNameStrategy.
        let topic: ExactText?
        let id: Int32
    }

    private struct Place: Hashable, Sendable {
        let use: Use
        let context: ExactText
    }

    private var contexts = Index<Use, ExactText>()
    private var members = Index<Place, Subject>()

    /// A tenant can register one schema under thousands of names, and each name costs a reader a search of the ACLs.
    private static let subjectsPerContextMax = 4

    init() {}

    /// Some subjects of each context, with the contexts in ascending order.
    func subjects(with id: Int32, topic: ExactText?) -> [Subject] {
        let use = Use(topic: topic, id: id)
        var subjects: [Subject] = []
        for context in self.contexts[use].sorted() {
            subjects += self.members[Place(use: use, context: context)].prefix(Self.subjectsPerContextMax)
        }
        return subjects
    }

    func has(_ key: SchemaKey, topic: ExactText?) -> Bool {
        self.members[Place(use: Use(topic: topic, id: key.id), context: key.context)].contains { _ in true }
    }

    mutating func set(_ subject: Subject, id: Int32, _ isPresent: Bool) {
        guard subject.topic == nil else { return }
        let topic = subject.recordTopic
        // An id of the default context counts without any subject.
        guard topic != nil || subject.context != Subject.defaultContext else { return }
        let use = Use(topic: topic, id: id)
        self.members.set(subject, for: Place(use: use, context: subject.context), isPresent)
        let isUsed = self.has(SchemaKey(id, in: subject.context), topic: topic)
        self.contexts.set(subject.context, for: use, isUsed)
    }
}
