import Core
import Testing

@testable import Inspection

extension Release {
    /// Three controllers and three brokers, all ready, whose pods have the revision "1".
    static func sample(revision: String = "1") -> Release {
        var sets = [
            StatefulSet(name: "a", ids: 100..<102, isController: false),
            StatefulSet(name: "b", ids: 200..<201, isController: false),
            StatefulSet(name: "c", ids: 0..<3, isController: true),
        ]
        var pods: [Pod] = []
        for index in sets.indices {
            sets[index].values = "1"
            sets[index].revision = revision
            sets[index].clusterID = "id"
            for id in sets[index].ids {
                pods.append(Pod(name: sets[index].pod(id), uid: "first", revision: "1", state: .ready))
            }
        }
        return Release(sets: sets, pods: pods)
    }
}

struct RollTests {
    private func step(_ release: Release, stamps: [String: String] = [:]) -> Roll.Step {
        Roll(values: "1", setCount: 3).step(for: release, stamps: stamps)
    }

    private func pod(_ name: String, _ state: Release.Pod.State) -> Release.Pod {
        Release.Pod(name: name, uid: "first", revision: "1", state: state)
    }

    @Test("controllers restart first, and each node waits for the one before") func order() {
        var release = Release.sample(revision: "2")
        for name in ["c-2", "c-1", "c-0", "a-101", "a-100", "b-200"] {
            #expect(self.step(release) == .evict(self.pod(name, .ready)))
            release.pods[name]?.state = .terminating
            #expect(self.step(release) == .waitForPods([name]))
            release.pods[name] = nil
            #expect(self.step(release) == .waitForPods([name]))
            release.pods[name] = Release.Pod(name: name, uid: "second", revision: "2", state: .unready)
            #expect(self.step(release) == .waitForPods([name]))
            release.pods[name]?.state = .ready
        }
        #expect(self.step(release) == .rest)
    }

    @Test("an unready node restarts if it is the only one or has no process") func unready() {
        var release = Release.sample(revision: "2")
        release.pods["a-100"]?.state = .unready
        #expect(self.step(release) == .evict(self.pod("a-100", .unready)))
        release.pods["b-200"]?.state = .unready
        #expect(self.step(release) == .waitForPods(["a-100", "b-200"]))
        release.pods["b-200"]?.state = .stopped
        #expect(self.step(release) == .delete(self.pod("b-200", .stopped)))
    }

    @Test("nothing restarts while an upgrade is half applied") func halfApplied() {
        var releases = Array(repeating: Release.sample(revision: "2"), count: 4)
        releases[0].sets[0].values = "0"
        releases[1].sets[0].revision = nil
        releases[2].sets.removeFirst()
        releases[3].sets[0].ids = 100..<101
        let steps = releases.map { self.step($0) }
        #expect(steps == [.waitForUpgrade, .waitForUpgrade, .waitForUpgrade, .waitForPods(["a-101"])])
    }

    @Test("a changed Secret changes the StatefulSet first") func preparation() {
        var release = Release.sample()
        release.sets[0].secret = "s"
        release.sets[0].stamp = "x"
        #expect(self.step(release) == .waitForSecret("s"))
        #expect(self.step(release, stamps: ["s": "x"]) == .rest)
        #expect(self.step(release, stamps: ["s": "y"]) == .prepare(release.sets[0], stamp: "y"))
    }

    @Test("the state of a pod follows from its status") func podStates() throws {
        let statuses: [(String, Release.Pod.State)] = [
            (#""phase":"Pending""#, .stopped),
            (#""phase":"Running","conditions":[{"type":"Ready","status":"False"}]"#, .unready),
            (#""conditions":[{"type":"Ready","status":"True"}]"#, .ready),
            (#""containerStatuses":[{"name":"apus","state":{"waiting":{}}}]"#, .stopped),
            (#""phase":"Pending","containerStatuses":[{"name":"apus","state":{"running":{}}}]"#, .unready),
        ]
        for (status, state) in statuses {
            let text = #"{"metadata":{"name":"p","uid":"u"},"status":{\#(status)}}"#
            let item = try JSONValue(parsing: Array(text.utf8))
            let expected = Release(sets: [], pods: [Release.Pod(name: "p", uid: "u", revision: "", state: state)])
            #expect(Release(setItems: [], podItems: [item]) == expected)
        }
    }

    @Test("an impossible number of replicas is refused") func replicas() throws {
        for count in [-1, 2, Int.max] {
            let text = #"{"metadata":{"name":"s"},"spec":{"replicas":\#(count),"ordinals":{"start":7}}}"#
            let item = try JSONValue(parsing: Array(text.utf8))
            let valid = Release(sets: [Release.StatefulSet(name: "s", ids: 7..<9, isController: false)], pods: [])
            let expected: Release? = count == 2 ? valid : nil
            #expect(Release(setItems: [item], podItems: []) == expected)
        }
    }
}
