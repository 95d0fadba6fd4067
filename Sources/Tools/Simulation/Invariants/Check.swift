/// Checks invariants after every event.
///
/// For a new feature, add a `Check`, and a `Workload` that uses the feature.
package protocol Check: AnyObject {
    /// Called after each change of the cluster. `memory` already includes it.
    func check(_ observation: ClusterObservation, in memory: ClusterMemory) throws(Violation)
}
