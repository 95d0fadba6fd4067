import ApusCore
import CommandLineArguments
import KafkaAdmin
import KafkaClient
import KafkaPrimitives
import KafkaRecords
import Mirroring
import RegistryClient
import SchemaCatalog

/// Imports the source's schemas into our registry, with their ids: from the registry of Apus, or from the topic `_schemas`
/// if that has none. A cluster that has moved to Apus may still have the topic, with old contents.
struct SchemaCopy: Sendable {
    /// What was read of `_schemas`.
    private var read = (log: ForeignLog(), next: StartPosition.earliest)
    /// A hash of the last registry that was imported.
    private var imported: Int?
    private var last: (at: Instant, omissions: [Omission])?

    /// The registry of Apus is read as a whole, so not in each round.
    private static let exportInterval = Interval.seconds(30)

    /// Returns what is not copied.
    mutating func copy(_ source: ClientMetadata, _ clients: LinkClients, kind: LinkRound.Kind) async -> [Omission] {
        let (now, hasTopic) = (clients.source.cluster.now, source.topics[ForeignLog.topic] != nil)
        if let last = self.last, now - last.at < Self.exportInterval { return last.omissions }
        var (omissions, usesTopic): ([Omission], Bool) = ([], false)
        var step = "the source has no topic \(ForeignLog.topic) for this user, and no registry of Apus that answers"
        do {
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
                log = try await self.readTopic(clients.source)
            }
            step = "our registry does not take them"
            var hasher = Hasher()
            for (key, value) in log.records { hasher.combine([key, value]) }
            let hash = hasher.finalize()
            if hash != self.imported {
                _ = try await RegistryCall(admin: clients.ours).take(log, isDryRun: kind == .dryRun)
            }
            self.imported = hash
            omissions = log.omissions.map { Omission(.schema, "some", $0) }
        } catch {
            omissions = [Omission(.schema, "all", "\(step): \(error)", isFault: true)]
        }
        self.last = usesTopic ? nil : (now, omissions)
        return omissions
    }

    private mutating func readTopic(_ source: Admin) async throws(ClientError) -> ForeignLog {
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
