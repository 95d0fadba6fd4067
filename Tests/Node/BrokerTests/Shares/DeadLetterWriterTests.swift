import Coordination
import Core
import Messages
import Metadata
import Serving
import Testing
import Wire

@testable import Assembly
@testable import Broker

extension TestNode {
    fileprivate func setShareLevel(_ level: Int16) throws -> ErrorCode {
        var update = UpdateFeaturesRequest.FeatureUpdateKey()
        update.feature = FeatureName.share
        update.maxVersionLevel = level
        update.upgradeType = level == 2 ? 1 : 2
        var request = UpdateFeaturesRequest()
        request.featureUpdates = [update]
        return try self.ask(request).errorCode
    }

    fileprivate func directLetters(to topic: String) throws -> ErrorCode {
        try self.alter(resourceType: 32, "queue", DeadLetterConfigKey.topic, to: topic)
    }

    fileprivate func limitProducers(to rate: Double) throws {
        var entry = AlterClientQuotasRequest.EntryData()
        entry.entity = [.init()]
        entry.entity[0].entityType = "user"
        entry.entity[0].entityName = nil
        entry.ops = [.init()]
        entry.ops[0].key = "producer_byte_rate"
        entry.ops[0].value = rate
        var request = AlterClientQuotasRequest()
        request.entries = [entry]
        let errors = try self.ask(request).entries.map(\.errorCode)
        #expect(errors == [.noError])
    }

    /// After two seconds of virtual time.
    fileprivate func letterProblem() -> String {
        _ = self.machine.run(for: .seconds(2)) { false }
        return self.node?.parts.broker?.shares.figures.first?.figures.letterProblem ?? ""
    }

    /// For each record of `dlq.jobs`, its key, its value, and the values of its headers.
    fileprivate func writtenLetters() throws -> [String] {
        let id = try #require(self.node?.metadata.image.topic(named: "dlq.jobs")?.id)
        let request = FetchRequest(TopicPartition(topic: "dlq.jobs", partition: 0), id: id, from: 0, bytesMax: 1 << 20)
        guard case .bytes(let bytes)? = try self.ask(request).responses.first?.partitions.first?.records else {
            return []
        }
        var letters: [String] = []
        for batch in RecordBatchSequence(bytes) {
            var records = try EntryRecordIterator(.batch(batch), scratch: CompressionScratch())
            while let record = try records.next() {
                var fields: [ByteSlice?] = [record.key, record.value]
                for header in record.headers { fields.append(header.value) }
                letters.append(
                    fields.map { String(decoding: ($0 ?? ByteSlice.empty).array, as: UTF8.self) }.joined(separator: "|")
                )
            }
        }
        return letters
    }
}

@Suite struct DeadLetterWriterTests {
    @Test("A group has a dead-letter topic only at level 2, and never an internal one")
    func configs() throws {
        let test = try TestNode.sharing(seed: 1)
        #expect(try test.directLetters(to: "dlq.jobs") == .invalidConfig)
        #expect(try test.setShareLevel(2) == .noError)
        #expect(try test.directLetters(to: "__consumer_offsets") == .invalidConfig)
        #expect(try test.directLetters(to: "dlq.jobs") == .noError)
        #expect(try test.setShareLevel(1) == .invalidUpdateVersion)
        #expect(try test.setShareLevel(0) == .noError)
        #expect(try test.setShareLevel(1) == .invalidUpdateVersion)
        #expect(try test.setShareLevel(2) == .noError)
    }

