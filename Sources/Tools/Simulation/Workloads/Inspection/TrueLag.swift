import Core
import Inspection

/// The most that a group can have left unread when a rule fired for it.
struct TrueLag {
    var records: [TopicPartition: Int64]
    /// The time since the group had read everything.
    var age: Interval
    /// Whether the inspector has seen the group without lag. Otherwise it has to believe old timestamps.
    var isWitnessed: Bool
    /// The partition that the group has left, and whether it has a member; nil if faults may hide that.
    var move: (left: TopicPartition, hasMember: Bool)?

    /// Unordered timestamps are at most so much before their time, which an inspector cannot tell from a slow producer.
    static let disorder = Interval.milliseconds(500)

    /// Why the finding of a rule is false; nil if it may be true.
    func objection(to seen: Observation, of measure: AlertRule.Measure) -> String? {
        guard let (partition, count) = self.records.first(where: { seen.cause.contains(Wording.partition($0.key)) }),
            count > 0
        else { return "that partition has no unread records" }
        guard let amount = Self.amount(in: seen.value) else { return "it states no lag" }
        if measure == .records {
            let total = self.records.values.reduce(0, +)
            if amount > total { return "at most \(total) records are unread" }
        } else if measure == .stalled || self.isWitnessed, amount > (self.age + Self.disorder).milliseconds {
            return "the group had read everything \(self.age.milliseconds) ms earlier"
        }
        guard let move = self.move, move.left == partition else { return nil }
        let remedy = move.hasMember ? "delete-offsets" : "Start its consumers"
        return seen.remedy.contains(remedy) ? nil : "no member reads that topic, so the remedy is '\(remedy)'"
    }

    /// The first number of a text; in milliseconds if it is a time.
    private static func amount(in text: String) -> Int64? {
        let units: [Substring: Int64] = ["s": 1000, "min": 60_000, "h": 3_600_000, "days": 86_400_000]
        let words = text.filter { $0 != "," }.split(separator: " ")
        return zip(words, words.dropFirst()).compactMap { word, unit in Int64(word).map { $0 * (units[unit] ?? 1) } }
            .first
    }
}
