/// Brings the nodes of a release to the current values, one at a time. It keeps no state between steps.
package struct Roll: Sendable {
    private let values: String
    private let setCount: Int

    /// What to do before the release is read again.
    package enum Step: Equatable, Sendable {
        /// Put the stamp into the pod template, unless the StatefulSet has changed.
        case prepare(Release.StatefulSet, stamp: String)
        /// Delete a pod that has no process, unless it has changed.
        case delete(Release.Pod)
        /// Evict the pod with this uid. The disruption budget refuses if another node has stopped in the meantime.
        /// After two requests to evict the same pod, Kubernetes can hold the budget for two minutes.
        case evict(Release.Pod)
        case waitForUpgrade
        case waitForSecret(String)
        case waitForPods([String])
        /// All nodes are ready and have the current values.
        case rest
    }

    /// - Parameter values: the digest that all `setCount` StatefulSets have when the upgrade is applied.
    package init(values: String, setCount: Int) {
        precondition(setCount > 0, "a release has controllers")
        self.values = values
        self.setCount = setCount
    }

    /// The next step.
    ///
    /// - Parameter stamps: the digests of the Secrets that exist, by name.
    package func step(for release: Release, stamps: [String: String]) -> Step {
        let sorted = release.sets.sorted { $0.name < $1.name }
        let sets = sorted.filter { $0.isController } + sorted.filter { !$0.isController }
        let isApplied = sets.allSatisfy { $0.values == self.values && $0.revision != nil }
        guard isApplied, sets.count == self.setCount else { return .waitForUpgrade }
        for group in sets {
            guard let secret = group.secret else { continue }
            // A node that stops now could not start again.
            guard let stamp = stamps[secret] else { return .waitForSecret(secret) }
            if stamp != group.stamp { return .prepare(group, stamp: stamp) }
        }
        return Self.restart(among: release.pods, of: sets)
    }

    private static func restart(among pods: [String: Release.Pod], of sets: [Release.StatefulSet]) -> Step {
        var leaving = pods
        var awaited: [String] = []
        var outdated: [Release.Pod] = []
        for group in sets {
            precondition(group.revision != nil, "a pod would return with its old values")
            for id in group.ids.reversed() {
                let pod = leaving.removeValue(forKey: group.pod(id))
                if pod?.state != .ready { awaited.append(group.pod(id)) }
                if let pod, pod.state != .terminating, pod.revision != group.revision { outdated.append(pod) }
            }
        }
        awaited += leaving.keys.sorted()
        if let pod = outdated.first(where: { $0.state == .stopped }) { return .delete(pod) }
        // The pod itself need not be ready, so that values with which it never becomes ready can be undone.
        if let pod = outdated.first(where: { awaited.isEmpty || awaited == [$0.name] }) { return .evict(pod) }
        guard awaited.isEmpty else { return .waitForPods(awaited) }
        precondition(outdated.isEmpty, "a roll ends only when all nodes are current")
        return .rest
    }
}
