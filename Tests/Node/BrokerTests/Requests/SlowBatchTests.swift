import Core
import Messages
import Testing
import Wire

/// Batches that take long to decompress or to compress do not delay the other clients of a loop.
@Suite struct SlowBatchTests {
    private let node: TestNode

    init() throws {
        self.node = try TestNode(seed: 37)
        try self.node.start()
        try #require(self.node.runUntilServing())
    }

    private func batch(_ value: [UInt8], _ codec: CompressionCodec) throws -> ByteSlice {
        var options = RecordBatchBuilder.Options()
        options.compression = CompressionSetting(codec)
        var builder = RecordBatchBuilder(options, capacity: value.count + 1024)
        builder.append(timestamp: self.node.machine.wallClock, key: nil, value: ByteSlice(value))
        return try #require(try builder.finish(scratch: CompressionScratch()))
    }

    /// Sends a request for each batch at once, and returns the error and the offset in each response.
    private func produce(_ batches: [ByteSlice]) throws -> [(ErrorCode, Offset)] {
        let peer = RawPeer(self.node)
        for batch in batches {
            var request = AccessCase.produce(.zero, attributes: 0)
            request.topicData[0].partitionData[0].records = .bytes(batch)
            peer.send(.produce, 9) { request.encode(into: &$0, version: 9) }
        }
        return try batches.map { _ in
            var reader = ByteReader(try #require(peer.answer()))
            _ = try reader.readInt32()
            try reader.skipTaggedFields()
            let response = try ProduceResponse(from: &reader, version: 9)
            let partition = try #require(response.responses.first?.partitionResponses.first)
            return (partition.errorCode, partition.baseOffset)
        }
    }

    /// Leaves out the jobs of the disk's writer, whose number depends on how many appends share a write.
    private var generalJobCount: Int { self.node.machine.jobCount - self.node.machine.diskJobCount }

    /// The responses to these batches, and the number of jobs for other threads compared with small batches.
    private func outcomes(_ batches: [ByteSlice], small: ByteSlice) throws -> (responses: [String], jobs: Int) {
        let start = self.generalJobCount
        _ = try self.produce(batches.map { _ in small })
        let middle = self.generalJobCount
        let responses = try self.produce(batches).map { "\($0) \($1)" }
        return (responses, self.generalJobCount - middle - (middle - start))
    }

    @Test("Large batches are compressed again by another thread, in the order of the requests")
    func recompression() throws {
        #expect(try self.node.createTopic("events", ["compression.type": "zstd"]) == .noError)
        let (small, large) = (try self.batch([1], .none), try self.batch(Array(repeating: 1, count: 100_000), .none))
        let (responses, jobs) = try self.outcomes([large, small, large, small], small: small)
        #expect(responses == (4..<8).map { "\(ErrorCode.noError) \($0)" })
        #expect(jobs == 2)
    }

    @Test("Batches with a large content are decompressed by another thread, up to a limit")
    func decompression() throws {
        #expect(try self.node.createTopic("events") == .noError)
        let small = try self.batch([1], .gzip)
        let large = try self.batch(Array(repeating: 0, count: 9 << 20), .gzip)
        let bomb = try self.batch(Array(repeating: 0, count: 65 << 20), .gzip)
        let (responses, jobs) = try self.outcomes([large, bomb, small], small: small)
        #expect(
            responses == [
                "\(ErrorCode.noError) 3", "\(RecordError.Code.decompressedTooLarge.errorCode) -1",
                "\(ErrorCode.noError) 4",
            ])
        #expect(jobs == 2)
    }

    @Test("A search by time reads a large batch on another thread")
    func timeSearch() throws {
        #expect(try self.node.createTopic("events") == .noError)
        _ = try self.produce([try self.batch(Array(repeating: 0, count: 9 << 20), .gzip)])
        /// The offset in the response, and the number of jobs for other threads.
        func search(_ timestamp: Int64) throws -> [Int] {
            let start = self.node.machine.jobCount
            let peer = RawPeer(self.node)
            peer.send(.listOffsets, 1) { writer in
                writer.writeInt32(-1)
                writer.writeInt32(1)
                writer.writeString("events", compact: false)
                writer.writeInt32(1)
                writer.writeInt32(0)
                writer.writeInt64(timestamp)
            }
            var reader = ByteReader(try #require(peer.answer()))
            _ = try reader.readInt32()
            let partition = try ListOffsetsResponse(from: &reader, version: 1).topics.first?.partitions.first
            return [Int(try #require(partition).offset.rawValue), self.node.machine.jobCount - start]
        }
        #expect(try search(-1) == [1, 0])
        #expect(try search(1) == [0, 1])
    }
}
