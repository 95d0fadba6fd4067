import Core
import Glibc
import SimulatedStorage
import System
import Testing

@Suite("The simulated disk")
struct SimulatedFileSystemTests {
    private let fileSystem = SimulatedFileSystem()

    private func content(_ path: String) throws -> [UInt8]? {
        try self.fileSystem.contents(of: path, maxBytes: 1000)?.array
    }

    /// The contents of a file found after many power losses.
    private func outcomes(_ path: String, _ prepare: (SimulatedFileSystem) throws -> Void) throws -> Set<[UInt8]?> {
        var found: Set<[UInt8]?> = []
        for seed in 0..<200 as Range<UInt64> {
            let fileSystem = SimulatedFileSystem()
            try prepare(fileSystem)
            fileSystem.restartAfterPowerLoss(seed: seed)
            found.insert(try fileSystem.contents(of: path, maxBytes: 1000)?.array)
        }
        return found
    }

    @Test("synchronized files and directories survive a power loss")
    func durable() throws {
        let found = try self.outcomes("/a") { fileSystem in
            let file = try fileSystem.open("/a", .createNew)
            try file.write([1, 2, 3], at: 0)
            try file.synchronize()
            try fileSystem.synchronizeDirectory("/")
        }
        #expect(found == [[1, 2, 3]])
    }

    @Test("a file in an unsynchronized directory may be lost")
    func unnamed() throws {
        let found = try self.outcomes("/a") { fileSystem in
            let file = try fileSystem.open("/a", .createNew)
            try file.write([1], at: 0)
            try file.synchronize()
        }
        #expect(found == [nil, [1]])
    }

    @Test("a random subset of unsynchronized writes survives, possibly incomplete")
    func torn() throws {
        let found = try self.outcomes("/a") { fileSystem in
            let file = try fileSystem.open("/a", .createNew)
            try file.synchronize()
            try fileSystem.synchronizeDirectory("/")
            try file.write([1, 1], at: 0)
            try file.write([2, 2], at: 2)
        }
        #expect(found.isSuperset(of: [[], [1, 1], [1, 1, 2, 2], [0, 0, 2, 2], [1], [1, 1, 2]]))
    }

    @Test("after an unsynchronized rename either the old or the new file exists")
    func rename() throws {
        let found = try self.outcomes("/a") { fileSystem in
            try fileSystem.replaceContents(of: "/a", with: [1])
            let file = try fileSystem.open("/b", .createNew)
            try file.write([2], at: 0)
            try file.synchronize()
            try fileSystem.rename("/b", to: "/a")
        }
        #expect(found == [[1], [2]])
    }

    @Test("nothing is lost when the process is killed")
    func kill() throws {
        try self.fileSystem.open("/a", .createNew).write([1, 2], at: 1)
        self.fileSystem.restartAfterKill()
        #expect(try self.content("/a") == [0, 1, 2])
    }

    @Test("the process crashes at the selected operation, and its files become invalid")
    func crash() throws {
        let file = try self.fileSystem.open("/a", .createNew)
        self.fileSystem.crash(afterOperations: 1)
        try file.write([1], at: 0)
        #expect(throws: FileSystemError(.write, errno: EIO, path: "")) { try file.write([2, 2, 2, 2], at: 1) }
        #expect(self.fileSystem.isCrashed)
        #expect(throws: FileSystemError(.read, errno: EIO, path: "")) { try file.readSlice(at: 0, count: 1) }
        self.fileSystem.restartAfterKill()
        #expect(throws: FileSystemError(.read, errno: EBADF, path: "")) { try file.readSlice(at: 0, count: 1) }
        #expect(try #require(try self.content("/a")).starts(with: [1]))
    }

    @Test("a full disk accepts what fits, and selected operations fail")
    func failures() throws {
        let file = try self.fileSystem.open("/a", .createNew)
        self.fileSystem.limit(bytes: 3)
        #expect(throws: FileSystemError(.write, errno: ENOSPC, path: "")) { try file.write([1, 2, 3, 4], at: 0) }
        #expect(try self.content("/a") == [1, 2, 3])
        self.fileSystem.fail(.synchronize, errno: EIO)
        #expect(throws: FileSystemError(.synchronize, errno: EIO, path: "")) { try file.synchronize() }
        self.fileSystem.fail(.synchronize, errno: 0)
        try file.synchronize()
    }
}
