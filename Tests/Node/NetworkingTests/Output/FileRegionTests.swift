import Core
import Networking
import Synchronization
import System
import Testing
import Wire

@Suite("File regions in responses")
struct FileRegionTests {
    private static let sizes = [1, 1_000, 40_000, 65_535, 65_536, 300_000, 2_000_000]

    private static func range(_ index: Int) -> Range<Int> { index * 100..<index * 100 + Self.sizes[index] }

    /// A response with file regions of every size.
    private static func answer(from file: TestFile) -> ByteWriter {
        var writer = ByteWriter()
        for index in Self.sizes.indices {
            writer.writeInt8(Int8(index))
            writer.writeRecords(.file(file.region(Self.range(index))), compact: false)
        }
        writer.writeInt8(99)
        return writer
    }

    /// The expected bytes of this response.
    private static func wire(from file: TestFile) -> [UInt8] {
        var bytes: [UInt8] = []
        for (index, size) in Self.sizes.enumerated() {
            bytes.append(UInt8(index))
            withUnsafeBytes(of: UInt32(size).bigEndian) { bytes.append(contentsOf: $0) }
            bytes.append(contentsOf: file.bytes[Self.range(index)])
        }
        return bytes + [99]
    }

    @Test(
        "regions of every size arrive in order, from the page cache or from the disk", arguments: [0, 1, 2])
    func plain(coolings: Int) throws {
        let test = try TestNetwork()
        let file = try TestFile(count: 2_100_000)
        let handler = TestHandler(reportsSent: true) { _, slot, connection in
            connection.respond(slot, Self.answer(from: file))
        }
        let listener = try test.listen(handler)
        let client = RawClient(port: listener.port)
        let expected = Self.wire(from: file)
        for _ in 0...coolings {
            if coolings > 0 { file.cool() }
            client.send(frame([0]) + frame([1]))
            #expect(client.receiveFrame() == expected)
            #expect(client.receiveFrame() == expected)
        }
    }

    @Test("regions arrive with TLS", arguments: [false, true])
    func secured(isCold: Bool) throws {
        let certificates = try TestCertificates()
        let test = try TestNetwork()
        let file = try TestFile(count: 2_100_000)
        let handler = TestHandler { _, slot, connection in
            connection.respond(slot, Self.answer(from: file))
        }
        var server = TLSConfiguration()
        server.identity = .pemFile(path: try certificates.pem("server"), password: nil)
        let source = try TLSContextSource(server, side: .server)
        let listener = try test.listen(handler) { configuration in
            configuration.security = .ssl
            configuration.tls = source
        }
        if isCold { file.cool() }
        var trusting = TLSConfiguration()
        trusting.trust = .pemFile(path: certificates.path("ca.crt"))
        var configuration = OutgoingConfiguration(host: "127.0.0.1", port: listener.port)
        configuration.tls = try TLSContextSource(trusting, side: .client)
        let client = TestOutgoingHandler { connection in
            for _ in 0..<3 { connection.send(writer(of: ByteSlice([0]))) }
        }
        OutgoingConnection.connect(configuration, network: test.network, handler: client)
        poll(until: "the answers arrived") { client.journal.frames.count == 3 }
        let expected = Self.wire(from: file)
        #expect(client.journal.frames == [expected, expected, expected])
    }

    @Test("a region in memory is sent as slices, also more than one call takes")
    func slices() throws {
        let test = try TestNetwork()
        let bytes = (0..<1000).map { UInt8($0 % 251) }
        let handler = TestHandler { _, slot, connection in
            var writer = ByteWriter()
            let region = FileRegion(owner: SlicedFile(bytes), descriptor: -1, offset: 10, count: 768)
            writer.writeRecords(.file(region), compact: false)
            connection.respond(slot, writer)
        }
        let listener = try test.listen(handler)
        let client = RawClient(port: listener.port)
        client.send(frame([0]))
        let expected: [UInt8] = [0, 0, 3, 0] + Array(bytes[10..<778])
        #expect(client.receiveFrame() == expected)
    }

    @Test("a connection ends while its socket is lent to a busy disk, and the next connection gets only its own bytes")
    func closedWhileLent() throws {
        let test = try TestNetwork(loopCount: 1)
        let file = try TestFile(count: 2_100_000)
        let queue = ReadQueue(pool: test.network.blocking, threadCountMax: 1)
        let isFree = Mutex(false)
        let isBusy = queue.submit { poll(until: "the disk is free") { isFree.withLock { $0 } } }
        try #require(isBusy)
        let handler = TestHandler { request, slot, connection in
            guard let start = request.array.first.map({ Int($0) }), start > 0 else {
                return connection.respond(slot, Self.answer(from: file))
            }
            var writer = ByteWriter()
            writer.writeRecords(.file(queue.adopt(file.region(start..<start + 1000))), compact: false)
            connection.respond(slot, writer)
        }
        let listener = try test.listen(handler)
        let first = RawClient(port: listener.port)
        first.send(frame([1]))
        #expect(first.receive(8).count == 8)
        test.network.closeAccepted { _ in .idle }
        #expect(first.receiveFrame() == nil)

        // The queue leaves the other thread of the pool free.
        let second = RawClient(port: listener.port)
        second.send(frame([0]))
        #expect(second.receiveFrame() == Self.wire(from: file))
        second.send(frame([2]))
        #expect(second.receive(8).count == 8)
        isFree.withLock { $0 = true }
        #expect(second.receive(1000) == Array(file.bytes[2..<1002]))
    }

    @Test("a truncated file closes the connection", arguments: [1_000, 100_000])
    func truncated(size: Int) throws {
        let test = try TestNetwork()
        let file = try TestFile(count: 200_000)
        let handler = TestHandler { _, slot, connection in
            file.truncate(to: size / 2)
            var writer = ByteWriter()
            writer.writeRecords(.file(file.region(0..<size)), compact: false)
            connection.respond(slot, writer)
        }
        let listener = try test.listen(handler)
        let client = RawClient(port: listener.port)
        client.send(frame([0]))
        #expect(client.receiveFrame() == nil)
        poll(until: "the end was reported") { handler.journal.entries.last == .closed(.fileTruncated) }
    }

    @Test("a response is reported as sent only when it is complete")
    func reported() throws {
        let test = try TestNetwork()
        let file = try TestFile(count: 20_000_000)
        let handler = TestHandler(reportsSent: true) { _, slot, connection in
            var writer = ByteWriter()
            writer.writeRecords(.file(file.region(0..<20_000_000)), compact: false)
            connection.respond(slot, writer)
        }
        let listener = try test.listen(handler) { $0.sendBufferBytes = 100_000 }
        let client = RawClient(port: listener.port)
        client.send(frame([0]))
        #expect(client.receive(4_000_000).count == 4_000_000)
        #expect(handler.journal.entries == [.opened, .frame([0])])
        #expect(client.receive(16_000_008).count == 16_000_008)
        poll(until: "the answer was reported") { handler.journal.entries.last == .sent(0) }
    }
}
