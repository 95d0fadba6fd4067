package import Core

/// The responses to the members of a group, with the invariants that they must fulfil: a partition has one owner in
/// each generation, and a committed offset stays until it is replaced by a later one.
package struct GroupLedger {
    /// A committed offset of a partition, ordered by generation and then by the order in which the owner sent it.
    package struct Commit: Hashable, Sendable {
        package let partition: TopicPartition
        package let offset: Offset
        package let generation: Int32
        fileprivate let number: Int
        /// The latest generation known to any member when the request was sent.
        fileprivate let newestGeneration: Int32
    }

    /// The result of a commit, as far as its sender knows.
    package enum Outcome: Sendable {
        case acknowledged
        /// The coordinator has rejected the commit.
        case refused
        /// The result is unknown, but the coordinator has responded. Later commits are therefore stored after this one.
        case undecided
    }

    private struct Standing {
        /// The latest generation in which the partition was assigned.
        var generation: Int32 = -1
        /// The last offset that is certainly committed; nil if there is none.
        var known: Commit?
        /// Commits that may be stored now or later.
        var possible: [Commit] = []
        /// The commits in `possible` with a response. They are stored before all later commits or not at all.
        var answered: Set<Commit> = []
    }

    package let group: String
    private let isIncremental: Bool
    private let hasTasks: Bool
    /// The latest generation in which a member has received its assignment.
    package private(set) var newestGeneration: Int32 = -1
    private var owners: [Int32: [TopicPartition: String]] = [:]
    private var standings: [TopicPartition: Standing] = [:]
    private var commitCount = 0

    /// - Parameters:
    ///   - isIncremental: whether members keep their partitions while others move (KIP-848). The generation of a
    ///     partition is then the member epoch in which its owner got it.
    ///   - hasTasks: whether each partition stands for a task of a streams group.
    package init(group: String, isIncremental: Bool = false, hasTasks: Bool = false) {
        self.hasTasks = hasTasks
        self.isIncremental = isIncremental
        self.group = group
    }

    /// A member has received its assignment.
    package mutating func assigned(
        _ partitions: [TopicPartition], to member: String, in generation: Int32
    ) throws(Violation) {
        self.newestGeneration = max(self.newestGeneration, generation)
        for partition in partitions {
            let owner = self.owners[generation]?[partition]
            guard owner == nil || owner == member else {
                throw Violation(
                    self.hasTasks ? .oneRunner : .oneOwner,
                    "\(self.group) gave \(partition) to \(owner ?? "") and \(member) in generation \(generation)")
            }
            self.owners[generation, default: [:]][partition] = member
            let newest = max(generation, self.currentGeneration(of: partition))
            self.standings[partition, default: Standing()].generation = newest
        }
    }

    /// A member sends a commit. It may be stored at any time until `ended` is called.
    package mutating func commit(_ offset: Offset, of partition: TopicPartition, in generation: Int32) -> Commit {
        self.commitCount += 1
        let commit = Commit(
            partition: partition, offset: offset, generation: generation, number: self.commitCount,
            newestGeneration: self.currentGeneration(of: partition))
        self.standings[partition, default: Standing()].possible.append(commit)
        return commit
    }

    /// The coordinator has responded to a commit.
    package mutating func ended(_ commit: Commit, _ outcome: Outcome) throws(Violation) {
        var standing = self.standings[commit.partition] ?? Standing()
        defer { self.standings[commit.partition] = standing }
        switch outcome {
        case .undecided: standing.answered.insert(commit)
        case .refused: standing.possible.removeAll { $0 == commit }
        case .acknowledged:
            if commit.generation < commit.newestGeneration {
                throw Violation(
                    self.hasTasks ? .oneRunner : .keptCommits,
                    "\(self.group) accepted a commit of generation \(commit.generation) for \(commit.partition) in generation "
                        + "\(commit.newestGeneration)")
            }
            standing.possible.removeAll { $0 == commit }
            guard standing.known.map({ Self.isBefore($0, commit) }) ?? true else { return }
            standing.known = commit
            let answered = standing.answered
            standing.possible.removeAll {
                $0.generation < commit.generation || (answered.contains($0) && Self.isBefore($0, commit))
            }
        }
    }

    /// A member has fetched the committed offset of a partition after it was assigned.
    ///
    /// - Parameters:
    ///   - offset: the offset; -1 if none is committed.
    ///   - isAdded: whether the partition was added to its topic, so that the coordinator may have stored its start.
    ///   - isOwed: whether the group had offsets for the topic at that time, so that it must not read -1.
    package mutating func read(
        _ offset: Offset, of partition: TopicPartition, in generation: Int32, isAdded: Bool = false,
        isOwed: Bool = false
    ) throws(Violation) {
        if isOwed, offset < 0 {
            throw Violation(
                .keptCommits, "\(self.group) has offsets for the topic, but none for the added \(partition)")
        }
        // The response may be older than commits of later owners.
        guard generation == self.currentGeneration(of: partition) else { return }
        var standing = self.standings[partition] ?? Standing()
        let isKnown = offset == standing.known?.offset ?? .unknown
        let isStart = isAdded && offset == 0 && standing.known == nil
        guard isKnown || isStart || standing.possible.contains(where: { $0.offset == offset }) else {
            let known = standing.known.map { "\($0.offset) of generation \($0.generation)" } ?? "nothing"
            throw Violation(
                .keptCommits,
                "\(self.group) has \(offset) for \(partition) in generation \(generation); committed is \(known), possibly "
                    + "\(standing.possible.map(\.offset))")
        }
        // The coordinator rejects commits of older generations from now on, so this offset stays.
        standing.possible.removeAll { $0.generation < generation }
        if offset >= 0, !isKnown || standing.known?.generation != generation {
            self.commitCount += 1
            standing.known = Commit(
                partition: partition, offset: offset, generation: generation, number: self.commitCount,
                newestGeneration: generation)
        }
        self.standings[partition] = standing
    }

    private func currentGeneration(of partition: TopicPartition) -> Int32 {
        self.isIncremental ? self.standings[partition]?.generation ?? -1 : self.newestGeneration
    }

    private static func isBefore(_ one: Commit, _ other: Commit) -> Bool {
        (one.generation, one.number) < (other.generation, other.number)
    }
}
