import Administration
import Client
import Configuration
import Core
import Mirroring
import Schemas
import Wire

/// Imports the source's schemas into our registry, with their ids: from the registry of Apus, or from the topic `_schemas`
/// if that has none. A cluster that has moved to Apus may still have the topic, with old contents.
struct SchemaCopy: Sendable {
    /// What was read of `_schemas`.
    private var read = (log: ForeignLog(), next: StartPosition.earliest)
    /// The topic that `read` comes from, and when it was last read from its start.
    private var origin: (id: TopicID, at: Instant)?
    /// A hash of the last registry that was imported.
    private var imported: Int?
    private var last: (at: Instant, omissions: [Omission])?

    /// The registry of Apus is read as a whole, so not in each round.
    private static let exportInterval = Interval.seconds(30)
    /// No new id shows that `_schemas` was emptied or truncated, or was replaced before Kafka 2.8.
    private static let rereadInterval = Interval.seconds(300)

    /// Returns what is not copied.
    mutating func copy(_ source: ClientMetadata, _ clients: LinkClients, kind: LinkRound.Kind) async -> [Omission] {
        let (now, hasTopic) = (clients.source.cluster.now, source.topics[ForeignLog.topic] != nil)
        if let last = self.last, now - last.at < Self.exportInterval { return last.omissions }
        var (omissions, usesTopic): ([Omission], Bool) = ([], false)
        var step = "the source has no topic \(ForeignLog.topic) for this user, and no registry of Apus that answers"
        do {
            // What is imported while the source is read must not count as removed there.
            let before = await clients.registry()
            var log = ForeignLog()
            if hasTopic { step = "the source's registry cannot be read" }
            do {
                log = try await RegistryCall(admin: clients.source).exported()
            } catch  where hasTopic && (error is CommandFailure || (error as? RegistryCall.Refusal)?.status == 404) {
                // It has none.
            }
            usesTopic = hasTopic && log.highestIDs.isEmpty
            if usesTopic {
                step = "the source's topic \(ForeignLog.topic) cannot be read"
                log = try await self.readTopic(clients.source, source)
            }
            step = "our registry does not take them"
            let ours = await clients.registry()
            var (placed, moves) = Self.place(log.history(where: { _ in true }), in: ours)
            let isNew = !Self.has(placed, ours)
            for (scope, config) in log.configs { placed.configure(scope, config.json) }
            // The next id of Apus leaps over imported ones, so two clusters that mirror each other would leap in turns forever.
            // Registering in both by turns still skips up to two million ids each time, and so passes the limit for
            // imported ids after about 500 turns.
            for (context, id) in log.highestIDs where isNew || usesTopic { placed.reserve(through: id, in: context) }
            var hasher = Hasher()
            for (key, value) in log.records { hasher.combine([key, value]) }
            let hash = hasher.finalize()
            if hash != self.imported || isNew {
                _ = try await RegistryCall(admin: clients.ours).take(
                    placed, isDryRun: kind == .dryRun, reuse: .unlessKnown)
            }
            self.imported = hash
            omissions = moves + log.omissions.map { Omission(.schema, "some", $0) }
            if kind != .dryRun {
                omissions += Omission.leftovers(
                    in: before, configs: Set(log.configs.keys), versions: Set(placed.versions.keys))
            }
        } catch {
            omissions = [Omission(.schema, "all", "\(step): \(error)", isFault: true)]
        }
        self.last = usesTopic ? nil : (now, omissions)
        return omissions
    }

    /// Imports one schema with all that it refers to. Returns false if the source has none of this name for the mirror's user.
    ///
    /// - Parameter subject: chooses the context of an id; empty for the default context.
    mutating func copy(
        _ name: SchemaFrame.Name, near subject: String, _ source: ClientMetadata, _ clients: LinkClients
    ) async throws -> Bool {
        var documents: [VersionDocument] = []
        var usesTopic = source.topics[ForeignLog.topic] != nil
        do {
            documents = try await RegistryCall(admin: clients.source).versions(for: name, near: subject).documents
        } catch let refusal as RegistryCall.Refusal where [403, 404].contains(refusal.status) {
            if refusal.status == 403, case .id(let id) = name {
                let ours = await clients.registry()
                guard ours[SchemaKey(id, in: Subject.defaultContext)] == nil else {
                    throw MirrorProblem(
                        "the source's user may not read it, and its id may mean another schema here; at the source, "
                            + "give that user an ACL with Describe on the topic of one of the schema's subjects")
                }
            }
            if usesTopic { usesTopic = try await Self.hasNoSchemas(clients.source) }
        } catch is CommandFailure {
            // The source is not Apus, or has no registry.
        }
        if let found = documents.last {
            // Readers without access to the other context take the id of the default context.
            if case .id = name, !subject.isEmpty, found.key.subject.context != Subject.defaultContext {
                _ = try await self.copy(name, near: "", source, clients)
            }
            documents = try await Self.addingEarlierVersions(to: documents, clients)
        } else if usesTopic {
            let log = try await self.readTopic(clients.source, source)
            documents = Self.history(of: name, near: Subject(subject), in: log)
        }
        guard !documents.isEmpty else { return false }
        let ours = await clients.registry()
        let placed = Self.place(documents, in: ours).log
        if !Self.has(placed, ours) {
            _ = try await RegistryCall(admin: clients.ours).take(placed, isDryRun: false, reuse: .unlessKnown)
        }
        return true
    }

