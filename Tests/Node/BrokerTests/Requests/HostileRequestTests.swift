import Assembly
import Core
import Foundation
import Fuzz
import Messages
import TestSupport
import Testing
import Wire

@Suite("Invalid requests")
struct HostileRequestTests {
    /// Invalid UTF-8 that is three times as long after it was repaired.
    private static let invalidName = ByteSlice([UInt8](repeating: 0xff, count: 10_923))

    private func startedNode(seed: UInt64) throws -> TestNode {
        let node = try TestNode(seed: seed)
        try node.start()
        try #require(node.runUntilServing())
        return node
    }

    private static func write(_ name: ByteSlice, into writer: inout ByteWriter) {
        writer.writeInt16(Int16(name.count))
        writer.writeRaw(name)
    }

    @Test("a name that is too long for the response closes only its own connection")
    func nameThatGrows() throws {
        let node = try self.startedNode(seed: 1)
        let requests: [(APIKey, Int16, (inout ByteWriter) -> Void)] = [
            (
                .metadata, 1,
                { writer in
                    writer.writeInt32(1)
                    Self.write(Self.invalidName, into: &writer)
                }
            ),
            (
                .produce, 7,
                { writer in
                    writer.writeInt16(-1)
                    writer.writeInt16(-1)
                    writer.writeInt32(100)
                    writer.writeInt32(1)
                    Self.write(Self.invalidName, into: &writer)
                    writer.writeInt32(1)
                    writer.writeInt32(0)
                    writer.writeInt32(-1)
                }
            ),
            (
                .fetch, 4,
                { writer in
                    for value in [-1, 0, 1, 1 << 20] as [Int32] { writer.writeInt32(value) }
                    writer.writeInt8(0)
                    writer.writeInt32(1)
                    Self.write(Self.invalidName, into: &writer)
                    writer.writeInt32(1)
                    writer.writeInt32(0)
                    writer.writeInt64(0)
                    writer.writeInt32(1000)
                }
            ),
            (
                .listOffsets, 1,
                { writer in
                    writer.writeInt32(-1)
                    writer.writeInt32(1)
                    Self.write(Self.invalidName, into: &writer)
                    writer.writeInt32(1)
                    writer.writeInt32(0)
                    writer.writeInt64(-1)
                }
            ),
        ]
        for (key, version, body) in requests {
            let bystander = RawPeer(node)
            let peer = RawPeer(node)
            peer.send(key, version, body: body)
            #expect(peer.answer() == nil)
            #expect(peer.isClosed, "\(key)")
            bystander.send(.apiVersions, 0) { _ in }
            #expect(bystander.answer() != nil)
        }
        #expect(try node.createTopic("after") == .noError)
    }

    @Test("an error message with a name of 32,700 characters is truncated, and the controller continues")
    func longNameInMessage() throws {
        let node = try self.startedNode(seed: 2)
        var topic = CreateTopicsRequest.CreatableTopic()
        topic.name = String(repeating: "a", count: 32_700)
        topic.numPartitions = 1
        topic.replicationFactor = 1
        var request = CreateTopicsRequest()
        request.topics = [topic]
        let result = try #require(try node.ask(request).topics.first)
        #expect(result.errorCode == .invalidTopicException)
        #expect(result.errorMessage?.utf8.count == 32_767)
        #expect(try node.createTopic("after") == .noError)
    }

    @Test("clients cannot write invalid records to internal topics")
    func internalTopic() throws {
        let node = try self.startedNode(seed: 5)
        #expect(try node.createTopic("__consumer_offsets") == .noError)
        let id = try #require(try node.ask(AccessCase.metadata("__consumer_offsets")).topics.first?.topicId)
        let response = try node.ask(AccessCase.produce(id, attributes: 0))
        #expect(response.responses.first?.partitionResponses.first?.errorCode == .invalidTopicException)
    }

    @Test("duplicate topics are answered once")
    func repeatedTopic() throws {
        let node = try self.startedNode(seed: 3)
        #expect(try node.createTopic("one") == .noError)
        let peer = RawPeer(node)
        peer.send(.metadata, 1) { writer in
            writer.writeInt32(5000)
            for _ in 0..<5000 { writer.writeString("one", compact: false) }
        }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        #expect(try MetadataResponse(from: &reader, version: 1).topics.map(\.name) == ["one"])
    }

    @Test("a configuration value that is too long for the log is rejected, also with multi-byte characters")
    func longValue() throws {
        let node = try self.startedNode(seed: 4)
        var config = IncrementalAlterConfigsRequest.AlterableConfig()
        config.name = "undeclared"
        config.value = String(repeating: "é", count: 16_000)
        var resource = IncrementalAlterConfigsRequest.AlterConfigsResource()
        resource.resourceType = 4
        resource.configs = [config]
        var request = IncrementalAlterConfigsRequest()
        request.resources = [resource]
        let fits = try #require(try node.ask(request).responses.first)
        resource.configs = (0..<300).map { index in
            config.name = "undeclared-\(index)"
            return config
        }
        request.resources = [resource]
        // Each of them is short enough, but not all together.
        let tooMany = try #require(try node.ask(request).responses.first)
        #expect([fits.errorCode, tooMany.errorCode] == [.noError, .recordListTooLarge])
        #expect(try node.createTopic("after") == .noError)
    }

    @Test("a node survives generated requests on all its listeners", arguments: 1...scaled(1, thorough: 4))
    func generated(seed: UInt64) throws {
        let node = try self.startedNode(seed: seed)
        let schemas = try RequestSchemas(packageAt: Repository.root)
        for port in [9092, 9093] as [UInt16] {
            let apis = try self.served(by: node, port: port)
            var generator = RequestGenerator(schemas: schemas, apis: apis, clusterID: "test-cluster", seed: seed)
            var peer = RawPeer(node, port: port)
            for _ in 0..<scaled(100, thorough: 600) {
                if peer.isClosed { peer = RawPeer(node, port: port) }
                peer.send(generator.next())
                _ = peer.answer(within: .milliseconds(60))
            }
        }
        #expect(!node.hasHalted)
        #expect(node.machine.run { node.node?.health.isServing == true })
        #expect(try node.createTopic("after") == .noError)
    }

    private func served(by node: TestNode, port: UInt16) throws -> [FuzzedAPI] {
        let peer = RawPeer(node, port: port)
        peer.send(.apiVersions, 0) { _ in }
        var reader = ByteReader(try #require(peer.answer()))
        _ = try reader.readInt32()
        return try ApiVersionsResponse(from: &reader, version: 0).apiKeys.map {
            FuzzedAPI(APIKey(rawValue: $0.apiKey), $0.minVersion...$0.maxVersion)
        }
    }
}
