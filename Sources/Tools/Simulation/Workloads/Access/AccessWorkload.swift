import Administration
package import Core
import Metadata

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
    /// Whether a topic is forbidden by the membership in a role of its name. The role's ACLs then stay.
    private let usesRoles: Bool
    /// The lasting topics whose ACL was acknowledged.
    private var acknowledged: Set<String> = []

    static let lastingTopics = (1...4).map { "lasting-\($0)" }
    static let topics = lastingTopics + ["changing-1", "changing-2"]

    package init(_ context: WorkloadContext, pause: Interval, forcesRoles: Bool) {
        self.context = context
        var random = context.random("roles")
        self.usesRoles = Int.random(in: 0..<4, using: &random) == 0 || forcesRoles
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
        let list = self.context.watch.memory.metadata.accessControl
        let topics = Set(list.entries.map(\.value.resourceName))
        return self.usesRoles ? topics.intersection(list.members.keys.map(\.role)) : topics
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
            let done = self.requests.start("permitting \(topic)")
            if self.usesRoles { admin.changeMembership(.delete, of: topic, done) } else { admin.permit(topic, done) }
        } else {
            let done = self.requests.start("forbidding \(topic)")
            let note: AdminClient.Completion = { code in
                done(code)
                if isLasting, code == .noError { self.acknowledged.insert(topic) }
            }
            if self.usesRoles { admin.forbidByRole(topic, note) } else { admin.forbid(topic, note) }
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
