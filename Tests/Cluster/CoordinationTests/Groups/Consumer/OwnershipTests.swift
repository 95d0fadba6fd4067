import Coordination
import Core
import Messages
import Metadata
import Simulation
import TestSupport
import Testing

/// Random histories of a group whose protocols, subscriptions, partition counts and coordinator change at any moment.
struct OwnershipTests {
    @Test("No partition has two owners, in a settled group none lacks one, and no member gets a fatal error")
    func randomChanges() throws {
        for seed in 1...scaled(40, thorough: 1500) as ClosedRange<UInt64> {
            do {
                try ChangingGroup(seed: seed).run()
            } catch let flaw as ChangingGroup.Flaw {
                Issue.record("seed \(seed): \(flaw.text)")
            }
        }
    }
}

/// Members that act often enough to keep their sessions. A stopped member owns nothing.
private final class ChangingGroup {
    struct Flaw: Error {
        let text: String
    }

    private struct Member {
        var consumer: ChangingConsumer
        var isRunning = true
        var call: CallID?
    }

    private let harness: GroupHarness
    private var configuration = GroupConfiguration()
    private var random: SeededRandom
    private var members: [Member] = []
    private let styles: [ChangingConsumer.Style]
    private var partitionCounts = [4, 2]
    private var lastChanges: [String] = []

    private static let topics = ["a", "b"]
    /// A group with one member of the consumer protocol is a consumer group, so an even mix has few classic rebalances.
    private static let mostlyClassic = [ChangingConsumer.Style](repeating: .cooperative, count: 4) + [.incremental]
    private static let mixes = [ChangingConsumer.Style.allCases, mostlyClassic, mostlyClassic, [.incremental]]

    init(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        self.configuration.migrationPolicy = Int.random(in: 0..<4, using: &random) == 0 ? .upgrade : .bidirectional
        self.harness = GroupHarness(self.configuration)
        self.styles = Self.mixes[Int(seed) % Self.mixes.count]
        for index in 0..<3 {
            var consumer = ChangingConsumer(
                "m\(index)", of: "g", isStatic: Bool.random(using: &random), sessionTimeout: .seconds(30))
            consumer.subscribe(among: Self.topics, using: &random)
            _ = consumer.restart(among: self.styles, using: &random)
            self.members.append(Member(consumer: consumer))
        }
        self.random = random
        try self.publishTopics()
    }

    private var running: [ChangingConsumer] { self.members.filter(\.isRunning).map(\.consumer) }

    /// Short bursts of changes, because a later change often repairs what an earlier one has broken.
    func run() throws {
        for _ in 0..<12 {
            // This member is slow to read its response.
            var slow: Int?
            for _ in 0..<Int.random(in: 1...20, using: &self.random) {
                if self.happens(oneIn: 5) { slow = self.members.indices.randomElement(using: &self.random) }
                if self.happens(oneIn: 3) { try self.change() }
                for index in self.members.indices.shuffled(using: &self.random) {
                    if index == slow, self.members[index].call != nil { continue }
                    for _ in 0..<Int.random(in: 0...3, using: &self.random) {
                        try self.act(index, losesResponse: self.happens(oneIn: 20))
                    }
                }
                self.harness.advance(.milliseconds(Int64.random(in: 0...400, using: &self.random)))
            }
            try self.settle()
        }
    }

    /// Waits until all partitions have had owners for some rounds. The sessions of stopped members expire meanwhile.
    private func settle() throws {
        var calmCount = 0
        for _ in 0..<150 where calmCount < 6 {
            for index in self.members.indices { try self.act(index, losesResponse: false) }
            self.harness.advance(.seconds(2))
            calmCount = self.running.unownedPartition(in: self.harness.image) == nil ? calmCount + 1 : 0
        }
        try self.check(self.running.unownedPartition(in: self.harness.image))
    }

    private func change() throws {
        let index = Int.random(in: self.members.indices, using: &self.random)
        switch Int.random(in: 0..<10, using: &self.random) {
        case 0..<(self.styles.count > 1 ? 6 : 2):
            if let farewell = self.members[index].consumer.restart(among: self.styles, using: &self.random) {
                _ = self.harness.send(farewell)
            }
            self.members[index].call = nil
            self.members[index].isRunning = !self.happens(oneIn: 4)
            let (consumer, isRunning) = (self.members[index].consumer, self.members[index].isRunning)
            let kind = consumer.isStatic ? "static" : "dynamic"
            self.lastChanges.append("\(kind) \(consumer.name) \(isRunning ? "restarts as \(consumer.style)" : "stops")")
        case ..<8:
            self.members[index].consumer.subscribe(among: Self.topics, using: &self.random)
            self.lastChanges.append("m\(index) subscribes to \(self.members[index].consumer.topics)")
        case 8:
            self.partitionCounts[Int.random(in: 0...1, using: &self.random)] += 1
            try self.publishTopics()
            self.lastChanges.append("a topic grows")
        default:
            try self.harness.takeOver(self.configuration)
            for index in self.members.indices where self.members[index].call != nil { try self.answer(index, nil) }
            self.lastChanges.append("the coordinator changes")
        }
    }

    /// Sends the member's next request, or reads the response to its last one.
    private func act(_ index: Int, losesResponse: Bool) throws {
        guard self.members[index].isRunning else { return }
        guard let call = self.members[index].call else {
            self.members[index].call = self.harness.send(self.members[index].consumer.nextRequest(self.harness.image))
            return
        }
        if losesResponse {
            try self.answer(index, nil)
        } else if let answer = self.harness.answer(to: call) {
            try self.answer(index, answer)
        }
    }

    private func answer(_ index: Int, _ answer: GroupAnswer?) throws {
        self.members[index].call = nil
        if case .fail(let error) = self.members[index].consumer.receive(answer, self.harness.image) {
            try self.check("m\(index) got the fatal error \(error)")
        }
        try self.check(self.running.sharedPartition)
        guard case .consumerHeartbeat(_, let patterns)? = answer, !patterns.isEmpty else { return }
        let resolved = patterns.map { pattern in
            let names = pattern.split(separator: "|").map(String.init)
            return ResolvedTopicPattern(expression: pattern, topics: names.filter(Self.topics.contains))
        }
        _ = self.harness.send(.resolvePatterns(group: "g", resolved, version: self.harness.image.lastOffset))
    }

    private func check(_ flaw: String?) throws {
        guard let flaw else { return }
        throw Flaw(text: "\(flaw), after \(self.lastChanges.suffix(5).joined(separator: "; "))")
    }

    private func publishTopics() throws {
        try self.harness.createTopics(["a": self.partitionCounts[0], "b": self.partitionCounts[1]])
    }

    private func happens(oneIn count: Int) -> Bool { Int.random(in: 0..<count, using: &self.random) == 0 }
}
