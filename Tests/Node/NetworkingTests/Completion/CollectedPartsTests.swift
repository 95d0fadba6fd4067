import Core
import Networking
import System
import Testing

@Suite("The results of several calls")
struct CollectedPartsTests {
    /// The parts with which a collection completes, if those at `places` arrive in this order.
    private static func collect(_ places: [Int], of count: Int, within timeout: Interval) async throws -> [Int?]? {
        let loops = try EventLoopGroup(count: 1, name: "test")
        try loops.start()
        let loop = loops.loops[0]
        defer { loop.stop() }
        return await awaitCompletion(ifDropped: [Int?]?.none) { completion in
            loop.execute {
                let collected = CollectedParts<Int?>(count: count, within: timeout, on: loop) { completion($0) }
                for (turn, place) in places.enumerated() { collected.add(turn == 0 ? nil : turn, at: place) }
            }
        }
    }

    @Test("the first part for each place counts, also if it is nil, and the timeout ends the wait for the others")
    func order() async throws {
        let found = [
            try await Self.collect([2, 2, 0, 1], of: 3, within: .seconds(3600)),
            try await Self.collect([], of: 0, within: .seconds(3600)),
            try await Self.collect([2, 0], of: 3, within: .milliseconds(1)),
        ]
        let expected: [[Int?]?] = [[2, 3, nil], [], [1, nil]]
        #expect(found == expected)
    }

    @Test("a call does not wait for those before it, and the results keep the order of the elements")
    func concurrently() async {
        let (events, second) = AsyncStream<Void>.makeStream()
        let found = await ["first", "second"].concurrentMap { name in
            if name == "second" { second.finish() } else { for await _ in events {} }
            return name
        }
        #expect(found == ["first", "second"])
    }
}
