package import Core
package import Messages
import Wire

extension MetadataImage {
    package var position: MetadataPosition {
        let term = self.term.map { MetadataPosition.Term(number: $0.number, id: $0.id) }
        return MetadataPosition(offset: self.lastOffset, term: term, plan: self.quorumLineage.plans.last)
    }

    /// Whether the history of this metadata passes through `position`, before `endOffset`. A recovery or a restore stands in
    /// for all that came before it, because the operator has chosen it.
    package func contains(_ position: MetadataPosition, before endOffset: Offset) -> Bool {
        if MetadataLeap.separates(position.offset, from: endOffset) { return true }
        guard position.offset < endOffset else { return false }
        guard let seen = position.term else { return true }
        guard self.storedTerm(seen.number)?.id == seen.id else { return false }
        return position.offset <= self.storedTerm(seen.number + 1)?.previousEnd ?? endOffset
    }

    /// The records with which the active controller begins its term. There are none before the first term, unless brokers
    /// exist and all nodes run this release.
    package func recordsOfNewTerm(random: UInt64) -> [MetadataRecord] {
        guard self.term != nil || (self.isUpgraded && !self.brokers.isEmpty) else { return [] }
        let term = QuorumTerm(
            number: (self.term?.number ?? 0) + 1, id: Int64(random >> 2), previousID: self.term?.id ?? 0,
            previousEnd: self.lastOffset)
        let resource = QuorumLineage.resource
        var records: [MetadataRecord] = [
            .config(resource.record(key: QuorumTerm.key(term.number), value: term.hexadecimal))
        ]
        if term.number > QuorumTerm.countMax {
            records.append(.config(resource.record(key: QuorumTerm.key(term.number - QuorumTerm.countMax), value: nil)))
        }
        return records
    }

    private func storedTerm(_ number: Int64) -> QuorumTerm? {
        self.configurations[QuorumLineage.resource]?[QuorumTerm.key(number)].flatMap(QuorumTerm.init(hexadecimal:))
    }
}
