package import Core

/// The nodes of a release of the Helm chart, as the API server of Kubernetes shows them.
package struct Release: Equatable, Sendable {
    package var sets: [StatefulSet]
    /// By name.
    package var pods: [String: Pod]
    /// The pods of brokers that have a volume claim, by name. They need not exist.
    package var claimedBrokers: [String] = []

    /// The controllers, or the brokers of a zone.
    package struct StatefulSet: Equatable, Sendable {
        /// The annotation of the pod template that changes with the content of `secret`.
        package static let stampAnnotation = "apus/environment"

        package var name: String
        package var ids: Range<Int>
        package var isController: Bool
        package var resourceVersion = ""
        /// The digest of the values from which it was rendered.
        package var values = ""
        /// The revision of new pods; nil until Kubernetes has seen the latest change.
        package var revision: String?
        /// The name of the Secret with variables.
        package var secret: String?
        package var stamp: String?
        package var clusterID: String?
        /// Whether the pod template itself says that the cluster has run.
        package var saysClusterExists = false

        /// The name of the pod of a node.
        package func pod(_ id: Int) -> String { "\(self.name)-\(id)" }
    }

    /// The pod of a node.
    package struct Pod: Equatable, Sendable {
        package enum State: Equatable, Sendable {
            /// It has no process: it is not scheduled, lacks its image, or has crashed.
            case stopped
            case unready
            case ready
            case terminating
        }

        package var name: String
        package var uid: String
        package var revision: String
        package var state: State
        package var resourceVersion = ""
        package var address: String?
        /// The security protocol with which it reaches the controllers.
        package var securityProtocol: String?
    }

    package init(sets: [StatefulSet], pods: [Pod]) {
        self.sets = sets
        self.pods = Dictionary(pods.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    }

    /// Reads the items of two lists. Returns nil if one lacks its name or has an impossible number.
    package init?(setItems: [JSONValue], podItems: [JSONValue]) {
        let sets = setItems.compactMap { StatefulSet($0) }
        let pods = podItems.compactMap { Pod($0) }
        guard sets.count == setItems.count, pods.count == podItems.count else { return nil }
        self.init(sets: sets, pods: pods)
    }

    var controllers: StatefulSet? { self.sets.first { $0.isController } }

    /// The pods of the controllers that are ready.
    package var readyControllers: [Pod] {
        guard let group = self.controllers else { return [] }
        return group.ids.compactMap { self.pods[group.pod($0)] }.filter { $0.state == .ready }
    }
}

extension Release.StatefulSet {
    /// Limits the memory for the names of pods. No zone has nearly as many brokers.
    private static let replicasMax: Int64 = 100_000

    fileprivate init?(_ item: JSONValue) {
        guard let metadata = item["metadata"], let spec = item["spec"], let name = metadata["name"]?.string,
            let replicas = spec["replicas"]?.integer, replicas >= 0, replicas <= Self.replicasMax,
            let first = Int32(exactly: spec["ordinals"]?["start"]?.integer ?? 0)
        else { return nil }
        let role = metadata["labels"]?["app.kubernetes.io/component"]?.string
        self.init(name: name, ids: Int(first)..<Int(first) + Int(replicas), isController: role == "controller")
        self.resourceVersion = metadata["resourceVersion"]?.string ?? ""
        self.values = metadata["annotations"]?["apus/values"]?.string ?? ""
        if item["status"]?["observedGeneration"]?.integer == metadata["generation"]?.integer {
            self.revision = item["status"]?["updateRevision"]?.string
        }
        self.stamp = spec["template"]?["metadata"]?["annotations"]?[Self.stampAnnotation]?.string
        let container = spec["template"]?["spec"]?["containers"]?.element(named: "apus")
        self.secret = container?["envFrom"]?.array?.first?["secretRef"]?["name"]?.string
        self.clusterID = container?["env"]?.element(named: "CLUSTER_ID")?["value"]?.string
        self.saysClusterExists = container?["env"]?.element(named: "APUS_CLUSTER_EXISTS")?["value"]?.string == "true"
    }
}

extension Release.Pod {
    fileprivate init?(_ item: JSONValue) {
        guard let metadata = item["metadata"], let name = metadata["name"]?.string, let uid = metadata["uid"]?.string
        else { return nil }
        let revision = metadata["labels"]?["controller-revision-hash"]?.string ?? ""
        self.init(name: name, uid: uid, revision: revision, state: Self.readState(item))
        self.resourceVersion = metadata["resourceVersion"]?.string ?? ""
        self.address = item["status"]?["podIP"]?.string
        let variables = item["spec"]?["containers"]?.element(named: "apus")?["env"]
        let text: String = variables?.element(named: "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP")?["value"]?.string ?? ""
        let entries: String = text.uppercased().filter { !$0.isWhitespace }
        let prefix = "CONTROLLER:"
        if !entries.isEmpty { self.securityProtocol = "PLAINTEXT" }
        for entry in entries.split(separator: ",") where entry.hasPrefix(prefix) {
            self.securityProtocol = String(entry.dropFirst(prefix.count))
        }
    }

    private static func readState(_ item: JSONValue) -> State {
        if item["metadata"]?["deletionTimestamp"]?.string != nil { return .terminating }
        let status = item["status"]
        let condition = status?["conditions"]?.array?.first { $0["type"]?.string == "Ready" }
        if condition?["status"]?.string == "True" { return .ready }
        if let container = status?["containerStatuses"]?.element(named: "apus") {
            return container["state"]?["running"] == nil ? .stopped : .unready
        }
        return status?["phase"]?.string == "Pending" ? .stopped : .unready
    }
}

extension JSONValue {
    fileprivate func element(named name: String) -> JSONValue? { self.array?.first { $0["name"]?.string == name } }
}
