import ApusCore
import Authorization
import EventLoop
import KafkaProtocol
import KafkaRecords
import LogStorage
import Networking
import Replicas
import Replication
import Serving

/// ListOffsets, key 2, versions 0-11: offsets by timestamp.
///
/// Version 0: segment offsets, for clients before 0.10.1. 1: one offset per partition. 2: isolation level, throttle
/// time. 4: leader epochs. 7: maximum timestamp. 8, 9, 11: offsets of tiered storage, which is not supported. 10:
/// timeout, which is not needed.
struct ListOffsetsHandler: Sendable {
    let services: BrokerServices

    static let versions: ClosedRange<Int16> = 0...11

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
        self.services.storageWork.perform {
            self.answer(request, message)
        }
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
                return self.answer(wanted, name, message, version: request.apiVersion)
            }
            return answer
        }
        request.respond(response)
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
        switch partition.segmentOffsets(for: query, now: self.services.clock.wall, countMax: Int(wanted.maxNumOffsets))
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
        version: Int16
    ) -> ListOffsetsResponse.ListOffsetsPartitionResponse {
        switch self.services.replica(name) {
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
            switch partition.offset(for: query) {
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
}
