import Client
import Core
import Testing

@testable import Administration

@Suite("Plans to move replicas between log directories")
struct DirectoryMovePlanTests {
    private typealias Directory = BrokerDirectories.Directory

    private func name(_ index: Int32) -> TopicPartition { TopicPartition(topic: "t", partition: PartitionIndex(index)) }

    private func replica(_ index: Int32, _ size: Int64, isFuture: Bool = false) -> BrokerDirectories.Replica {
        BrokerDirectories.Replica(self.name(index), size: size, isFuture: isFuture)
    }

    private func broker(_ directories: Directory...) -> BrokerDirectories {
        BrokerDirectories(broker: 1, directories: directories)
    }

    @Test("emptying fills the directory with the most room, keeps moves out of it, and cancels those into it")
    func emptying() throws {
        var cordoned = Directory(path: "/d", usableBytes: 1000)
        cordoned.isCordoned = true
        let replicas = [replica(0, 10), replica(1, 60), replica(2, 20), replica(3, 5), replica(4, 1, isFuture: true)]
        let found = self.broker(
            Directory(path: "/a", replicas: replicas),
            Directory(path: "/b", usableBytes: 100, replicas: [replica(3, 1, isFuture: true), replica(4, 9)]),
            Directory(path: "/c", usableBytes: 55), cordoned)
        let plan = try DirectoryMovePlan(emptying: "/a/", in: found)
        #expect(plan.moves.map { "\($0.source)\($0.target)" } == ["/a/b", "/a/b", "/a/c", "/a/b", "/b/b"])
        #expect(plan.size == 95)
    }

    @Test("a plan that cannot work is refused")
    func refusals() {
        let source = Directory(path: "/a", replicas: [replica(0, 10)])
        let small = self.broker(source, Directory(path: "/b", usableBytes: 9))
        let invalid = ClientError(.invalidArgument, "")
        #expect(throws: invalid) { try DirectoryMovePlan(emptying: "/a", in: self.broker(source)) }
        #expect(throws: invalid) { try DirectoryMovePlan(emptying: "/a", in: small) }
        #expect(throws: invalid) { try DirectoryMovePlan(emptying: "/x", in: small) }
        #expect(throws: invalid) { try DirectoryMovePlan(moving: [self.name(0)], to: "/b", in: small) }
        #expect(throws: invalid) { try DirectoryMovePlan(moving: [self.name(1)], to: "/a", in: small) }
    }

    @Test("the progress tells running, finished and abandoned moves apart")
    func progress() throws {
        let before = self.broker(
            Directory(path: "/a", replicas: (0..<4).map { replica($0, 10) }), Directory(path: "/b"))
        let plan = try DirectoryMovePlan(moving: (0..<4).map(self.name), to: "/b", in: before)
        var expected = DirectoryMovePlan.Progress()
        (expected.running, expected.givenUp, expected.bytesLeft) = ([self.name(0)], [self.name(1)], 6)
        let later = self.broker(
            Directory(path: "/a", replicas: [replica(0, 10), replica(1, 10)]),
            Directory(path: "/b", replicas: [replica(0, 4, isFuture: true), replica(2, 10)]))
        #expect(plan.progress(in: later) == expected)
    }
}
