package import Core
import Messages
import Metadata

/// The replicas of a partition during a reassignment (KIP-455).
package struct ReassignmentReplicas: Equatable, Sendable {
    /// Replicas of the old set that the new one lacks, ascending.
    package var removing: [NodeID]
    /// Replicas of the new set that the old one lacks, ascending.
    package var adding: [NodeID]
    /// All replicas during the reassignment: the new ones in order, then those being removed.
    package var replicas: [NodeID]

    package init(removing: [NodeID], adding: [NodeID], replicas: [NodeID]) {
        self.removing = removing
        self.adding = adding
        self.replicas = replicas
    }

    /// Creates a reassignment from `current` to `target`.
    package init(from current: [NodeID], to target: [NodeID]) {
        self.removing = current.filter { !target.contains($0) }.sorted()
        self.adding = target.filter { !current.contains($0) }.sorted()
        self.replicas = target + self.removing
    }

    package var isInProgress: Bool { !self.removing.isEmpty || !self.adding.isEmpty }

    /// The replicas and ISR after the reassignment; nil if it is not complete.
    ///
    /// It is complete when all added replicas are in the ISR, or, if none are added, when all remaining ones are.
    package func completed(isr: [NodeID]) -> (replicas: [NodeID], isr: [NodeID])? {
        guard self.isInProgress else { return nil }
        let newISR = isr.filter { !self.removing.contains($0) }
        let newReplicas = self.replicas.filter { !self.removing.contains($0) }
        if !self.removing.isEmpty, newISR.isEmpty || newReplicas.isEmpty { return nil }
        // A replica of a replaced reassignment can be in both lists.
        let awaited = self.adding.filter { !self.removing.contains($0) }
        guard awaited.allSatisfy({ newISR.contains($0) }) else { return nil }
        if awaited.count < self.removing.count, !newReplicas.allSatisfy({ newISR.contains($0) }) { return nil }
        return (newReplicas, newISR)
    }
}
