package import ApusCore
import Authorization
import ClusterMetadata

/// An operator who forbids topics with ACLs, and clients that try to use these topics.
///
/// The topics do not exist, because authorization comes first. The ACLs of the lasting topics are never deleted. Those of
/// the others come and go, so they are checked only at the end, when every broker must enforce the committed ACLs.
package final class AccessWorkload: Workload, @unchecked Sendable {
    // Unchecked: only the thread that runs the simulation uses it.

    package let name = "access"
    private let context: WorkloadContext
    private let requests: RandomRequests
    private let probes: [AccessProbe]
    /// The lasting topics whose ACL was acknowledged.
    private var acknowledged: Set<String> = []

    static let lastingTopics = (1...4).map { "lasting-\($0)" }
    static let topics = lastingTopics + ["changing-1", "changing-2"]

    package init(_ context: WorkloadContext, pause: Interval) {
        self.context = context
        self.requests = RandomRequests(context, of: "warden", purpose: "access", pause: pause)
        let client = context.makeClient("intruder")
        self.probes = context.cluster.shape.brokers.map { AccessProbe(client, broker: $0.id) }
    }

    package func begin() {
        self.requests.begin { [weak self] in self?.act($0) }
        for probe in self.probes { probe.begin() }
    }

    package func windDown() { self.requests.windDown() }

    package var isQuiet: Bool { self.requests.isQuiet && self.deviatingProbe == nil }

    package var unfinished: String {
        guard let probe = self.deviatingProbe else { return "a change of ACLs has no response" }
        return "broker \(probe.broker) denies \(probe.denied.sorted()) instead of \(self.committed.sorted())"
    }

    /// The topics that the committed metadata forbids.
    private var committed: Set<String> {
        Set(self.context.watch.memory.metadata.accessControl.entries.map(\.value.resourceName))
    }

    private var deviatingProbe: AccessProbe? {
        let committed = self.committed
        return self.probes.first { self.context.cluster.node($0.broker).isRunning && $0.denied != committed }
    }

    private func act(_ admin: AdminClient) {
        guard let topic = Self.topics.randomElement(using: &self.requests.random) else { return }
        let isLasting = Self.lastingTopics.contains(topic)
        if self.acknowledged.contains(topic) {
            self.tryToGrow(topic, admin)
        } else if !isLasting, self.committed.contains(topic) {
            admin.permit(topic, self.requests.start("permitting \(topic)"))
        } else {
            let done = self.requests.start("forbidding \(topic)")
            admin.forbid(topic) { code in
                done(code)
                if isLasting, code == .noError { self.acknowledged.insert(topic) }
            }
        }
    }

    /// The active controller authorizes this request. It must know all acknowledged ACLs, and must not use the rights of
    /// the broker that forwards the request.
    private func tryToGrow(_ topic: String, _ admin: AdminClient) {
        let done = self.requests.start("growing \(topic)")
        admin.grow(topic, to: 2) { code in
            done(code)
            guard code == .unknownTopicOrPartition else { return }
            self.context.watch.report(Violation(.enforcedACLs, "the controller allows a client to alter \(topic)"))
        }
    }
}