    /// The versions that `Registry.key(ofID:near:preferring:)` needs to give an id the meaning that it has at the source.
    private static func history(of name: SchemaFrame.Name, near hint: Subject, in log: ForeignLog) -> [VersionDocument]
    {
        guard case .id(let id) = name else { return log.history { name == .guid($0.schema.guid) } }
        let topic = hint.topic
        let nearest = log.history { document in
            guard document.version.id == id else { return false }
            let owner = document.key.subject
            if owner.context == Subject.defaultContext || owner.name == hint.name { return true }
            return topic != nil && owner.recordTopic == topic
        }
        guard nearest.isEmpty, topic != nil else { return nearest }
        return log.history { document in
            let owner = document.key.subject
            return document.version.id == id && owner.topic == nil && owner.recordTopic == nil
        }
    }

    /// An earlier version that is imported later may find its number taken, and would become the latest. So the earlier ones
    /// come along, unless the subject is new here or has the same predecessor on both sides.
    private static func addingEarlierVersions(to documents: [VersionDocument], _ clients: LinkClients) async throws
        -> [VersionDocument]
    {
        let ours = await clients.registry()
        let source = RegistryCall(admin: clients.source)
        for document in documents where document.key.number > 1 {
            let subject = document.key.subject
            guard !ours.versions(of: subject).isEmpty, !ours.has(id: document.version.id, under: subject) else {
                continue
            }
            let id = try await source.id(ofVersion: document.key.number - 1, of: subject.description)
            guard id == nil || ours[VersionKey(subject, document.key.number - 1)]?.id != id else { continue }
            var log = try await source.exported()
            for wanted in documents { log.add(wanted) }
            let keys = Set(documents.map(\.key))
            return log.history { keys.contains($0.key) }
        }
        return documents
    }

    /// Whether the source's registry of Apus is off or empty.
    private static func hasNoSchemas(_ source: Admin) async throws -> Bool {
        do {
            return try await RegistryCall(admin: source).isEmpty()
        } catch let refusal as RegistryCall.Refusal where [403, 404].contains(refusal.status) {
            return refusal.status == 404
        }
    }

    /// Whether our registry has these versions with the same schemas.
    private static func has(_ log: ForeignLog, _ ours: Registry) -> Bool {
        log.versions.values.allSatisfy { theirs in
            let schema = ours[SchemaKey(theirs.version.id, in: theirs.key.subject.context)]
            return ours[theirs.key]?.id == theirs.version.id && schema?.text == theirs.schema.text
                && schema?.references == theirs.schema.references
        }
    }

    /// The versions with the numbers that they have here, and those whose numbers are not the source's.
    private static func place(_ documents: [VersionDocument], in ours: Registry) -> (log: ForeignLog, moves: [Omission])
    {
        var (numbers, log, moves) = (VersionNumbers(in: ours), ForeignLog(), [Omission]())
        for document in documents {
            var (version, schema) = (document.version, document.schema)
            version.number = numbers.place(document.key, id: version.id, schema: &schema)
            log.add(VersionDocument(document.key.subject, version, schema))
            guard version != document.version else { continue }
            let reason = "its version number \(document.key.number) is taken here, so it is version \(version.number)"
            moves.append(Omission(.schema, "id \(version.id)", reason))
        }
        return (log, moves)
    }

    private mutating func readTopic(_ source: Admin, _ metadata: ClientMetadata) async throws(ClientError) -> ForeignLog
    {
        let id: TopicID = metadata.topics[ForeignLog.topic]?.id ?? TopicID.zero
        let now: Instant = source.cluster.now
        if let origin = self.origin, now - origin.at >= Self.rereadInterval { self.origin = nil }
        if self.origin?.id != id {
            self.read = (ForeignLog(), .earliest)
            self.origin = (id, now)
        }
        // The next attempt begins anew, because the topic may be another one.
        let before = exchange(&self.read, with: (ForeignLog(), .earliest))
        self.read = try await source.cluster.fold(
            TopicPartition(topic: ForeignLog.topic, partition: 0), from: before.next, into: before,
            timeout: .seconds(20)
        ) { read, record in
            read.log.add(key: record.key?.array ?? [], value: record.value?.array, at: record.offset)
            read.next = .offset(record.offset + 1)
        }
        return self.read.log
    }
}
