import Core
import Schemas
import Tables

/// Finds the schemas of a topic's keys and values for one round.
///
/// A row cannot be decoded again. So a schema counts as missing only in a registry that is newer than the record.
final class TopicSchemas {
    var registry: Registry
    /// Whether `registry` has all changes that were answered before the round fixed its end offsets.
    var isCurrent = false
    /// Whether a mirror may still copy a schema that is missing.
    var awaitsCopies = false
    /// Whether all writers of the topic may read the subjects with this `resource`.
    var isOpenToWriters: (String) -> Bool = { _ in false }
    /// Whether the last lookup is pending until the subject has a schema.
    private(set) var awaitsLatest = false
    /// Whether a group writes both the topic and the subjects with this `resource`. `isWriter` misses its members.
    var hasGroupWriter: (String) -> Bool = { _ in false }
    /// Whether an account may describe the topic.
    var seesTopic: (Account) -> Bool = { _ in false }
    private let subject: Subject
    private let keySubject: Subject
    private let usesLatest: Bool
    private let catalog: SchemaCatalog
    private let isWriter: (Account) -> Bool

    /// - Parameter isWriter: whether an account may write to the topic.
    init(
        topic: String, usesLatest: Bool, registry: Registry, catalog: SchemaCatalog,
        isWriter: @escaping (Account) -> Bool
    ) {
        self.subject = Subject(topic: topic, isKey: false)
        self.keySubject = Subject(topic: topic, isKey: true)
        self.usesLatest = usesLatest
        self.registry = registry
        self.catalog = catalog
        self.isWriter = isWriter
    }

    /// The versions of the keys' subject.
    var keyIDs: [Int32] {
        self.registry.versions(of: self.registry.resolve(self.keySubject, isReadable: self.isTrusted)).map(\.id)
    }

    /// Many keys begin like an id by chance, such as small longs. So only the subject of the keys counts, and no key waits
    /// for a mirror.
    func findKey(_ name: SchemaFrame.Name) -> SchemaLookup {
        guard let key = self.key(of: name, near: self.keySubject),
            self.registry.has(id: key.id, under: self.keySubject.in(key.context))
        else { return self.isCurrent ? .bytes : .pending }
        return self.parse(key)
    }

    /// - Parameter name: nil for a value that names no schema.
    func find(_ name: SchemaFrame.Name?) -> SchemaLookup {
        self.awaitsLatest = false
        if case .id(let id)? = name, self.registry.has(id: id, under: self.subject) {
            return self.accept(SchemaKey(id), for: .id(id), rivals: self.mayContradictOwnSubject)
        }
        guard self.isCurrent else { return .pending }
        let subject = self.registry.resolve(self.subject, isReadable: self.isTrusted)
        let latest = self.registry.versions(of: subject).last { !$0.isDeleted }
        guard let name else {
            guard self.usesLatest else { return latest == nil ? .bytes : .refused("the value names no schema") }
            if let latest { return self.parse(SchemaKey(latest.id, in: subject.context)) }
            self.awaitsLatest = true
            return .pending
        }
        if let key = self.key(of: name, near: self.subject) {
            return self.accept(key, for: name, rivals: self.mayBeOfProducer)
        }
        guard !self.awaitsCopies else { return .pending }
        if case .id(let id) = name,
            self.registry.topicSubjects(with: id, near: self.subject).contains(where: {
                self.hasGroupWriter($0.resource)
            })
        {
            return .refused(
                "the creator of the topic's subject with \(name) is not a known writer; grant Write to that user, or delete the subject permanently"
            )
        }
        guard latest != nil else { return self.findUnderRecordName(name) }
        return .refused("the schema with \(name) is not registered under the subject \(self.subject)")
    }

    /// A subject of RecordNameStrategy belongs to no topic, and a writer can send any id. The columns show the schema,
    /// so every writer must be allowed to read it.
    private func findUnderRecordName(_ name: SchemaFrame.Name) -> SchemaLookup {
        func isOpen(_ subject: Subject) -> Bool { self.isOpenToWriters(subject.resource) }
        // One writer is enough to give an id another meaning.
        func mayBeMeant(_ subject: Subject) -> Bool { self.isTrusted(subject) || isOpen(subject) }
        var result = SchemaLookup.bytes
        for key in self.candidates(for: name, near: self.subject) {
            if case .id = name, self.registry.alternative(to: key, near: self.subject, among: mayBeMeant) != nil {
                return .refused("several contexts have a schema with \(name); send GUIDs, or use TopicNameStrategy")
            }
            for use in self.registry.uses(of: key) where !use.subject.namesTopic {
                if isOpen(use.subject) { return self.accept(key, for: name, rivals: self.mayBeOfProducer) }
                result = .refused(
                    "not all writers of the topic may read the schema with \(name); allow them Describe on its subject")
            }
        }
        return result
    }

    private func candidates(for name: SchemaFrame.Name, near subject: Subject) -> [SchemaKey] {
        switch name {
        case .id(let id):
            self.registry.key(ofID: id, near: subject, preferring: self.isTrusted).map { [$0] } ?? []
        case .guid(let guid): self.registry.keys(withGUID: guid)
        }
    }

    private func key(of name: SchemaFrame.Name, near subject: Subject) -> SchemaKey? {
        self.candidates(for: name, near: subject).first { key in
            self.registry.isOfTopic(key, near: subject)
                && self.registry.decidingVersion(of: key, near: subject, among: self.isTrusted) != nil
        }
    }

    /// Otherwise a tenant could give columns to the table of another tenant, or learn that tenant's schemas from its own.
    private func isTrusted(_ subject: Subject) -> Bool {
        if subject == self.subject || subject == self.keySubject { return true }
        guard let creator = self.registry.creator(of: subject) else { return true }
        return self.isWriter(creator)
    }

    /// A former writer's subject counts only if both its name and its creator tie it to the topic.
    private func mayContradictOwnSubject(_ subject: Subject) -> Bool {
        if self.isTrusted(subject) { return true }
        guard subject.namesTopic, let creator = self.registry.creator(of: subject) else { return false }
        return self.seesTopic(creator)
    }

    /// Records outlast the Write of their producer. So a subject counts if its name or its creator ties it to the topic.
    private func mayBeOfProducer(_ subject: Subject) -> Bool {
        guard !subject.namesTopic, let creator = self.registry.creator(of: subject) else { return true }
        return self.isWriter(creator) || self.seesTopic(creator) || self.hasGroupWriter(subject.resource)
    }

    /// Refuses an id that one of the rivals has for another schema.
    private func accept(_ key: SchemaKey, for name: SchemaFrame.Name, rivals: (Subject) -> Bool) -> SchemaLookup {
        if case .id = name,
            let other = self.registry.alternative(to: key, near: self.subject, mixesStrategies: true, among: rivals)
        {
            return .refused(
                "\(name) may mean another schema of the context '\(other.context.text.excerpt)'; send GUIDs, or use one context"
            )
        }
        return self.parse(key)
    }

    private func parse(_ key: SchemaKey) -> SchemaLookup {
        do throws(SchemaError) {
            return .schema(try self.catalog.schema(key, in: self.registry))
        } catch {
            return .refused("the schema with id \(key.id) cannot be used: \(error)")
        }
    }
}
