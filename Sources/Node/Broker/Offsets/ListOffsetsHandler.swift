import ApusCore
import Authorization
import ClusterMetadata
import ColdReads
import Configuration
import EventLoop
import KafkaProtocol
import KafkaRecords
import LogStorage
import Networking
import Replicas
import Replication
import Serving
import Synchronization

/// ListOffsets, key 2, versions 0-11: offsets by timestamp.
///
/// Version 0: segment offsets, for clients before 0.10.1. 1: one offset per partition. 2: isolation level, throttle
/// time. 4: leader epochs. 7: maximum timestamp. 8, 9, 11: offsets of tiered storage. 10: a timeout for searches in the
/// object store.
struct ListOffsetsHandler: Sendable {
    let replication: ReplicaServices
    let replicas: LocalReplicas
    let metadata: PublishedMetadata
    let coldReads: ColdReads?
    let disks: DiskReaders

    static let versions: ClosedRange<Int16> = 0...11

    /// A query whose result may be in the object store.
    private struct RemoteSearch: Sendable {
        let name: TopicPartition
        let partition: Partition
        let query: OffsetQuery
        let local: Result<TimestampedOffset, OffsetQueryError>
    }

    func handle(_ request: Request) throws {
        let message = try request.decode(ListOffsetsRequest.self)
        // A lookup by timestamp may block on the disk.
        let mustWait = message.topics.contains {
            $0.partitions.contains { $0.timestamp >= 0 || $0.timestamp == ListOffsetsTimestamp.maxTimestamp }
        }
        guard mustWait, !request.mayWait else {
            self.answer(request, message)
            return
        }
        let work: @Sendable () -> Void = { self.answer(request, message) }
        if self.onlyDisk(of: message)?.submit(work) != true { self.replication.storageWork.perform(work) }
    }

    /// Nil unless the partitions are all on one disk. One thread does all searches, and the thread of a disk must not wait for
    /// another disk.
    private func onlyDisk(of message: ListOffsetsRequest) -> ReadQueue? {
        var found: ReadQueue?
        for topic in message.topics {
            for wanted in topic.partitions {
                let name = TopicPartition(topic: topic.name, partition: wanted.partitionIndex)
                guard case .here(let replica) = self.replicas.replica(name) else { continue }
                let queue = self.disks.queue(of: replica)
                if let found, found !== queue { return nil }
                found = queue
            }
        }
        return found
    }

    private func answer(_ request: Request, _ message: ListOffsetsRequest) {
        var seen: Set<TopicPartition> = []
        var duplicates: Set<TopicPartition> = []
        for topic in message.topics {
            for partition in topic.partitions {
                let name = TopicPartition(topic: topic.name, partition: partition.partitionIndex)
                if !seen.insert(name).inserted { duplicates.insert(name) }
            }
        }
        var response = ListOffsetsResponse()
        var searches: [RemoteSearch] = []
        response.topics = message.topics.map { topic in
            var answer = ListOffsetsResponse.ListOffsetsTopicResponse()
            answer.name = topic.name
            if let denial = request.denial(.topic, topic.name) {
                answer.partitions = topic.partitions.map { Self.refusal(denial, $0) }
                return answer
            }
            answer.partitions = topic.partitions.map { wanted in
                let name = TopicPartition(topic: topic.name, partition: wanted.partitionIndex)
                guard !duplicates.contains(name), (0...1).contains(message.isolationLevel) else {
                    return Self.refusal(.invalidRequest, wanted)
                }
                guard wanted.timestamp.rawValue >= Self.timestampMin(version: request.apiVersion) else {
                    return Self.refusal(.unsupportedVersion, wanted)
                }
                return self.answer(wanted, name, message, version: request.apiVersion, searches: &searches)
            }
            return answer
        }
        guard !searches.isEmpty, let coldReads = self.coldReads else {
            return request.respond(response)
        }
        self.complete(response, to: request, message, by: searches, in: coldReads)
    }

