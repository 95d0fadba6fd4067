import Glibc
import Testing

@Suite("The disk fault library")
struct InterposedTests {
    private static let writes = ["write", "writev", "pwrite", "pwrite64", "pwritev", "rewrite", "posix_fallocate"]
    private static let synchronizations = ["fsync", "fdatasync"]

    private static func with(_ body: (ProbedDisk) throws -> Void) throws {
        let disk = try ProbedDisk()
        try body(disk)
        try disk.end()
    }

    @Test("has no effect if its control file is missing, empty or not configured")
    func none() throws {
        for hasControl in [true, false] {
            let disk = try ProbedDisk(hasControl: hasControl)
            for call in Self.writes + Self.synchronizations + ["ftruncate"] {
                #expect(try disk.call(call, "disk/file", 100).error == 0, "\(call)")
            }
            try disk.ask("")
            #expect(try disk.call("write", "disk/file", 100).error == 0)
            try disk.end()
        }
    }

    @Test("delays all write functions and no others", arguments: Self.writes + ["ftruncate"])
    func slowWrite(call: String) throws {
        try Self.with { disk in
            try disk.ask("slow-write 7200000")
            #expect(try disk.call(call, "disk/file", 100) == .init(error: 0, delayHours: 2))
            #expect(try disk.call(call, "elsewhere/file", 100) == .init(error: 0, delayHours: 0))
            #expect(try disk.call("fsync") == .init(error: 0, delayHours: 0))
        }
    }

    @Test("delays synchronization, also of directories", arguments: Self.synchronizations)
    func slowSynchronization(call: String) throws {
        try Self.with { disk in
            try disk.ask("slow-fsync 7200000")
            for path in ["disk/file", "disk"] {
                #expect(try disk.call(call, path) == .init(error: 0, delayHours: 2))
            }
        }
    }

    @Test("makes synchronization fail with the configured error", arguments: Self.synchronizations)
    func failingSynchronization(call: String) throws {
        try Self.with { disk in
            for (text, error) in [("EIO", EIO), ("ENOSPC", ENOSPC), ("EDQUOT", EDQUOT), ("30", EROFS)] {
                try disk.ask("fail-fsync \(text)")
                #expect(try disk.call(call).error == error)
                #expect(try disk.call(call, "elsewhere/file").error == 0)
                #expect(try disk.call("write", "disk/file", 10).error == 0)
            }
        }
    }

    @Test("simulates a full disk: no growth and no new files, but existing bytes can be overwritten")
    func full() throws {
        try Self.with { disk in
            #expect(try disk.call("write", "disk/file", 1000).error == 0)
            try disk.ask("full")
            for call in Self.writes where call != "rewrite" {
                #expect(try disk.call(call, "disk/file", 100).error == ENOSPC, "\(call)")
                #expect(try disk.call(call, "elsewhere/file", 100).error == 0, "\(call)")
            }
            #expect(try disk.call("rewrite", "disk/file", 1000).error == 0)
            #expect(try disk.call("rewrite", "disk/file", 1001).error == ENOSPC)
            #expect(try disk.call("ftruncate", "disk/file", 2000).error == ENOSPC)
            #expect(try disk.call("ftruncate", "disk/file", 500).error == 0)
            #expect(try disk.call("open", "disk/new").error == ENOSPC)
            #expect(try disk.call("mkdir", "disk/folder").error == ENOSPC)
            #expect(try disk.call("fsync", "disk/file").error == 0)
        }
    }

    @Test("supports several faults at once, and stops as soon as the control file changes")
    func changes() throws {
        try Self.with { disk in
            #expect(try disk.call("write", "disk/file", 10).error == 0)
            try disk.ask("# both", "fail-fsync EIO", "full")
            #expect(try disk.call("write", "disk/file", 10).error == ENOSPC)
            #expect(try disk.call("fsync").error == EIO)
            try disk.ask("full")
            #expect(try disk.call("fsync").error == 0)
            try disk.removeControl()
            #expect(try disk.call("write", "disk/file", 10).error == 0)
        }
    }
}
