import Controller
import Core
import Messages
import Metadata
import Testing

struct RegistrationTests {
    private func response(_ code: ErrorCode, epoch: BrokerEpoch = -1) -> BrokerRegistrationResponse {
        var response = BrokerRegistrationResponse()
        response.errorCode = code
        response.brokerEpoch = epoch
        return response
    }

    private func record(_ broker: NodeID, incarnation: UInt64 = 1, epoch: BrokerEpoch) -> MetadataRecord {
        .registerBroker(
            BrokerRegistration(
                id: broker, epoch: epoch, incarnationID: KafkaUUID(high: UInt64(broker.rawValue), low: incarnation),
                features: SupportedFeatures.ranges, logDirectories: [TestController.directory(of: broker)]
            ).record)
    }

    @Test("A new broker is registered fenced, and its epoch is the offset of the registration")
    func newBroker() throws {
        var test = try TestController()
        let epoch = BrokerEpoch(Int64(test.log.count))
        let result = try test.register(3)
        #expect(
            result
                == CommandResult(
                    records: [self.record(3, epoch: epoch)], response: self.response(.noError, epoch: epoch)))
        #expect(try test.replay() == test.image)
    }

    @Test("The same process may register again and keeps its epoch and state")
    func amendment() throws {
        var test = try TestController()
        try test.start([3])
        let before = test.image.brokers
        let epoch = try #require(before[3]?.epoch)
        let result = try test.register(3)
        #expect(result.response == self.response(.noError, epoch: epoch))
        #expect(test.image.brokers == before)
    }

    @Test("Another process is rejected while the first one has a session, and accepted afterwards")
    func duplicate() throws {
        var test = try TestController()
        try test.start([3])
        #expect(
            try test.register(3, incarnation: 2)
                == CommandResult(records: [], response: self.response(.duplicateBrokerRegistration)))
        test.now = test.now + .seconds(9)
        let epoch = BrokerEpoch(Int64(test.log.count))
        #expect(
            try test.register(3, incarnation: 2)
                == CommandResult(
                    records: [self.record(3, incarnation: 2, epoch: epoch)],
                    response: self.response(.noError, epoch: epoch)))
    }

    @Test("A dead process can be replaced after the grace period of its connection")
    func replacementAfterDisconnect() throws {
        var test = try TestController()
        try test.start([3])
        test.controller.brokerConnectionLost(3, now: test.now)
        test.now = test.now + .milliseconds(200)
        #expect(try test.register(3, incarnation: 2).response.errorCode == .noError)
    }

    @Test("After a clean shutdown the broker stays in the ELR, after a crash it leaves it")
    func endOfIncarnation() throws {
        for isClean in [true, false] {
            var test = try TestController { $0.idleIntervalMax = .zero }
            try test.start([0, 1, 2])
            let topic = try test.createTopic("t", replicas: [[0, 1, 2]])
            for broker: NodeID in [2, 1] {
                try test.heartbeat(broker, wantFence: true)
            }
            #expect(try test.partition(topic).eligibleLeaders == [1])
            let previous = try #require(test.image.brokers[1]?.epoch)
            test.now = test.now + .seconds(9)
            let result = try test.register(1, incarnation: 2, previousEpoch: isClean ? previous : -1)
            let registration = self.record(1, incarnation: 2, epoch: result.response.brokerEpoch)
            #expect(result.records == (isClean ? [registration] : [partitionChange(topic, elr: []), registration]))
        }
    }

    /// Broker 1 is the only in-sync replica. Broker 2 also has all records and is fenced.
    private func oneInSync() throws -> (TestController, TopicID) {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([1, 2])
        let topic = try test.createTopic("t", replicas: [[1, 2]])
        try test.heartbeat(2, wantFence: true)
        #expect(try test.partition(topic).isr == [1])
        #expect(try test.partition(topic).eligibleLeaders == [2])
        return (test, topic)
    }

    @Test("A broker that was unregistered is not in the ELR when it registers again")
    func registrationAfterUnregistration() throws {
        var (test, topic) = try self.oneInSync()
        var request = UnregisterBrokerRequest()
        request.brokerId = 2
        let asked = request
        let epoch = try #require(test.image.brokers[2]?.epoch)
        try test.run { $0.unregisterBroker(asked, context: $1) }
        // The broker knows its last epoch, but the controller has lost its registration.
        let result = try test.register(2, incarnation: 2, previousEpoch: epoch)
        let registration = self.record(2, incarnation: 2, epoch: result.response.brokerEpoch)
        #expect(result.records == [partitionChange(topic, elr: []), registration])
        // It therefore cannot become leader when the only in-sync replica is gone.
        try test.heartbeat(2)
        try test.heartbeat(1, wantFence: true)
        #expect(try test.partition(topic).leader == -1)
        #expect(try test.replay() == test.image)
    }

    @Test("A registration before version 3 cannot prove a clean shutdown, so the broker leaves the ELR")
    func registrationOfOldVersion() throws {
        for (version, isInELR) in [(Int16(2), false), (3, true)] {
            var (test, topic) = try self.oneInSync()
            test.now = test.now + .seconds(9)
            let request = TestController.registration(
                2, incarnation: 2, previousEpoch: try #require(test.image.brokers[2]?.epoch))
            let result = try test.run(version: version) { $0.registerBroker(request, context: $1) }
            #expect(result.response.errorCode == .noError)
            #expect(try test.partition(topic).eligibleLeaders == (isInELR ? [2] : []), "version \(version)")
        }
    }

    @Test("A partition whose only replica crashed is recovered from that replica")
    func lastLeader() throws {
        var test = try TestController { $0.idleIntervalMax = .zero }
        try test.start([0])
        let topic = try test.createTopic("one", replicas: [[0]])
        let fenced = try test.heartbeat(0, wantFence: true)
        #expect(fenced.records.first == partitionChange(topic, isr: [], leader: -1, elr: [0], lastKnownELR: [0]))
        test.now = test.now + .seconds(9)
        let registered = try test.register(0, incarnation: 2)
        #expect(registered.records.first == partitionChange(topic, elr: []))
        let unfenced = try test.heartbeat(0)
        #expect(unfenced.records.last == partitionChange(topic, isr: [0], leader: 0, lastKnownELR: [], recovery: 1))
    }

    @Test("Registrations that do not match the cluster are rejected")
    func refusals() throws {
        let cases: [(ErrorCode, (inout BrokerRegistrationRequest) -> Void)] = [
            (.inconsistentClusterID, { $0.clusterId = "another" }),
            (.invalidRegistration, { $0.brokerId = -1 }),
            (.invalidRegistration, { $0.brokerId = -2 }),
            (.brokerIDNotRegistered, { $0.isMigratingZkBroker = true }),
            (.invalidRegistration, { $0.logDirs = [] }),
            (.invalidRegistration, { $0.logDirs = (0...256).map { KafkaUUID(high: 99, low: $0) } }),
            (.invalidRegistration, { $0.logDirs = [DirectoryID.unassigned] }),
            (.invalidRegistration, { $0.logDirs += $0.logDirs }),
            (.invalidRegistration, { $0.logDirs = [TestController.directory(of: 0)] }),
            (.invalidRegistration, { $0.features.removeAll { $0.name == "metadata.version" } }),
            (.unsupportedVersion, { $0.features.removeAll { $0.name == "group.version" } }),
        ]
        var test = try TestController()
        try test.start([0])
        for (code, change) in cases {
            var request = TestController.registration(1)
            change(&request)
            let asked = request
            #expect(
                try test.run { $0.registerBroker(asked, context: $1) }
                    == CommandResult(records: [], response: self.response(code)))
        }
    }

    @Test("A controller is unregistered only if it is not a voter, and its record keeps its features")
    func controllerUnregistration() throws {
        var test = try TestController()
        var feature = ControllerRegistrationRequest.Feature()
        feature.name = "metadata.version"
        feature.maxSupportedVersion = 30
        var registration = ControllerRegistrationRequest()
        registration.controllerId = 77
        registration.features = [feature]
        try test.run { [registration] in $0.registerController(registration, context: $1) }
        var request = UnregisterControllerRequest()
        request.controllerId = 77
        func unregister(isVoter: Bool) throws -> CommandResult<MetadataRecord, UnregisterControllerResponse> {
            try test.run { [request] in $0.unregisterController(request, isVoter: isVoter, context: $1) }
        }
        #expect(try unregister(isVoter: true).response.errorCode == .invalidRequest)
        let removal = ControllerRegistration(
            id: 77, incarnationID: ControllerRegistration.removalID,
            features: ["metadata.version": FeatureRange(min: 0, max: 30)])
        #expect(try unregister(isVoter: false).records == [.registerController(removal.record)])
        #expect(test.image.controllers[77] == nil)
        #expect(try unregister(isVoter: false).response.errorCode == .controllerIDNotRegistered)
    }

    @Test("An unregistered broker is removed")
    func unregistration() throws {
        var test = try TestController()
        try test.start([0, 1])
        let topic = try test.createTopic("t", replicas: [[1, 0]])
        var request = UnregisterBrokerRequest()
        request.brokerId = 1
        let epoch = try #require(test.image.brokers[1]?.epoch)
        var unregistered = UnregisterBrokerRecord()
        unregistered.brokerId = 1
        unregistered.brokerEpoch = epoch
        var response = UnregisterBrokerResponse()
        response.errorMessage = nil
        let asked = request
        #expect(
            try test.run { $0.unregisterBroker(asked, context: $1) }
                == CommandResult(
                    records: [partitionChange(topic, isr: [0], leader: 0, elr: [1]), .unregisterBroker(unregistered)],
                    response: response, isAtomic: false))
        response.errorCode = .brokerIDNotRegistered
        response.errorMessage = "Broker ID 1 is not currently registered"
        #expect(
            try test.run { $0.unregisterBroker(asked, context: $1) } == CommandResult(records: [], response: response))
        #expect(try test.replay() == test.image)
    }
}
