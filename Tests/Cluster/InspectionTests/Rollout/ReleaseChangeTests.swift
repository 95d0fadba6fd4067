import Core
import Inspection
import Testing

struct ReleaseChangeTests {
    private let record = ClusterRecord(clusterID: "id", controllerCount: 3)
    private let uninstalled = Release(sets: [], pods: [])

    private func shrink(_ release: Release, listed: Set<Int>, counts: [Int: Int]) -> [ReleaseChange.Refusal] {
        ReleaseChange(clusterID: "id", controllerCount: 3, brokers: ["a-100", "b-200"], decommissioned: listed)
            .refusals(for: release, record: nil, replicaCounts: counts)
    }

    @Test("a broker is removed only if it is listed, and empty or has never run") func removal() {
        var release = Release.sample()
        release.pods["a-101"]?.address = "127.0.0.1"
        #expect(self.shrink(release, listed: [], counts: [101: 0]) == [.notDecommissioned(broker: 101)])
        #expect(self.shrink(release, listed: [101], counts: [101: 1]) == [.hasReplicas(broker: 101, count: 1)])
        #expect(self.shrink(release, listed: [101], counts: [:]) == [.unknownReplicas(broker: 101)])
        #expect(self.shrink(release, listed: [101], counts: [101: 0]).isEmpty)
        release.pods["a-101"]?.state = .stopped
        #expect(self.shrink(release, listed: [101], counts: [:]).isEmpty)
        let change = ReleaseChange(
            clusterID: "id", controllerCount: 3, brokers: ["a-100", "b-200"], decommissioned: [101])
        #expect(
            change.refusals(for: release, record: self.record, replicaCounts: [:]) == [.unknownReplicas(broker: 101)])
        #expect(change.refusals(for: release, record: self.record, replicaCounts: [101: 0]).isEmpty)
    }

    @Test("a switch of the protocol is refused, but half a switch can be undone") func securityProtocol() throws {
        var release = Release.sample()
        for name in release.pods.keys.sorted() { release.pods[name]?.securityProtocol = "PLAINTEXT" }
        var change = ReleaseChange(
            clusterID: "id", controllerCount: 3, brokers: ["a-100", "a-101", "b-200"], decommissioned: [])
        #expect(change.refusals(for: release, record: nil, replicaCounts: [:]).isEmpty)
        change.securityProtocol = "SSL"
        #expect(
            change.refusals(for: release, record: nil, replicaCounts: [:]) == [.otherProtocol(existing: "PLAINTEXT")])
        for id in 0..<3 { release.pods["c-\(id)"]?.state = .unready }
        let whileUnready = change.refusals(for: release, record: self.record, replicaCounts: [:])
        #expect(whileUnready == [.otherProtocol(existing: "PLAINTEXT")])
        release.pods["c-0"]?.state = .ready
        let variable = #"{"name":"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP","value":"A:SASL_SSL, controller: ssl"}"#
        let text = #"{"metadata":{"name":"p","uid":"u"},"spec":{"containers":[{"name":"apus","env":[\#(variable)]}]}}"#
        let item = try JSONValue(parsing: Array(text.utf8))
        release.pods["a-100"] = Release(setItems: [], podItems: [item])?.pods["p"]
        #expect(change.refusals(for: release, record: nil, replicaCounts: [:]).isEmpty)
    }

    @Test("an earlier release is refused only after all nodes have run a later one") func earlierVersion() throws {
        var record = self.record
        func refusals(_ tag: String) -> [ReleaseChange.Refusal] {
            var change = ReleaseChange(
                clusterID: "id", controllerCount: 3, brokers: ["a-100", "a-101", "b-200"], decommissioned: [])
            change.version = ReleaseVersion(tag)
            return change.refusals(for: Release.sample(), record: record, replicaCounts: [:])
        }
        #expect(refusals("0.4.0").isEmpty)
        let changes = ["next", "0.5.1", "0.5.2", "0.4.0"].map { record.noteRoll(to: ReleaseVersion($0)) }
        #expect(changes == [false, true, false, false])
        let existing = try #require(ReleaseVersion("0.5"))
        #expect(refusals("v0.4.0-arm64") == [.earlierVersion(existing: existing)])
        for tag in ["0.5.0", "0.10.0", "1.0.0", "next"] { #expect(refusals(tag).isEmpty) }
    }

    @Test("without StatefulSets, the claims tell which brokers exist") func claims() {
        func refusals(_ release: Release, listed: Set<Int>) -> [ReleaseChange.Refusal] {
            ReleaseChange(clusterID: "id", controllerCount: 3, brokers: ["a-100"], decommissioned: listed)
                .refusals(for: release, record: self.record, replicaCounts: [:])
        }
        var release = Release.sample()
        release.sets = []
        release.claimedBrokers = ["a-100", "a-101"]
        #expect(refusals(release, listed: []) == [.notDecommissioned(broker: 101)])
        #expect(refusals(release, listed: [101]) == [.unknownReplicas(broker: 101)])
        release.pods = [:]
        #expect(refusals(release, listed: []) == [.abandonedClaim(broker: 101, pod: "a-101")])
        #expect(refusals(release, listed: [101]) == [.abandonedClaim(broker: 101, pod: "a-101")])
    }

    @Test("a broker that was removed by hand stays out only without replicas") func removedByHand() {
        var release = Release.sample()
        // A zone that was scaled down, a deleted zone, and the former zone of a running broker.
        release.claimedBrokers = ["a-102", "gone-300", "former-200"]
        let change = ReleaseChange(
            clusterID: "id", controllerCount: 3, brokers: ["a-100", "a-101", "b-200"], decommissioned: [102, 300])
        let expected: [ReleaseChange.Refusal] = [
            .absentWithReplicas(broker: 102, count: 1), .absentWithReplicas(broker: 300, count: 2),
        ]
        #expect(
            change.refusals(for: release, record: self.record, replicaCounts: [102: 1, 200: 5, 300: 2]) == expected)
        #expect(change.refusals(for: release, record: self.record, replicaCounts: [102: 0]).isEmpty)
    }

    @Test("the id and the controllers are fixed, also after an uninstall") func identity() {
        let change = ReleaseChange(
            clusterID: "other", controllerCount: 5, brokers: ["a-100", "a-101", "b-200"], decommissioned: [])
        let expected: [ReleaseChange.Refusal] = [.otherCluster(existing: "id"), .otherControllerCount(existing: 3)]
        #expect(change.refusals(for: Release.sample(), record: nil, replicaCounts: [:]) == expected)
        #expect(change.refusals(for: self.uninstalled, record: self.record, replicaCounts: [:]) == expected)
        #expect(change.refusals(for: self.uninstalled, record: nil, replicaCounts: [:]).isEmpty)
    }

    @Test("the record lasts as long as the volume claims") func recordLasts() {
        #expect(ClusterRecord.whileRunning(self.uninstalled, stored: self.record) == self.record)
        #expect(ClusterRecord.beforeChange(self.uninstalled, stored: self.record, hasClaims: true) == self.record)
        #expect(ClusterRecord.beforeChange(self.uninstalled, stored: self.record, hasClaims: false) == nil)
    }

    @Test("only ready controllers prove the id") func recordBegins() {
        var release = Release.sample()
        #expect(ClusterRecord.whileRunning(release, stored: nil) == self.record)
        release.pods["c-0"] = nil
        #expect(ClusterRecord.whileRunning(release, stored: nil) == nil)
        #expect(ClusterRecord.beforeChange(release, stored: nil, hasClaims: true) == self.record)
        release.pods = [:]
        #expect(ClusterRecord.beforeChange(release, stored: nil, hasClaims: true) == nil)
        release.sets[2].saysClusterExists = true
        let unproved = ClusterRecord(clusterID: nil, controllerCount: nil)
        #expect(ClusterRecord.beforeChange(release, stored: nil, hasClaims: true) == unproved)
    }
}
