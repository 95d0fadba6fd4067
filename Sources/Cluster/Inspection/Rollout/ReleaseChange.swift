/// What an install, upgrade or rollback is about to make of a release.
package struct ReleaseChange: Sendable {
    private let clusterID: String
    private let controllerCount: Int
    private let brokers: Set<String>
    private let decommissioned: Set<Int>
    /// That of the listener CONTROLLER; nil if the operator accepts the downtime of a switch.
    package var securityProtocol: String?
    /// The release of the nodes' image; nil if it is unknown.
    package var version: ReleaseVersion?

    /// Why a change must not begin.
    package enum Refusal: Equatable, Sendable {
        case otherCluster(existing: String)
        case otherControllerCount(existing: Int)
        case earlierVersion(existing: ReleaseVersion)
        case otherProtocol(existing: String)
        case notDecommissioned(broker: Int)
        case abandonedClaim(broker: Int, pod: String)
        case hasReplicas(broker: Int, count: Int)
        case unknownReplicas(broker: Int)
        case absentWithReplicas(broker: Int, count: Int)
    }

    /// - Parameter brokers: the names of their pods. A broker in a renamed zone gets a new volume, so it counts as removed.
    package init(clusterID: String, controllerCount: Int, brokers: Set<String>, decommissioned: Set<Int>) {
        self.clusterID = clusterID
        self.controllerCount = controllerCount
        self.brokers = brokers
        self.decommissioned = decommissioned
    }

    /// The brokers that the change removes.
    package func removed(from release: Release) -> [(id: Int, pod: Release.Pod?)] {
        var removed: [(id: Int, pod: Release.Pod?)] = []
        for group in release.sets where !group.isController {
            for id in group.ids where !self.brokers.contains(group.pod(id)) {
                removed.append((id: id, pod: release.pods[group.pod(id)]))
            }
        }
        // `kubectl delete --cascade=orphan` leaves pods without a StatefulSet.
        for (id, name) in self.unusedClaims(of: release) {
            if let pod = release.pods[name], pod.state != .terminating { removed.append((id: id, pod: pod)) }
        }
        return removed
    }

    /// The brokers with a volume claim that are gone already, as after `kubectl scale`, and that the change leaves out.
    package func absent(from release: Release) -> [Int] {
        let removed: [Int] = self.removed(from: release).map { $0.id }
        let omitted: [Int] = self.omittedClaims(of: release).map { $0.id }
        // The replicas of an id that runs in another zone are not on this claim.
        return omitted.filter { id in !removed.contains(id) && !release.sets.contains { $0.ids.contains(id) } }
    }

    private func omittedClaims(of release: Release) -> [(id: Int, name: String)] {
        var omitted: [(id: Int, name: String)] = []
        for name in release.claimedBrokers where !self.brokers.contains(name) {
            guard let suffix = name.split(separator: "-").last, let id = Int(suffix) else { continue }
            omitted.append((id: id, name: name))
        }
        return omitted
    }

    /// The brokers with a volume claim that are neither in the change nor in a zone that has a StatefulSet.
    private func unusedClaims(of release: Release) -> [(id: Int, name: String)] {
        self.omittedClaims(of: release).filter { claim in !release.sets.contains { $0.pod(claim.id) == claim.name } }
    }

    /// Empty if the change may begin.
    ///
    /// - Parameter replicaCounts: those of the removed and the absent brokers by id, if a node has told them.
    package func refusals(for release: Release, record: ClusterRecord?, replicaCounts: [Int: Int]) -> [Refusal] {
        var refusals: [Refusal] = []
        if let existing = record?.clusterID ?? release.sets.first?.clusterID, existing != self.clusterID {
            refusals.append(.otherCluster(existing: existing))
        }
        if let existing = record?.controllerCount ?? release.controllers?.ids.count, existing != self.controllerCount {
            refusals.append(.otherControllerCount(existing: existing))
        }
        if let existing = record?.version, let wanted = self.version, wanted < existing {
            refusals.append(.earlierVersion(existing: existing))
        }
        let staying: [Release.Pod] = release.pods.values.filter { $0.state != .terminating }
        let witnesses: [Release.Pod] = record == nil ? release.readyControllers : staying
        if let wanted = self.securityProtocol, let existing = witnesses.compactMap({ $0.securityProtocol }).min() {
            // A switch that has not reached all nodes may be undone.
            let isInUse = release.pods.values.contains { $0.securityProtocol == wanted }
            if !isInUse { refusals.append(.otherProtocol(existing: existing)) }
        }
        let removed = self.removed(from: release)
        if record != nil, release.sets.allSatisfy({ $0.isController }) {
            // After an uninstall, only the claims tell which brokers the cluster has, and no node can be asked.
            for (id, name) in self.unusedClaims(of: release) where replicaCounts[id] == nil {
                if !removed.contains(where: { $0.id == id }) { refusals.append(.abandonedClaim(broker: id, pod: name)) }
            }
        }
        // Without an answer, the leftover claim of an emptied broker must not block the repair of the controllers.
        for id in self.absent(from: release) {
            if let count = replicaCounts[id], count > 0 {
                refusals.append(.absentWithReplicas(broker: id, count: count))
            }
        }
        for (id, pod) in removed {
            if !self.decommissioned.contains(id) {
                refusals.append(.notDecommissioned(broker: id))
            } else if let count = replicaCounts[id] {
                // Reverted values can list a broker that has returned since.
                if count > 0 { refusals.append(.hasReplicas(broker: id, count: count)) }
            } else if record != nil || (pod?.state == .ready && pod?.address != nil) {
                refusals.append(.unknownReplicas(broker: id))
            }
        }
        return refusals
    }
}

