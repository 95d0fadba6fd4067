import Core
import Testing

@testable import Chaos

@Suite("The program in a scenario")
struct ClusterProgramTests {
    private static func fault(_ kind: FaultPlan.Kind) -> FaultPlan {
        FaultPlan(kind: kind, target: .all, at: .zero, length: nil, count: 1, every: .zero, line: 1)
    }

    private static let clock = Self.fault(.clock(shift: .seconds(3600)))
    private static let disks = [
        Self.fault(.slowDisk(write: .zero, sync: .seconds(1))), Self.fault(.fullDisk), Self.fault(.failingSync),
    ]

    @Test("supports all faults if the fault libraries were built", arguments: ClusterKind.allCases)
    func complete(kind: ClusterKind) {
        let program = ClusterProgram(
            kind: kind, path: "/bin/node", preloaded: [], diskFaults: "/lib/disk.so", clockFaults: "/lib/clock.so")
        #expect(program.obstacle(to: Self.disks + [Self.clock, Self.fault(.kill)]) == nil)
    }

    @Test("skips only scenarios that need a missing library", arguments: ClusterKind.allCases)
    func incomplete(kind: ClusterKind) {
        let withoutClock = ClusterProgram(kind: kind, path: "/bin/node", preloaded: [], diskFaults: "/lib/disk.so")
        #expect(withoutClock.obstacle(to: Self.disks) == nil)
        #expect(
            withoutClock.obstacle(to: [Self.fault(.kill), Self.clock]) == "the library for clock faults was not built")
        let withoutDisk = ClusterProgram(kind: kind, path: "/bin/node", preloaded: [], clockFaults: "/lib/clock.so")
        #expect(withoutDisk.obstacle(to: [Self.clock, Self.fault(.kill)]) == nil)
        for fault in Self.disks {
            #expect(withoutDisk.obstacle(to: [fault]) == "the library for disk faults was not built")
        }
    }
}
