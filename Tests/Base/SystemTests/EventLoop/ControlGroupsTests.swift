import System
import Testing

@Suite("Control groups")
struct ControlGroupsTests {
    private static let unified = "30 20 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw,nsdelegate"

    private func processors(_ groups: String, _ mounts: String, _ files: [String: String]) -> Int? {
        self.limits(groups, mounts, files).processors
    }

    private func limits(_ groups: String, _ mounts: String, _ files: [String: String]) -> ControlGroups {
        ControlGroups { ["/proc/self/cgroup": groups, "/proc/self/mountinfo": mounts][$0] ?? files[$0] }
    }

    @Test(
        "The CPU quota is rounded up, and invalid ones are ignored",
        arguments: [
            ("150000 100000\n", 2), ("1000 100000", 1), ("400000 100000", 4), ("max 100000", nil), ("1 0", nil),
            ("", nil),
        ] as [(String, Int?)])
    func values(text: String, expected: Int?) {
        #expect(self.processors("0::/", Self.unified, ["/cg/cpu.max": text]) == expected)
    }

    @Test("The CPU quota is the smallest one of the group and its ancestors")
    func ancestors() {
        let files = ["/cg/a/cpu.max": "300000 100000", "/cg/a/b/cpu.max": "800000 100000", "/cg/c/cpu.max": "1 1"]
        #expect(self.processors("0::/a/b\n", Self.unified, files) == 3)
    }

    @Test("The CPU quota is found in version 1, where a container has its own group mounted")
    func versionOne() {
        let mounts = """
            31 20 0:27 /pod/x /cg/cpuset rw - cgroup cgroup rw,cpuset
            32 20 0:28 /pod/x /cg/cpu rw - cgroup cgroup rw,cpu,cpuacct
            """
        let groups = "5:cpuset:/other\n4:cpu,cpuacct:/pod/x\n0::/"
        var files = ["/cg/cpu/cpu.cfs_quota_us": "200000\n", "/cg/cpu/cpu.cfs_period_us": "100000\n"]
        #expect(self.processors(groups, mounts, files) == 2)
        files["/cg/cpu/cpu.cfs_quota_us"] = "-1\n"
        #expect(self.processors(groups, mounts, files) == nil)
        #expect(ControlGroups { _ in nil }.processors == nil)
    }

    @Test("The memory limit is the smallest one, in both versions")
    func memory() {
        let files = ["/cg/a/memory.max": "4096\n", "/cg/a/b/memory.max": "max\n", "/cg/memory.max": "8192\n"]
        #expect(self.limits("0::/a/b", Self.unified, files).memoryBytes == 4096)
        #expect(self.limits("0::/", Self.unified, ["/cg/memory.max": "max\n"]).memoryBytes == nil)
        #expect(self.limits("0::/a/b", Self.unified, ["/cg/a/memory.high": "2048\n"]).memoryBytes == 2048)
        let mount = "31 20 0:27 /pod /cg/memory rw - cgroup cgroup rw,memory"
        #expect(self.limits("5:memory:/pod", mount, ["/cg/memory/memory.limit_in_bytes": "512\n"]).memoryBytes == 512)
    }
}
