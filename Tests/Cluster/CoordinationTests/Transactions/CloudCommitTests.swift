import Core
import Metadata
import Testing

@testable import Coordination

/// Commits of transactions that have a cloud partition.
struct CloudCommitTests {
    private static let versions: [Int16] = [0, 2]
    private let producer = TransactionalProducer.of(1001, 0)
    private let busy = TransactionAnswer.refused(.concurrentTransactions)

    private func coordinator(version: Int16) -> Coordinator {
        var coordinator = Coordinator()
        _ = coordinator.initialize("t")
        _ = coordinator.add("t", self.producer, .a0, .b0, version: version)
        return coordinator
    }

    private func success(_ version: Int16) -> TransactionAnswer { .producer(.of(1001, version >= 2 ? 1 : 0)) }

    @Test("A commit is acknowledged once, when its markers are written", arguments: Self.versions)
    func awaitsMarkers(version: Int16) {
        var coordinator = self.coordinator(version: version)
        coordinator.endInCloud("t", self.producer, version: version)
        coordinator.answerMarkers(.unreachable)
        coordinator.advance(milliseconds: 20)
        #expect(coordinator.cloudAnswers == [])
        coordinator.answerMarkers()
        #expect(coordinator.cloudAnswers == [self.success(version)])
        coordinator.advance(milliseconds: 5000)
        #expect(coordinator.cloudAnswers == [self.success(version)])
        #expect(coordinator.machine.waitingCommits.isEmpty && coordinator.machine.commitDeadlines.first == nil)
    }

    @Test("An abort does not wait", arguments: Self.versions)
    func abort(version: Int16) {
        var coordinator = self.coordinator(version: version)
        coordinator.endInCloud("t", self.producer, isCommit: false, version: version)
        #expect(coordinator.cloudAnswers == [self.success(version)])
    }

    @Test("After five seconds the producer must ask again, until the commit is complete", arguments: Self.versions)
    func overdue(version: Int16) {
        var coordinator = self.coordinator(version: version)
        coordinator.endInCloud("t", self.producer, version: version)
        coordinator.advance(milliseconds: 4999)
        #expect(coordinator.cloudAnswers == [])
        coordinator.advance(milliseconds: 1)
        coordinator.endInCloud("t", self.producer, version: version)
        coordinator.answerMarkers()
        #expect(coordinator.cloudAnswers == [self.busy, self.busy])
        coordinator.endInCloud("t", self.producer, version: version)
        #expect(coordinator.cloudAnswers == [self.busy, self.busy, self.success(version)])
    }

    @Test("The deadline of an earlier commit does not end the wait of the next")
    func earlierDeadline() {
        var coordinator = self.coordinator(version: 0)
        coordinator.endInCloud("t", self.producer, version: 0)
        coordinator.answerMarkers()
        coordinator.advance(milliseconds: 4000)
        _ = coordinator.add("t", self.producer, .a0, version: 0)
        coordinator.endInCloud("t", self.producer, version: 0)
        coordinator.advance(milliseconds: 4000)
        #expect(coordinator.cloudAnswers == [self.success(0)])
    }

    @Test("A retry and a new producer do not disturb a waiting commit", arguments: Self.versions)
    func otherRequests(version: Int16) {
        var coordinator = self.coordinator(version: version)
        coordinator.endInCloud("t", self.producer, version: version)
        #expect(coordinator.end("t", self.producer, isCommit: true, version: version) == self.busy)
        #expect(coordinator.initialize("t") == self.busy)
        coordinator.answerMarkers()
        #expect(coordinator.cloudAnswers == [self.success(version)])
    }

    @Test("A new coordinator acknowledges a retry only after it has written the markers", arguments: Self.versions)
    func newCoordinator(version: Int16) throws {
        var coordinator = self.coordinator(version: version)
        coordinator.endInCloud("t", self.producer, version: version)
        try coordinator.failOver()
        coordinator.endInCloud("t", self.producer, version: version)
        coordinator.answerMarkers()
        coordinator.endInCloud("t", self.producer, version: version)
        #expect(coordinator.cloudAnswers == [self.busy, self.success(version)])
    }

    @Test("A commit that the log has refused is not acknowledged by a later abort")
    func refusedCommit() {
        var coordinator = self.coordinator(version: 2)
        coordinator.isLogFull = true
        coordinator.endInCloud("t", self.producer, version: 2)
        coordinator.isLogFull = false
        _ = coordinator.end("t", self.producer, isCommit: false)
        coordinator.answerMarkers()
        #expect(coordinator.cloudAnswers == [])
    }
}
