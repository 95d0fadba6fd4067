/// For each invariant, the share of the seeds that check it in which it could still fail at the end.
package struct SightTable: Codable, Hashable, Sendable {
    private var seeds: [String: Int] = [:]
    private var sighted: [String: Int] = [:]

    /// A sweep with a lower share fails.
    package static let percentMin = 75
    /// The share of fewer seeds is mostly chance.
    private static let seedsMin = 40

    package init() {}

    /// The table of one seed.
    package init(checked: [Invariant], blind: Set<Invariant>) {
        for invariant in checked {
            self.seeds[invariant.rawValue] = 1
            if !blind.contains(invariant) { self.sighted[invariant.rawValue] = 1 }
        }
    }

    package func adding(_ other: SightTable) -> SightTable {
        var sum = other
        sum.seeds.merge(self.seeds, uniquingKeysWith: +)
        sum.sighted.merge(self.sighted, uniquingKeysWith: +)
        return sum
    }

    /// The invariants whose share is too low.
    package var blind: [Invariant] {
        Invariant.allCases.filter {
            self.seeds[$0.rawValue, default: 0] >= Self.seedsMin && self.percent(of: $0) ?? 0 < Self.percentMin
        }
    }

    /// A heading, and a line for each invariant.
    package var lines: [String] {
        func line(_ cells: String...) -> String {
            zip(cells, [26, 8, 0]).map { $0 + String(repeating: " ", count: max(0, $1 - $0.count)) }.joined()
        }
        return [line("invariant", "seeds", "could still fail at the end")]
            + Invariant.allCases.map {
                line(
                    $0.rawValue, "\(self.seeds[$0.rawValue, default: 0])", self.percent(of: $0).map { "\($0) %" } ?? "-"
                )
            }
    }

    private func percent(of invariant: Invariant) -> Int? {
        self.seeds[invariant.rawValue].map { 100 * self.sighted[invariant.rawValue, default: 0] / max(1, $0) }
    }
}
