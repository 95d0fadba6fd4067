import Core
import Replicas
import Testing

@Suite("The order and the pace of moves between log directories")
struct ReplicaMovesTests {
    private let one = Self.id(1)
    private let two = Self.id(2)
    private let source = KafkaUUID(high: 1, low: 1)
    private let target = KafkaUUID(high: 1, low: 2)
    private let now = Instant(nanoseconds: 0)
    private let step = ReplicaMoves.stepBytesMax

    private static func id(_ index: Int32) -> TopicIDPartition {
        TopicIDPartition(topicID: TopicID(KafkaUUID(high: 7, low: 7)), partition: PartitionIndex(index))
    }

    @Test("a copy replaces its original only when it has caught up and the metadata names its directory")
    func agreement() {
        var moves = ReplicaMoves(workingCountMax: 1)
        #expect(moves.begin(one, target: target, isNamed: false, now: now) == [.copy(one, bytesMax: step)])
        #expect(moves.copied(one, bytes: step, isCaughtUp: false, now: now) == [.copy(one, bytesMax: step)])
        #expect(moves.announcedDirectory(of: one) == nil)
        #expect(moves.copied(one, bytes: 5, isCaughtUp: true, now: now) == [.announce(one, directory: target)])
        #expect(moves.announcedDirectory(of: one) == target)
        #expect(moves.metadataNames(source, of: one, now: now) == [])
        #expect(moves.metadataNames(target, of: one, now: now) == [.copy(one, bytesMax: step)])
        #expect(moves.copied(one, bytes: 5, isCaughtUp: true, now: now) == [.swap(one)])
        // The swap finds the copy too far behind.
        #expect(moves.copied(one, bytes: 5, isCaughtUp: false, now: now) == [.copy(one, bytesMax: step)])
        #expect(moves.copied(one, bytes: 5, isCaughtUp: true, now: now) == [.swap(one)])
        #expect(moves.end(one, isSwapped: true, now: now) == [])
    }

    @Test("a move that the controller knows of is withdrawn when it is given up")
    func withdrawal() {
        var moves = ReplicaMoves(workingCountMax: 1)
        _ = moves.begin(one, target: target, isNamed: false, now: now)
        #expect(moves.end(one, isSwapped: false, now: now) == [])
        #expect(
            moves.begin(one, target: target, isNamed: true, now: now) == [
                .announce(one, directory: target), .copy(one, bytesMax: step),
            ])
        // An older report has overtaken it.
        #expect(moves.metadataNames(source, of: one, now: now) == [])
        #expect(moves.copied(one, bytes: 5, isCaughtUp: true, now: now) == [])
        #expect(moves.end(one, isSwapped: false, now: now) == [.withdraw(one)])
        #expect(moves.announcedDirectory(of: one) == nil)
    }

    @Test("one replica is finished before the next begins, but one that waits for the controller holds up no other")
    func order() {
        var moves = ReplicaMoves(workingCountMax: 1)
        _ = moves.begin(one, target: target, isNamed: false, now: now)
        #expect(moves.begin(two, target: target, isNamed: false, now: now) == [])
        #expect(moves.copied(one, bytes: step, isCaughtUp: false, now: now) == [.copy(one, bytesMax: step)])
        #expect(
            moves.copied(one, bytes: 5, isCaughtUp: true, now: now) == [
                .announce(one, directory: target), .copy(two, bytesMax: step),
            ])
        #expect(moves.metadataNames(target, of: one, now: now) == [])
        #expect(moves.end(two, isSwapped: false, now: now) == [.copy(one, bytesMax: step)])
    }

    @Test("the throttle paces the steps, and a new one applies at once")
    func throttle() {
        var moves = ReplicaMoves(workingCountMax: 1)
        #expect(moves.setThrottle(bytesPerSecond: 40_000, now: now) == [])
        #expect(moves.begin(one, target: target, isNamed: false, now: now) == [.copy(one, bytesMax: 10_000)])
        let later = now + .milliseconds(250)
        #expect(moves.copied(one, bytes: 10_000, isCaughtUp: false, now: now) == [.setTimer(later)])
        #expect(moves.begin(two, target: target, isNamed: false, now: now) == [])
        #expect(moves.timerFired(now: later) == [.copy(one, bytesMax: 10_000)])
        #expect(moves.copied(one, bytes: 80_000, isCaughtUp: false, now: later) == [.setTimer(later + .seconds(2))])
        #expect(moves.setThrottle(bytesPerSecond: nil, now: later) == [.copy(one, bytesMax: step)])
    }

    @Test("a step that could not read is repeated after a pause")
    func truncating() {
        var moves = ReplicaMoves(workingCountMax: 1)
        _ = moves.begin(one, target: target, isNamed: false, now: now)
        #expect(moves.copied(one, bytes: 0, isCaughtUp: false, now: now) == [.setTimer(now + .milliseconds(10))])
    }

    @Test("only the latest preferred directories are remembered")
    func preferredDirectories() {
        func name(_ index: Int) -> TopicPartition {
            TopicPartition(topic: "t", partition: PartitionIndex(Int32(index)))
        }
        var preferred = PreferredDirectories()
        let (kept, count) = (PreferredDirectories.keptCount, 3 * PreferredDirectories.keptCount + 5)
        for index in 0..<count { preferred.add(name(index), directory: index % 3) }
        preferred.add(TopicPartition(topic: String(repeating: "x", count: 250), partition: 0), directory: 0)
        #expect(preferred.count == kept + 5)
        #expect(preferred.take(name(0)) == nil)
        preferred.add(name(count - kept), directory: 7)
        #expect([preferred.take(name(count - kept)), preferred.take(name(count - kept))] == [7, nil])
    }
}
