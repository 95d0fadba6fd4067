import Coordination
import Core
import Messages
import Metadata
import Testing
import Wire

/// A coordinator with a log in memory that commits immediately. It checks that every request is answered once.
final class GroupHarness {
    private(set) var coordinator: GroupCoordinator
    /// All records in Kafka's encoding.
    private(set) var log: [(record: EncodedRecord, producer: TransactionalProducer?, marker: GroupRecord?)] = []
    private(set) var now = Instant(nanoseconds: 0)
    private(set) var events: [GroupEvent] = []
    /// The requests to the share coordinators that have no outcome yet.
    var shareStateChanges: [ShareStateChange] = []
    /// What the leaders answer for the log start offsets.
    var logStarts: [TopicPartition: Offset] = [:]
    private var answers: [CallID: GroupAnswer] = [:]
    private var callCount: UInt64 = 0
    /// Each coordinator has its own, so that member ids are unique.
    private var seed: UInt64 = 1
    /// If set, appends fail with this error.
    var appendError: ErrorCode?
    /// The topics known to the coordinator.
    private(set) var image = MetadataImage()
    /// Requests that failed because of `appendError`.
    private(set) var refusedCalls: [CallID] = []

    /// The start of the wall clock.
    static let start: Timestamp = 1_700_000_000_000

    init(_ configuration: GroupConfiguration = GroupConfiguration()) {
        self.coordinator = GroupCoordinator(configuration: configuration, seed: 1)
        self.activate()
    }

    private var context: MachineContext {
        MachineContext(
            now: self.now, time: Self.start + self.now.nanoseconds / 1_000_000,
            appendOffset: Offset(Int64(self.log.count))
        )
    }

    private func activate() {
        self.coordinator.metadataChanged(self.image)
        let context = self.context
        let result = self.coordinator.activated(context)
        self.conclude(result)
    }

    /// Moves the coordinator out, so that there is only one reference to its tables.
    func takeCoordinator() -> GroupCoordinator {
        defer { self.coordinator = GroupCoordinator(configuration: GroupConfiguration(), seed: 0) }
        return self.coordinator
    }

    // MARK: - Requests

    func send(
        _ request: GroupRequest, version: Int16 = .max, clientID: String = "client", host: String = "/10.0.0.1"
    ) -> CallID {
        let call = CallID(rawValue: self.callCount)
        self.callCount += 1
        let caller = GroupCaller(apiVersion: version, clientID: clientID, clientHost: host)
        let context = self.context
        let result = self.coordinator.handle(request, from: caller, call: call, context)
        self.conclude(result)
        return call
    }

    /// The response to a request that was not read yet; nil while the request is pending.
    func answer(to call: CallID) -> GroupAnswer? { self.answers.removeValue(forKey: call) }

    /// Sends a request that must be answered immediately.
    func ask(
        _ request: GroupRequest, version: Int16 = .max, clientID: String = "client",
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws -> GroupAnswer {
        let call = self.send(request, version: version, clientID: clientID)
        return try #require(self.answer(to: call), "no answer yet", sourceLocation: sourceLocation)
    }

    /// The cause of each rebalance.
    var causes: [RebalanceCause] {
        self.events.compactMap { event in
            switch event {
            case .rebalanceStarted(_, _, let cause, _), .epochBegan(_, _, _, let cause, _): cause
            case .rebalanceCompleted, .memberExpired: nil
            }
        }
    }

    // MARK: - Time

    /// Advances the time and calls `tick` whenever it is due.
    func advance(_ interval: Interval) {
        let end = self.now + interval
        while self.coordinator.nextDeadline <= end {
            self.now = max(self.now, self.coordinator.nextDeadline)
            let context = self.context
            let result = self.coordinator.tick(context)
            self.conclude(result)
        }
        self.now = end
    }

    // MARK: - The log

    private func conclude(_ result: CommandResult<GroupRecord, [GroupEffect]>) {
        if !result.records.isEmpty, let error = self.appendError {
            for case .answer(let call, _) in result.response { self.refusedCalls.append(call) }
            let context = self.context
            self.carryOut(self.coordinator.refused(result.records, error, context))
            return
        }
        for record in result.records { self.append(record) }
        self.carryOut(result.response)
    }

    private func append(_ record: GroupRecord) {
        let offset = Offset(Int64(self.log.count))
        do {
            if case .marker = record {
                self.log.append((EncodedRecord(key: .empty, value: nil), nil, record))
            } else {
                self.log.append((try record.encoded(), record.producer, nil))
            }
            self.coordinator.apply(record, at: offset, epoch: 0)
        } catch {
            Issue.record("a record cannot be encoded: \(error)")
        }
    }

    private func carryOut(_ effects: [GroupEffect]) {
        for effect in effects {
            switch effect {
            case .answer(let call, let answer):
                if self.answers.updateValue(answer, forKey: call) != nil {
                    Issue.record("call \(call.rawValue) was answered twice")
                }
            case .event(let event): self.events.append(event)
            case .changeShareState(let change): self.shareStateChanges.append(change)
            case .findLogStarts(let partitions):
                self.coordinator.noteLogStarts(self.logStarts.filter { partitions.contains($0.key) })
            }
        }
    }

    /// Ends a producer's transaction like its coordinator.
    func endTransaction(of producer: TransactionalProducer, isCommit: Bool) {
        self.append(.marker(producer, isCommit: isCommit))
    }

    /// Another broker becomes coordinator. It has only the encoded log.
    func takeOver(_ configuration: GroupConfiguration = GroupConfiguration()) throws {
        self.seed += 1
        self.coordinator = GroupCoordinator(configuration: configuration, seed: self.seed)
        for (offset, entry) in self.log.enumerated() {
            let record = try entry.marker ?? #require(try GroupRecord.decode(entry.record, producer: entry.producer))
            self.coordinator.apply(record, at: Offset(Int64(offset)), epoch: 1)
        }
        self.activate()
    }

    /// Replaces the log by records of another writer and loads them.
    func load(_ records: [EncodedRecord]) throws {
        self.log = records.map { ($0, nil, nil) }
        try self.takeOver()
    }

    func publish(_ image: MetadataImage) {
        self.image = image
        self.coordinator.metadataChanged(image)
    }

    /// - Parameter image: the metadata without the topic.
    func deleteTopic(_ name: String, id: TopicID, leaving image: MetadataImage = MetadataImage()) {
        self.image = image
        self.coordinator.metadataChanged(image, deletedTopics: [id: name])
    }
}

// MARK: - Shorthand for requests

extension GroupHarness {
    static func subscription(to topics: [String]) -> ByteSlice {
        var subscription = ConsumerProtocolSubscription()
        subscription.topics = topics
        var writer = ByteWriter()
        writer.writeInt16(0)
        subscription.encode(into: &writer, version: 0)
        return writer.finish()
    }