    @Test("Letters wait for their topic through kill -9, and have a copy of each record that fits")
    func copies() throws {
        let test = try TestNode.sharing(seed: 2)
        let id = try test.queue("jobs", records: 1)
        try test.put([("k", String(repeating: "x", count: 2000))], to: "jobs")
        #expect(try test.setShareLevel(2) == .noError)
        #expect(try test.directLetters(to: "dlq.jobs") == .noError)
        #expect(try test.alter(resourceType: 32, "queue", DeadLetterConfigKey.copiesRecord, to: "true") == .noError)
        let member = ShareTestMember("a", test, reading: id)
        #expect(try member.fetch() == "0-1x1 [0, 1]")
        #expect(try member.acknowledge(.init(0, 1, .reject)) == .noError)
        #expect(test.letterProblem().hasPrefix("the topic does not exist"))
        test.kill()
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("dlq.jobs", ["max.message.bytes": "1000"]) == .noError)
        #expect(try ShareTestMember("a", test, reading: id).fetch { $0.maxWaitMs = 5000 } == "")
        #expect(test.letterProblem().hasPrefix("the topic takes no dead letters"))
        #expect(try test.alter(resourceType: 2, "dlq.jobs", DeadLetterConfigKey.isEnabled, to: "true") == .noError)
        #expect(test.letterProblem() == "")
        let expected = [
            "k|0|jobs|0|0|queue|1|Offset rejected by client.|whole",
            "||jobs|0|1|queue|1|Offset rejected by client.|too-large",
        ]
        #expect(try test.writtenLetters() == expected)
    }

    @Test("Letters that share a write each have their own record and offset")
    func scattered() throws {
        let test = try TestNode.sharing(seed: 5)
        let member = ShareTestMember("a", test, reading: try test.queue("jobs", records: 7))
        #expect(try test.setShareLevel(2) == .noError)
        #expect(try test.directLetters(to: "dlq.jobs") == .noError)
        #expect(try test.alter(resourceType: 32, "queue", DeadLetterConfigKey.copiesRecord, to: "true") == .noError)
        #expect(try member.fetch() == "0-6x1 [0, 1, 2, 3, 4, 5, 6]")
        #expect(try member.acknowledge(.init(2, 2, .reject)) == .noError)
        #expect(try member.acknowledge(.init(4, 5, .reject)) == .noError)
        #expect(try test.createTopic("dlq.jobs", [DeadLetterConfigKey.isEnabled: "true"]) == .noError)
        #expect(test.letterProblem() == "")
        let expected: [String] = [2, 4, 5].map { "k|\($0)|jobs|0|\($0)|queue|1|Offset rejected by client.|whole" }
        #expect(try test.writtenLetters() == expected)
    }

    @Test("A job that was acquired before its group had a dead-letter topic gets a letter")
    func configuredLate() throws {
        let test = try TestNode.sharing(seed: 6)
        let member = ShareTestMember("a", test, reading: try test.queue("jobs", records: 1))
        #expect(try member.fetch() == "0-0x1 [0]")
        #expect(try test.setShareLevel(2) == .noError)
        #expect(try test.createTopic("dlq.jobs", [DeadLetterConfigKey.isEnabled: "true"]) == .noError)
        #expect(try test.directLetters(to: "dlq.jobs") == .noError)
        #expect(test.letterProblem() == "")
        #expect(try member.acknowledge(.init(0, 0, .reject)) == .noError)
        #expect(test.letterProblem() == "")
        #expect(try test.writtenLetters() == ["||jobs|0|0|queue|1|Offset rejected by client."])
    }

    @Test("Letters wait for the worker's quota, and go on within two minutes after it is raised")
    func quota() throws {
        let test = try TestNode.sharing(seed: 4)
        let member = ShareTestMember("a", test, reading: try test.queue("jobs", records: 3))
        #expect(try test.setShareLevel(2) == .noError)
        #expect(try test.createTopic("dlq.jobs", [DeadLetterConfigKey.isEnabled: "true"]) == .noError)
        #expect(try test.directLetters(to: "dlq.jobs") == .noError)
        try test.limitProducers(to: 1)
        #expect(try member.fetch() == "0-2x1 [0, 1, 2]")
        #expect(try member.acknowledge(.init(0, 1, .reject)) == .noError)
        #expect(try member.acknowledge(.init(2, 2, .reject)) == .noError)
        _ = test.machine.run(for: .seconds(60)) { false }
        #expect(try test.writtenLetters().count == 2)
        #expect(test.letterProblem().hasPrefix("the worker User:ANONYMOUS is over a quota"))
        try test.limitProducers(to: 1_000_000)
        _ = test.machine.run(for: .seconds(65)) { false }
        #expect(try test.writtenLetters().count == 3)
        #expect(test.letterProblem() == "")
    }

    @Test("Both the worker and the caller that names the topic need Write on it", arguments: [false, true])
    func forbidden(restarts: Bool) throws {
        let test = try TestNode.sharing(
            seed: 3,
            [
                "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "allow.everyone.if.no.acl.found": "true",
            ])
        let id = try test.queue("jobs", records: 1)
        let member = ShareTestMember("a", test, reading: id)
        #expect(try test.setShareLevel(2) == .noError)
        #expect(try test.createTopic("dlq.jobs", [DeadLetterConfigKey.isEnabled: "true"]) == .noError)
        #expect(try test.directLetters(to: "dlq.jobs") == .noError)
        try test.permit(.read, on: .topic, "dlq.jobs", from: "*")
        #expect(try member.fetch() == "0-0x1 [0]")
        #expect(try member.acknowledge(.init(0, 0, .reject)) == .noError)
        #expect(test.letterProblem().hasPrefix("the worker User:ANONYMOUS may not write"))
        #expect(try test.directLetters(to: "dlq.jobs") == .topicAuthorizationFailed)
        #expect(try test.writtenLetters() == [])
        if restarts {
            test.kill()
            try test.start()
            #expect(test.runUntilServing())
        }
        try test.permit(.write, on: .topic, "dlq.jobs", from: "*")
        if restarts {
            #expect(try ShareTestMember("b", test, reading: id).fetch { $0.maxWaitMs = 5000 } == "0-0x2 [0]")
        }
        #expect(test.letterProblem() == "")
        let expected: [String] = restarts ? [] : ["||jobs|0|0|queue|1|Offset rejected by client."]
        #expect(try test.writtenLetters() == expected)
    }
}