/// Says that a cluster has run. It is stored outside of the Helm release, so that no rollback or uninstall removes it.
package struct ClusterRecord: Equatable, Sendable {
    /// Both are nil until a ready controller has proved that they match the volumes.
    package var clusterID: String?
    package var controllerCount: Int?
    /// The latest release that all nodes have run. They may have stored what an earlier one cannot read.
    package var version: ReleaseVersion?

    package init(clusterID: String?, controllerCount: Int?) {
        self.clusterID = clusterID
        self.controllerCount = controllerCount
    }

    /// All nodes are ready with an image of this version. Returns whether the record has changed.
    package mutating func noteRoll(to version: ReleaseVersion?) -> Bool {
        guard let version, self.clusterID != nil else { return false }
        if let known = self.version, known >= version { return false }
        self.version = version
        return true
    }

    /// The record that the keeper stores. It waits for all controllers, because a late one may otherwise be unable to tell
    /// its first start from the loss of its volume.
    package static func whileRunning(_ release: Release, stored: ClusterRecord?) -> ClusterRecord? {
        Self.next(release, stored: stored, readyMin: max(release.controllers?.ids.count ?? 0, 1))
    }

    /// The record that the guard stores; nil if nothing is left of the cluster.
    package static func beforeChange(_ release: Release, stored: ClusterRecord?, hasClaims: Bool) -> ClusterRecord? {
        guard hasClaims || !release.sets.isEmpty else { return nil }
        return Self.next(release, stored: stored, readyMin: 1)
    }

    private static func next(_ release: Release, stored: ClusterRecord?, readyMin: Int) -> ClusterRecord? {
        guard stored?.clusterID == nil, let controllers = release.controllers else { return stored }
        if release.readyControllers.count >= readyMin {
            return ClusterRecord(clusterID: controllers.clusterID, controllerCount: controllers.ids.count)
        }
        return controllers.saysClusterExists ? ClusterRecord(clusterID: nil, controllerCount: nil) : stored
    }
}

/// A version of Apus without its patch number, because a patch changes no stored format.
package struct ReleaseVersion: Comparable, Sendable, CustomStringConvertible {
    private let major: Int
    private let minor: Int

    /// Reads the start of an image's tag, such as `0.5.0` or `v0.5-arm64`.
    package init?(_ tag: String) {
        let numbers = tag.drop { $0 == "v" }.prefix { $0.isNumber || $0 == "." }.split(separator: ".")
        guard numbers.count >= 2, let major = Int(numbers[0]), let minor = Int(numbers[1]) else { return nil }
        self.major = major
        self.minor = minor
    }

    package var description: String { "\(self.major).\(self.minor)" }

    package static func < (lhs: Self, rhs: Self) -> Bool { (lhs.major, lhs.minor) < (rhs.major, rhs.minor) }
}