    static func joinRequest(
        _ group: String, member: String = "", instance: String? = nil, protocols: [String] = ["range"],
        topics: [String] = ["t"], session: Int32 = 10_000, rebalance: Int32 = 60_000
    ) -> JoinGroupRequest {
        var request = JoinGroupRequest()
        request.groupId = group
        request.memberId = member
        request.groupInstanceId = instance
        request.protocolType = "consumer"
        request.sessionTimeoutMs = session
        request.rebalanceTimeoutMs = rebalance
        request.protocols = protocols.map { name in
            var entry = JoinGroupRequest.JoinGroupRequestProtocol()
            entry.name = name
            entry.metadata = Self.subscription(to: topics)
            return entry
        }
        return request
    }

    func join(_ request: JoinGroupRequest, version: Int16 = 9, clientID: String = "client") -> CallID {
        self.send(.join(request), version: version, clientID: clientID)
    }

    func joined(_ call: CallID) -> JoinGroupResponse? {
        guard case .join(let response) = self.answer(to: call) else { return nil }
        return response
    }

    /// The id of a new dynamic member.
    func memberID(_ group: String) throws -> String {
        let response = try #require(self.joined(self.join(Self.joinRequest(group))))
        #expect(response.errorCode == .memberIDRequired)
        return response.memberId
    }

    func sync(
        _ group: String, _ member: String, generation: Int32, assignments: KeyValuePairs<String, [UInt8]> = [:],
        instance: String? = nil, protocolName: String = "range"
    ) -> CallID {
        var request = SyncGroupRequest()
        request.groupId = group
        request.memberId = member
        request.generationId = generation
        request.groupInstanceId = instance
        request.protocolType = "consumer"
        request.protocolName = protocolName
        request.assignments = assignments.map { member, bytes in
            var entry = SyncGroupRequest.SyncGroupRequestAssignment()
            entry.memberId = member
            entry.assignment = ByteSlice(bytes)
            return entry
        }
        return self.send(.sync(request))
    }

    func synced(_ call: CallID) -> SyncGroupResponse? {
        guard case .sync(let response) = self.answer(to: call) else { return nil }
        return response
    }

    func heartbeat(
        _ group: String, _ member: String, generation: Int32, instance: String? = nil
    ) throws -> ErrorCode {
        var request = HeartbeatRequest()
        request.groupId = group
        request.memberId = member
        request.generationId = generation
        request.groupInstanceId = instance
        guard case .heartbeat(let response) = try self.ask(.heartbeat(request)) else { return .unknownServerError }
        return response.errorCode
    }

    /// A stable group of dynamic members. The first one is the leader, and each is assigned its index.
    func stableGroup(_ group: String, memberCount: Int, session: Int32 = 10_000) throws -> [String] {
        let members = try (0..<memberCount).map { _ in try self.memberID(group) }
        let joins = members.map { member in
            self.join(Self.joinRequest(group, member: member, session: session))
        }
        self.advance(.seconds(10))
        let responses = try joins.map { call in try #require(self.joined(call)) }
        #expect(responses.allSatisfy { $0.errorCode == .noError && $0.leader == members[0] })
        var request = SyncGroupRequest()
        request.groupId = group
        request.memberId = members[0]
        request.generationId = responses[0].generationId
        request.assignments = members.enumerated().map { index, member in
            var entry = SyncGroupRequest.SyncGroupRequestAssignment()
            entry.memberId = member
            entry.assignment = ByteSlice([UInt8(truncatingIfNeeded: index)])
            return entry
        }
        let followers = members.dropFirst().map { member in
            self.sync(group, member, generation: responses[0].generationId)
        }
        let leader = self.send(.sync(request))
        for (index, call) in ([leader] + followers).enumerated() {
            #expect(self.synced(call)?.assignment == ByteSlice([UInt8(truncatingIfNeeded: index)]))
        }
        return members
    }

    func state(of group: String) throws -> String {
        guard case .describeGroup(let description) = try self.ask(.describeGroup(group)) else { return "" }
        return description.groupState
    }
}
