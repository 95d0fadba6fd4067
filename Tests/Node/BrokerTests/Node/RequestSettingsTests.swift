import Assembly
import Core
import Messages
import Testing
import Wire

/// Settings that limit connections and requests.
@Suite struct RequestSettingsTests {
    private func serving(_ properties: [String: String]) throws -> TestNode {
        let test = try TestNode(seed: 33, properties: properties)
        try test.start()
        #expect(test.runUntilServing())
        #expect(try test.createTopic("events") == .noError)
        return test
    }

    private func isServed(_ peer: RawPeer) -> Bool {
        peer.send(.apiVersions, 0) { _ in }
        return peer.answer(within: .seconds(1)) != nil
    }

    /// Opens connections until one is not served, and returns all.
    private func fill(_ test: TestNode) -> [RawPeer] {
        var peers: [RawPeer] = []
        while peers.count < 20 {
            peers.append(RawPeer(test))
            if !self.isServed(peers[peers.count - 1]) { break }
        }
        return peers
    }

    @Test("max.connections lets connections wait until others are closed")
    func connectionLimit() throws {
        let test = try self.serving([:])
        #expect(try test.alterBroker("max.connections", to: "10") == .noError)
        _ = test.machine.run(for: .seconds(1)) { false }
        var peers = self.fill(test)
        #expect((5...10).contains(peers.count) && peers.last?.isClosed == false)
        peers.removeFirst()
        #expect(peers.last?.answer(within: .seconds(1)) != nil)
    }

    @Test(
        "Connections above the limit of an address are closed",
        arguments: [("max.connections.per.ip", "10"), ("max.connections.per.ip.overrides", "127.0.0.1:10")])
    func addressLimit(key: String, value: String) throws {
        let test = try self.serving([:])
        #expect(try test.alterBroker(key, to: value) == .noError)
        _ = test.machine.run(for: .seconds(1)) { false }
        let peers = self.fill(test)
        #expect((5...11).contains(peers.count) && peers.last?.isClosed == true)
    }

    @Test("max.connection.creation.rate delays new connections")
    func connectionRate() throws {
        let test = try self.serving([:])
        #expect(try test.alterBroker("max.connection.creation.rate", to: "1") == .noError)
        _ = test.machine.run(for: .seconds(1)) { false }
        let start = test.machine.now
        for _ in 0..<30 {
            let peer = RawPeer(test)
            peer.send(.apiVersions, 0) { _ in }
            #expect(peer.answer(within: .seconds(60)) != nil)
        }
        #expect(test.machine.now - start > .seconds(10))
    }

    @Test("Idle connections are closed after connections.max.idle.ms")
    func idleConnections() throws {
        let test = try self.serving(["connections.max.idle.ms": "5000"])
        let peer = RawPeer(test)
        #expect(self.isServed(peer))
        _ = peer.answer(within: .seconds(4))
        #expect(!peer.isClosed)
        _ = peer.answer(within: .seconds(4))
        #expect(peer.isClosed)
    }

    @Test("A request above socket.request.max.bytes closes its connection")
    func requestSizeLimit() throws {
        let test = try self.serving(["socket.request.max.bytes": "20000"])
        for (size, isClosed) in [(19_900, false), (20_001, true)] {
            let peer = RawPeer(test)
            peer.send(.metadata, 1) { writer in
                writer.writeInt32(1)
                writer.writeString("a", compact: false)
                writer.writeRaw(ByteSlice([UInt8](repeating: 0, count: size - 17)))
            }
            _ = peer.answer(within: .seconds(1))
            #expect(peer.isClosed == isClosed)
        }
    }

    @Test("A response to a fetch has fetch.max.bytes at most")
    func fetchSizeLimit() throws {
        for (limit, count) in [("1024", 1), ("57671680", 3)] {
            let test = try self.serving(["fetch.max.bytes": limit])
            let value = String(repeating: "x", count: 600)
            for _ in 0..<3 { try test.produce(value, to: "events") }
            var request = AccessCase.fetch(try AccessCase.topicID(test))
            request.maxBytes = 1 << 20
            request.topics[0].partitions[0].partitionMaxBytes = 1 << 20
            let size = try test.ask(request).responses.first?.partitions.first?.records.count ?? 0
            #expect(size / 600 == count)
        }
    }

    @Test("max.request.partition.size.limit ends a page of partitions")
    func partitionPageLimit() throws {
        let test = try self.serving(["max.request.partition.size.limit": "2"])
        for name in ["a", "b", "c"] { #expect(try test.createTopic(name) == .noError) }
        let response = try test.ask(DescribeTopicPartitionsRequest())
        #expect(response.topics.map(\.name) == ["a", "b"] && response.nextCursor?.topicName == "c")
    }

    @Test("auto.create.topics.enable lets clients create topics by asking for them")
    func automaticTopicCreation() throws {
        for (value, error) in [("false", ErrorCode.unknownTopicOrPartition), ("true", .noError)] {
            let test = try self.serving(["auto.create.topics.enable": value, "num.partitions": "3"])
            var request = AccessCase.metadata("new")
            request.allowAutoTopicCreation = true
            _ = try test.ask(request)
            _ = test.machine.run(for: .seconds(2)) { false }
            let topic = try #require(try test.ask(AccessCase.metadata("new")).topics.first)
            #expect(topic.errorCode == error && topic.partitions.count == (error == .noError ? 3 : 0))
        }
    }
}
