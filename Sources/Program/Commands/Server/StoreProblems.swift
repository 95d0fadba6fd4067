package import Core

/// The problems of a broker with its object store, as `/health` shows them.
package struct StoreProblems {
    /// Each partition can have a problem, and probes ask every few seconds.
    private static let othersMax = 20

    private let all: [String]

    package init(_ all: [String]) {
        self.all = all
    }

    /// The first problem, with the number of the others and where to find them; nil if there is none.
    package var reason: String? {
        guard let first = self.all.first, self.all.count > 1 else { return self.all.first }
        return "\(first). Other problems: \(self.all.count - 1); 'otherReasons' has up to \(Self.othersMax), and the "
            + "broker's log has each as 'problem with the object store'"
    }

    /// The further members of the response.
    package var facts: [JSONValue.Member] {
        let others = self.all.dropFirst().prefix(Self.othersMax).map { JSONValue.string($0) }
        return others.isEmpty ? [] : [JSONValue.Member(name: "otherReasons", value: .array(others))]
    }
}
