package import Chaos

/// The work of some clients in a simulation, with the conditions that must hold at the end.
///
/// For a new feature, add a `Workload`, and a `Check` for its invariants. A workload takes all random numbers from its
/// context, and adds the operations of its clients to the context's history.
///
/// Transitions: created -> working (`begin`) -> winding down (`windDown`: starts nothing new) -> quiet (`isQuiet`).
package protocol Workload: AnyObject {
    /// The name in traces and reports.
    var name: String { get }

    /// Starts the clients. All brokers are unfenced, and the topics exist.
    func begin()

    /// Starts nothing new. Pending operations continue.
    func windDown()

    /// Whether all operations have ended.
    var isQuiet: Bool { get }

    /// Describes the pending operations for reports.
    var unfinished: String { get }

    /// The invariants that it can no longer check in full. Each sweep counts them.
    var blindSpots: Set<Invariant> { get }

    /// Sets the anomalies that are allowed in its part of the history.
    func amend(_ options: inout CheckOptions)
}

extension Workload {
    package func amend(_ options: inout CheckOptions) {}

    package var blindSpots: Set<Invariant> { [] }

    package var unfinished: String { "\(self.name) has not finished" }
}
