import Core
import Testing

@testable import Mirroring

private func partition(_ index: Int32) -> TopicIDPartition {
    TopicIDPartition(topicID: .zero, partition: PartitionIndex(index))
}

/// A stage with commits at the offsets from 1 on. They are of producer 7, unless `producers` names others.
private func stage(
    _ index: Int32, times: [Timestamp], producers: [ProducerID] = [], open: [ProducerID] = [],
    state: StageReport.State = .current, hasOwnEpoch: Bool = false
) -> StageReport {
    var report = StageReport(id: partition(index), leaderEpoch: 0, state: state)
    report.openProducers = open
    report.commits = times.enumerated().map { position, time in
        StagedCommit(
            offset: Offset(Int64(position + 1)), producer: producers.isEmpty ? 7 : producers[position],
            epoch: hasOwnEpoch ? Int32(position) : 0, time: time, hasOwnEpoch: hasOwnEpoch)
    }
    return report
}

/// How many commits of each stage are released.
private func released(_ stages: StageReport..., earlier: [StageReport]? = nil) -> [Int64] {
    let releases = CommitCut(stages, earlier: earlier ?? stages).releases
    return stages.map { stage in releases.first { $0.id == stage.id }?.lastOffset.rawValue ?? 0 }
}

struct CommitCutTests {
    @Test("a commit is released when it was seen before the round, and its producer has no open records")
    func whole() {
        #expect(released(stage(0, times: [100]), stage(1, times: [100])) == [1, 1])
        #expect(released(stage(0, times: [100]), stage(1, times: []), earlier: []) == [0, 0])
        #expect(released(stage(0, times: [100]), stage(1, times: [], open: [7])) == [0, 0])
        #expect(released(stage(0, times: [100]), stage(1, times: [], open: [8])) == [1, 0])
    }

    @Test("open records belong to the next transaction if a later record of the producer was seen before the round")
    func next() {
        let (followed, other) = (stage(0, times: [100], open: [7]), stage(1, times: [], open: [7]))
        #expect(released(followed, other) == [1, 0])
        #expect(released(followed, other, earlier: [stage(0, times: [100])]) == [0, 0])
        #expect(released(stage(0, times: [100, 105]), stage(1, times: [100], open: [7])) == [1, 1])
    }

    @Test("a transaction waits everywhere if one of its markers is behind a commit that waits")
    func prefix() {
        let first = stage(0, times: [100, 101], producers: [7, 8])
        let second = stage(1, times: [101, 102], producers: [8, 9])
        #expect(released(first, second, stage(2, times: [], open: [7])) == [0, 0, 0])
        #expect(released(first, second, stage(2, times: [], open: [9])) == [2, 1, 0])
    }

    @Test("a producer's transaction waits for its earlier one")
    func order() {
        let first = stage(0, times: [100, 101], producers: [8, 7])
        #expect(released(first, stage(1, times: [200], open: [8])) == [0, 0])
    }

    @Test("Kafka's markers of one transaction stay together, by their epoch or by the pauses between them")
    func kafka() {
        #expect(released(stage(0, times: [100, 110]), stage(1, times: [102], open: [7])) == [1, 1])
        #expect(released(stage(0, times: [100]), stage(1, times: [102]), stage(2, times: [], open: [7])) == [0, 0, 0])
        let (early, late) = (stage(0, times: [100], hasOwnEpoch: true), stage(1, times: [900], hasOwnEpoch: true))
        #expect(released(early, late, stage(2, times: [], open: [7])) == [0, 0, 0])
    }

    @Test("an endless chain of guessed transactions holds up only its last half second")
    func chain() {
        // A producer's second marker follows the first one of the next producer.
        var times: [[Timestamp]] = [[], []]
        var producers: [[ProducerID]] = [[], []]
        for index in 0..<100 {
            for (side, delay) in [(index % 2, 0), (1 - index % 2, 15)] {
                let time = Timestamp(Int64(10 * index + delay))
                let position = times[side].count { $0 < time }
                times[side].insert(time, at: position)
                producers[side].insert(ProducerID(Int64(index)), at: position)
            }
        }
        let first = stage(0, times: times[0], producers: producers[0])
        let second = stage(1, times: times[1], producers: producers[1])
        #expect(released(first, second, stage(2, times: [], open: [99])) == [47, 48, 0])
    }

    @Test("a backlog is released up to the newest marker of a full stage")
    func backlog() {
        #expect(released(stage(0, times: [100, 200], state: .full), stage(1, times: [100, 200, 300])) == [2, 2])
        let open = stage(0, times: [100, 200], open: [7], state: .full)
        #expect(released(open, stage(1, times: [100, 200, 300])) == [1, 1])
    }

    @Test("full stages that wait for each other are released, but not past a doubt that time will end")
    func deadlock() {
        let first = stage(0, times: [100], open: [8], state: .full)
        #expect(released(first, stage(1, times: [100], producers: [8], open: [7], state: .full)) == [1, 1])
        #expect(released(first, stage(1, times: [], open: [7])) == [0, 0])
    }

    @Test("the offsets of groups advance although some commit is always staged")
    func heldOffsets() {
        var held = HeldOffsets()
        func exchange(_ offset: Offset, staged: Range<Int>) -> Offset? {
            var response = CommitResponse()
            response.stages = [stage(0, times: [100, 200, 300, 400])]
            response.stages[0].commits = Array(response.stages[0].commits[staged])
            let name = TopicPartition(topic: "t", partition: 0)
            return held.exchange(["g": [name: GroupPosition(offset)]], behind: [response])["g"]?[name]?.offset
        }
        #expect(exchange(10, staged: 0..<2) == nil)
        #expect(exchange(20, staged: 1..<3) == nil)
        #expect(exchange(30, staged: 2..<3) == 10)
        #expect(exchange(40, staged: 3..<4) == 30)
    }

    @Test("a round waits for each partition and its present leader, and names the one that it waits for")
    func rounds() {
        var rounds = CommitRounds(link: 1, firstRound: 0)
        let start = Instant(nanoseconds: 0)
        func receive(_ second: StageReport, epoch: LeaderEpoch = 0) -> Int {
            let partitions = [(id: partition(0), leaderEpoch: LeaderEpoch(0)), (id: partition(1), leaderEpoch: epoch)]
            _ = rounds.received([stage(0, times: [100]), second], partitions: partitions, now: start)
            return rounds.request.releases.count
        }
        #expect(receive(stage(1, times: [])) == 0)
        #expect(receive(stage(1, times: [], state: .behind)) == 0)
        #expect(receive(stage(1, times: [], state: .refused)) == 0)
        #expect(receive(stage(1, times: []), epoch: 1) == 0)
        #expect(rounds.obstacle(now: start) == nil)
        #expect(rounds.obstacle(now: start + .seconds(5))?.id == partition(1))
        #expect(receive(stage(1, times: [100])) == 2)
        #expect(rounds.obstacle(now: start + .seconds(5)) == nil)
        _ = rounds.received([], partitions: [], now: start + .seconds(5))
        #expect(rounds.request == CommitRequest(.rounds, link: 1))
    }
}
