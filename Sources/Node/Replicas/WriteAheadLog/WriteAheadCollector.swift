import Core
import Metadata
import Replication
import System
import Wire

/// One pass over the write-ahead logs of processes that are gone. It deletes the objects whose chunks are all garbage.
///
/// Its rules also hold for a process that is only paused. It skips the write-ahead logs of unfenced brokers to save
/// requests.
final class WriteAheadCollector: @unchecked Sendable {
    // Unchecked: only the loop of the tier accesses the variables.

    private let reader: WriteAheadReader
    private let log: Logger
    private let completion: @Sendable () -> Void
    /// The write-ahead logs that remain, and the objects of the current one, each with the next one last.
    private var writeAheadLogs: [String] = []
    private var objects: [ObjectEntry] = []
    private var garbage: [String] = []
    /// The folders of topics in the store. `TopicCollector` decides when a topic that the metadata lacks is garbage.
    private var topics: Set<String> = []
    /// The trusted manifests that were read in this pass; nil for a partition without one.
    private var manifests: [TopicIDPartition: (epoch: LeaderEpoch, endOffset: Offset)?] = [:]

    private var tier: RemoteTier { self.reader.tier }

    init(tier: RemoteTier, log: Logger, completion: @escaping @Sendable () -> Void) {
        self.reader = WriteAheadReader(tier: tier, lane: .bulk, scope: CancellationScope())
        self.log = log
        self.completion = completion
    }

    func start() {
        self.tier.objects.folders(prefix: ObjectKeys.writeAheadLogs, for: self.reader.scope) { writeAheadLogs in
            let living = self.tier.image.brokers.values.filter { !$0.isFenced }.map {
                ObjectKeys.writeAheadLog($0.incarnationID)
            }
            self.writeAheadLogs = Set(writeAheadLogs).subtracting(living).sorted(by: >)
            guard !self.writeAheadLogs.isEmpty else { return self.completion() }
            self.tier.objects.folders(prefix: ObjectKeys.topics, for: self.reader.scope) { topics in
                self.topics = Set(topics)
                self.next()
            }
        }
    }

    private func listNextLog() {
        guard let writeAheadLog = self.writeAheadLogs.popLast() else { return self.deleteGarbage() }
        self.tier.objects.list(prefix: writeAheadLog, for: self.reader.scope) { entries in
            self.objects = entries.reversed().filter(\.isWriteAhead)
            self.next()
        }
    }

    private func next() {
        guard let object = self.objects.popLast() else { return self.listNextLog() }
        self.reader.table(of: object) { result in
            switch result {
            case .success(let read?): self.evaluate(read.table, from: 0, key: object.key)
            case .success(nil): self.next()
            case .failure(let damage):
                self.log.warn("keeping a write-ahead object that cannot be read", ["error": LogValue("\(damage)")])
                self.next()
            }
        }
    }

    private func evaluate(_ table: WriteAheadTable, from start: Int, key: String) {
        let image = self.tier.image
        for (index, entry) in table.entries.enumerated().dropFirst(start) {
            guard image.topic(id: entry.partition.topicID) != nil else {
                if self.topics.contains(ObjectKeys.topic(entry.partition.topicID)) { return self.next() }
                if WriteAheadGarbage.isDeleted(missingAt: image.lastOffset, writtenAt: table.metadataOffset) {
                    continue
                }
                return self.next()
            }
            guard let known = self.manifests[entry.partition] else {
                return self.tier.readTrustedManifest(of: entry.partition, for: self.reader.scope) { manifest in
                    self.manifests[entry.partition] = .some(manifest.map { ($0.id.epoch, $0.endOffset) })
                    self.evaluate(table, from: index, key: key)
                }
            }
            let term = LeaderTerm(entry.partition, epoch: entry.leaderEpoch)
            guard let known, WriteAheadGarbage.isGarbage(term, endOffset: entry.offsets.upperBound, after: known) else {
                return self.next()
            }
        }
        self.garbage.append(key)
        self.next()
    }

    private func deleteGarbage() {
        guard let first = self.garbage.first else { return self.completion() }
        // A look ends only if the store is this cluster's, and no restored cluster has taken it.
        self.tier.look(for: self.reader.scope) { _ in
            self.log.info(
                "deleting write-ahead objects of earlier leaders",
                ["first": LogValue(first), "count": LogValue(self.garbage.count)])
            self.tier.objects.delete(self.garbage, for: self.reader.scope) { self.completion() }
        }
    }
}