    /// Responds when all searches have ended. No thread waits for them.
    private func complete(
        _ local: ListOffsetsResponse, to request: Request, _ message: ListOffsetsRequest, by searches: [RemoteSearch],
        in coldReads: ColdReads
    ) {
        var layers = self.replication.configuration.layers
        let image = self.metadata.current.image
        layers.dynamicDefault = image.configuration(of: .defaultBroker)
        layers.dynamicBroker = image.configuration(of: .broker(self.replication.configuration.nodeID))
        let timeout =
            message.timeoutMs > 0
            ? .milliseconds(Int64(message.timeoutMs)) : TieringConfiguration(layers).listOffsetsTimeout
        let results = Mutex<[TopicPartition: Result<TimestampedOffset, OffsetQueryError>]>([:])
        let count = searches.count
        for search in searches {
            let target: ColdReads.SearchTarget =
                search.query.timestamp >= 0 ? .notOlderThan(search.query.timestamp) : .newest
            coldReads.search(target, in: search.partition, for: request.caller.account, timeout: timeout) { outcome in
                let result = outcome.flatMap {
                    search.partition.offset(for: search.query, local: search.local, remote: $0)
                }
                let all = results.withLock { results in
                    results[search.name] = result
                    return results.count == count ? results : nil
                }
                guard let all else { return }
                var response = local
                for (index, topic) in message.topics.enumerated() {
                    for (place, wanted) in topic.partitions.enumerated() {
                        guard let result = all[TopicPartition(topic: topic.name, partition: wanted.partitionIndex)]
                        else { continue }
                        response.topics[index].partitions[place] = Self.answer(
                            result, wanted, version: request.apiVersion)
                    }
                }
                request.respond(response)
            }
        }
    }

    /// Negative timestamps stand for special offsets, and newer versions know more of them.
    private static func timestampMin(version: Int16) -> Int64 {
        switch version {
        case ...6: -2
        case 7: -3
        case 8: -4
        case 9, 10: -5
        default: -6
        }
    }

    private static func refusal(
        _ error: ErrorCode, _ wanted: ListOffsetsRequest.ListOffsetsPartition
    ) -> ListOffsetsResponse.ListOffsetsPartitionResponse {
        var answer = ListOffsetsResponse.ListOffsetsPartitionResponse()
        answer.partitionIndex = wanted.partitionIndex
        answer.errorCode = error
        answer.offset = .unknown
        answer.timestamp = .none
        return answer
    }

    private func segmentOffsets(
        _ partition: Partition, _ wanted: ListOffsetsRequest.ListOffsetsPartition, _ query: OffsetQuery
    ) -> ListOffsetsResponse.ListOffsetsPartitionResponse {
        switch partition.segmentOffsets(
            for: query, now: self.replication.clock.wall, countMax: Int(wanted.maxNumOffsets))
        {
        case .failure(let error):
            return Self.refusal(error.code, wanted)
        case .success(let offsets):
            var answer = Self.refusal(.noError, wanted)
            answer.oldStyleOffsets = offsets
            return answer
        }
    }

    private func answer(
        _ wanted: ListOffsetsRequest.ListOffsetsPartition, _ name: TopicPartition, _ message: ListOffsetsRequest,
        version: Int16, searches: inout [RemoteSearch]
    ) -> ListOffsetsResponse.ListOffsetsPartitionResponse {
        switch self.replicas.replica(name) {
        case .missing(let error):
            return Self.refusal(error, wanted)
        case .here(let partition):
            let isDebug = message.replicaId == -2
            let query = OffsetQuery(
                timestamp: wanted.timestamp,
                currentLeaderEpoch: wanted.currentLeaderEpoch == -1 ? nil : wanted.currentLeaderEpoch,
                isolation: message.replicaId >= 0 || isDebug
                    ? .logEnd : message.isolationLevel == 1 ? .lastStable : .highWatermark,
                leaderOnly: !isDebug)
            if version == 0 { return self.segmentOffsets(partition, wanted, query) }
            let local = partition.offset(for: query)
            if case .success(let found) = local, found.timestamp >= 0 {
                self.replication.storageWork.pageCache.searched(partition, inSegmentWith: found.offset)
            }
            if partition.needsRemoteSearch(for: query, local: local) {
                searches.append(RemoteSearch(name: name, partition: partition, query: query, local: local))
                // A broker without a store cannot search.
                return Self.refusal(.offsetMovedToTieredStorage, wanted)
            }
            return Self.answer(local, wanted, version: version)
        }
    }

    private static func answer(
        _ result: Result<TimestampedOffset, OffsetQueryError>, _ wanted: ListOffsetsRequest.ListOffsetsPartition,
        version: Int16
    ) -> ListOffsetsResponse.ListOffsetsPartitionResponse {
        switch result {
        case .failure(let error):
            let isOld = version < 5 && error.code == ErrorCode.offsetNotAvailable
            return Self.refusal(isOld ? .leaderNotAvailable : error.code, wanted)
        case .success(let found):
            var answer = Self.refusal(.noError, wanted)
            answer.offset = found.offset
            answer.timestamp = found.timestamp
            answer.leaderEpoch = found.leaderEpoch
            return answer
        }
    }
}
