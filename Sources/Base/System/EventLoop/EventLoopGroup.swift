import Synchronization

/// Several event loops that share the connections, usually one per core.
package final class EventLoopGroup: Sendable {
    package let loops: [EventLoop]
    private let turn = Atomic<Int>(0)
    private let usedCountMax = Atomic<Int>(.max)

    /// - Parameter count: at least one.
    package init(count: Int, name: String = "loop") throws(SystemError) {
        precondition(count > 0, "a group needs at least one loop")
        var loops: [EventLoop] = []
        for index in 0..<count { loops.append(try EventLoop(name: "\(name)-\(index)")) }
        self.loops = loops
    }

    /// Creates a group of existing loops, at least one.
    package init(_ loops: [EventLoop]) {
        precondition(!loops.isEmpty, "a group needs at least one loop")
        self.loops = loops
    }

    package func start() throws(SystemError) {
        for loop in self.loops { try loop.start() }
    }

    /// Limits `next` to the first `count` loops, at least one. The other loops keep the work that they have.
    package func use(first count: Int) { self.usedCountMax.store(max(1, count), ordering: .relaxed) }

    /// The next loop, round robin.
    package func next() -> EventLoop {
        let turn = self.turn.wrappingAdd(1, ordering: .relaxed).oldValue
        let count = min(self.loops.count, self.usedCountMax.load(ordering: .relaxed))
        return self.loops[Int(UInt(bitPattern: turn) % UInt(count))]
    }

    /// Stops all loops after their queued work and waits for them.
    package func stop() {
        for loop in self.loops { loop.stop() }
        for loop in self.loops { loop.join() }
    }
}
