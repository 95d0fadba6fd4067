import Coordination
import Core
import Messages
import Metadata
import Serving
import Synchronization
import System

/// Creates the internal topics of streams groups on behalf of their members, and remembers why that has failed.
/// Thread-safe.
final class StreamsTopicCreation: Sendable {
    private struct Failure {
        let reason: String
        let retryTime: Instant
    }

    private let services: CoordinatorServices
    private let creation: AutoTopicCreation
    private let failures = Mutex<[String: Failure]>([:])

    /// Every heartbeat of every member asks for the missing topics, which must not keep the controller busy.
    private static let retryInterval = Interval.seconds(10)
    /// Beyond this, all failures are forgotten.
    private static let failuresMax = 10_000
    private static let reasonBytesMax = 500
    /// The controller writes at most this many records for one request: one for each topic, partition and config.
    private static let recordsMax = 10_000

    init(_ services: CoordinatorServices, creation: AutoTopicCreation) {
        self.creation = creation
        self.services = services
    }

    /// Starts to create the topics, if the caller may create all of them.
    ///
    /// - Returns: why that is not possible or has failed before; nil if nothing is known against it.
    func create(_ topics: [StreamsInternalTopic], for request: Request) -> String? {
        let names = topics.map(\.name)
        if !request.allows(.create, on: .cluster, ResourceType.clusterName, audit: .probe) {
            let denied = names.filter { !request.allows(.create, on: .topic, $0) }
            guard denied.isEmpty else {
                return
                    "The client is not authorized to create \(denied.summary). Allow it CREATE, or create them yourself."
            }
        }
        let now = self.services.clock.monotonic
        let known = self.failures.withLock { failures in names.map { failures[$0] } }
        let due = zip(topics, known).filter { $0.1.map { $0.retryTime <= now } ?? true }.map(\.0)
        self.creation.create(Self.firstRequest(of: due), for: request.caller) { self.note($0) }
        let reasons = zip(names, known).compactMap { name, failure in failure.map { "\(name) (\($0.reason))" } }
        return reasons.isEmpty ? nil : "The controller has refused to create \(reasons.summary)."
    }

    private func note(_ results: [CreateTopicsResponse.CreatableTopicResult]) {
        let retryTime = self.services.clock.monotonic + Self.retryInterval
        self.failures.withLock { failures in
            if failures.count > Self.failuresMax { failures = [:] }
            for result in results {
                let exists = result.errorCode == .noError || result.errorCode == .topicAlreadyExists
                let text = (result.errorMessage ?? "\(result.errorCode)").utf8.prefix(Self.reasonBytesMax)
                let failure = Failure(reason: String(decoding: text, as: UTF8.self), retryTime: retryTime)
                failures[result.name] = exists ? nil : failure
            }
        }
    }

    /// As many topics as one request can create. Later heartbeats ask for the others.
    private static func firstRequest(of topics: [StreamsInternalTopic]) -> [CreateTopicsRequest.CreatableTopic] {
        var creatable: [CreateTopicsRequest.CreatableTopic] = []
        var recordCount = 0
        for wanted in topics {
            recordCount += 1 + Int(wanted.partitionCount) + wanted.configs.count
            guard creatable.isEmpty || recordCount <= Self.recordsMax else { break }
            var topic = CreateTopicsRequest.CreatableTopic()
            topic.name = wanted.name
            topic.numPartitions = wanted.partitionCount
            topic.replicationFactor = wanted.replicationFactor == 0 ? -1 : wanted.replicationFactor
            topic.configs = wanted.configs.sorted { $0.key < $1.key }.map { .init($0.key, $0.value) }
            creatable.append(topic)
        }
        return creatable
    }
}
