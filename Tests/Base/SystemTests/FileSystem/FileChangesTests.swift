import Core
import Glibc
import SimulatedStorage
import System
import TestSupport
import Testing

@Suite("Queued changes of files")
struct FileChangesTests {
    private let fileSystem = SimulatedFileSystem()
    private let changes = FileChanges()

    private func slot(_ path: String) -> FileSlot {
        FileSlot(path: path, cache: OpenFileCache(fileSystem: self.fileSystem, capacity: 1))
    }

    @Test("changes use no file until they are settled, and keep their order")
    func order() throws {
        let slot = self.slot("/a")
        try self.changes.create(slot)
        try self.changes.write([ByteSlice([1, 2]), ByteSlice([3])], to: slot, at: 0)
        try self.changes.add(to: [slot]) { () throws(FileSystemError) in try slot.file().truncate(to: 1) }
        try self.changes.write([ByteSlice([4])], to: slot, at: 1)
        #expect(self.fileSystem.content(of: "/a") == nil)
        #expect(self.changes.count == 4 && !self.changes.hasPerformed(1))
        try self.changes.settle()
        #expect(self.fileSystem.content(of: "/a") == [1, 4])
        #expect(self.changes.isSettled)
    }

    @Test("only adjoining writes to the same file share a call")
    func gathering() throws {
        let first = self.slot("/a")
        let second = self.slot("/b")
        for slot in [first, second] { try slot.create().write([0, 0, 0], at: 0) }
        let before = self.fileSystem.operationCount
        try self.changes.write([ByteSlice([1])], to: first, at: 0)
        try self.changes.write([ByteSlice([2])], to: first, at: 1)
        try self.changes.write([ByteSlice([3])], to: second, at: 2)
        try self.changes.write([ByteSlice([4])], to: second, at: 0)
        try self.changes.settle()
        #expect(self.fileSystem.operationCount - before == 3)
        #expect(self.fileSystem.content(of: "/a") == [1, 2, 0])
        #expect(self.fileSystem.content(of: "/b") == [4, 0, 3])
    }

    @Test("a call takes no further write once it has reached its limit")
    func callLimit() throws {
        let slot = self.slot("/a")
        _ = try slot.create()
        let before = self.fileSystem.operationCount
        for index in 0..<5 { try self.changes.write([ByteSlice([UInt8(index)])], to: slot, at: index) }
        try self.changes.settle(callBytesMax: 2)
        #expect(self.fileSystem.operationCount - before == 3)
        #expect(self.fileSystem.content(of: "/a") == [0, 1, 2, 3, 4])
    }

    @Test("writes bypass the page cache only if all of them may, and are large together")
    func bypass() throws {
        func isCached(_ writes: [Bool]) throws -> Bool {
            let whole = ByteSlice.noise(count: writes.count * 100_000)
            let slot = self.slot("/\(self.changes.count)")
            try self.changes.create(slot)
            for (index, isCached) in writes.enumerated() {
                let start = index * 100_000
                try self.changes.write([whole[start..<start + 100_000]], to: slot, at: start, isCached: isCached)
            }
            let file = try slot.file()
            let isCached = file.isCached(at: Int64(whole.count - 100_000), count: 100_000)
            let isIntact = try file.readSlice(at: 0, count: whole.count + 1) == whole
            #expect(isIntact)
            return isCached
        }
        #expect(try !isCached([false, false, false]))
        #expect(try isCached([false, false]))
        #expect(try isCached([true, true, true]))
        #expect(try isCached([false, false, false, true]))
    }

    @Test("a slot waits for the changes of its own file")
    func slotSettles() throws {
        let changed = self.slot("/a")
        let other = self.slot("/b")
        for slot in [changed, other] { try self.changes.create(slot) }
        try self.changes.settle()
        try self.changes.write([ByteSlice([1])], to: changed, at: 0)
        _ = try other.file()
        #expect(try changed.fileAsWritten().size() == 0)
        #expect(try changed.file().size() == 1)
    }

    @Test("no change is performed after a failed change, even if the disk recovers")
    func failure() throws {
        let slot = self.slot("/a")
        try self.changes.create(slot)
        try self.changes.settle()
        try self.changes.write([ByteSlice([1])], to: slot, at: 0)
        try self.changes.create(self.slot("/b"))
        self.fileSystem.fail(.write, errno: EIO)
        #expect(throws: FileSystemError.self) { try self.changes.settle() }
        self.fileSystem.fail(.write, errno: 0)
        try self.changes.write([ByteSlice([2])], to: slot, at: 1)
        #expect(throws: FileSystemError.self) { try self.changes.settle() }
        #expect(self.changes.hasPerformed(1) && !self.changes.hasPerformed(2))
        #expect(self.fileSystem.content(of: "/a") == [])
        #expect(self.fileSystem.content(of: "/b") == nil)
    }

    @Test("immediate changes are performed when they are added")
    func immediate() throws {
        let slot = self.slot("/a")
        try FileChanges.immediate.create(slot)
        try FileChanges.immediate.write([ByteSlice([1]), ByteSlice([2])], to: slot, at: 0)
        #expect(self.fileSystem.content(of: "/a") == [1, 2])
        #expect(FileChanges.immediate.isSettled)
    }
}
