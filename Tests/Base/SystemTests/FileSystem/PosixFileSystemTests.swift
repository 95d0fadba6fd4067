import Core
import Foundation
import Glibc
import System
import TestSupport
import Testing

@Suite("POSIX file system")
struct PosixFileSystemTests {
    private let fileSystem = PosixFileSystem()

    /// Calls `body` with a new directory.
    private func withFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "apus-file-\(UUID().uuidString)").path
        try self.fileSystem.createDirectory(folder)
        defer {
            do {
                try self.fileSystem.removeTree(folder)
            } catch {
                Issue.record("left behind: \(folder): \(error)")
            }
        }
        try body(folder)
    }

    /// A copy in pieces of `pieceBytes` with gaps between them. Its first byte is at `start` of a block of memory.
    private func pieces(of bytes: ByteSlice, startingAt start: Int, pieceBytes: Int) -> [ByteSlice] {
        // So much memory begins with a large page.
        let storage = ByteStorage(toFill: 10 << 20)
        return stride(from: -start, to: bytes.count, by: pieceBytes).map { position in
            let part = bytes[(position..<position + pieceBytes).clamped(to: 0..<bytes.count)]
            let place = 2 * (position + start) + max(0, -position)
            part.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(start: storage.base + place, count: part.count).copyMemory(from: $0)
            }
            return ByteSlice(storage: storage, start: place, count: part.count)
        }
    }

    @Test(
        "writes past the page cache keep their neighbours and add no padding, at any alignment in the file and in memory",
        arguments: [0, 1, 4095, 4096], [0, 16])
    func uncached(start: Int, shift: Int) throws {
        try self.withFolder { folder in
            let file = try self.fileSystem.open("\(folder)/a", .createNew)
            let whole = ByteSlice.noise(count: 6 << 20)
            try file.write(whole[0..<start].array, at: 0)
            var end = start
            // The last write has more pieces than one call takes.
            for (count, pieceBytes) in [(8192, 65_536), (0, 65_536), (5, 65_536), (300_007, 65_536), (4_300_000, 4096)]
            {
                let pieces = self.pieces(
                    of: whole[end..<end + count], startingAt: (end + shift) % 4096, pieceBytes: pieceBytes)
                var gathered = GatheredBytes()
                for piece in pieces { gathered.append(piece) }
                try withExtendedLifetime(pieces) { try file.writeUncached(gathered, at: Int64(end)) }
                end += count
                // This also brings the end of the file into the page cache before the next write.
                let isIntact = try file.readSlice(at: 0, count: whole.count) == whole[0..<end]
                #expect(isIntact, "after \(count) bytes")
            }
        }
    }

    @Test("a copy has the bytes of the file at any offset and size, or is nil", arguments: [false, true])
    func copies(sparesCache: Bool) throws {
        try self.withFolder { folder in
            let file = try self.fileSystem.open("\(folder)/a", .createNew)
            try HeldFileTests.checkCopies(of: file, sparesCache: sparesCache)
        }
    }

    @Test("a read past the page cache ends with the file, at any alignment", arguments: [0, 4096, 4097], [0, 1])
    func uncachedReads(offset: Int, shift: Int) throws {
        try self.withFolder { folder in
            let file = try self.fileSystem.open("\(folder)/a", .createNew)
            let whole = ByteSlice.noise(count: 50_001)
            try file.write(whole.array, at: 0)
            try file.synchronize()
            for count in [100, 8192, 20_000, 60_000] {
                file.evict()
                let block = ByteStorage.block()
                let room = UnsafeMutableRawBufferPointer(start: block.base + shift, count: count)
                let read = ByteSlice(
                    storage: block, start: shift, count: try file.readUncached(into: room, at: Int64(offset)))
                let isIntact = read == whole[offset..<min(offset + count, whole.count)]
                #expect(isIntact, "\(count) bytes")
            }
        }
    }

    @Test("more pieces than fit into one system call are written in order at an offset")
    func gathered() throws {
        try self.withFolder { folder in
            let file = try self.fileSystem.open("\(folder)/a", .createNew)
            let slices = (0..<2500).map { ByteSlice([UInt8](repeating: UInt8($0 % 251), count: $0 % 3)) }
            var gathered = GatheredBytes()
            for slice in slices { gathered.append(slice) }
            try withExtendedLifetime(slices) { try file.write(gathered, at: 5) }
            let expected = [0, 0, 0, 0, 0] + slices.flatMap(\.array)
            #expect(try file.readSlice(at: 0, count: 10_000).array == expected)
            #expect(try file.size() == Int64(expected.count))
            #expect(gathered.count == expected.count - 5)
            try file.synchronize()
            try file.truncate(to: 7)
            #expect(try file.readSlice(at: 5, count: 100).array == [1, 2])
        }
    }

    @Test("no descriptor stays open after a directory was listed and flushed")
    func directoryDescriptors() throws {
        try self.withFolder { folder in
            _ = try self.fileSystem.list(folder)
            try self.fileSystem.synchronizeDirectory(folder)
            var own = stat()
            try #require(stat(folder, &own) == 0)
            let leaked = try self.fileSystem.list("/proc/self/fd").filter { entry in
                var other = stat()
                guard stat("/proc/self/fd/\(entry.name)", &other) == 0 else { return false }
                return other.st_dev == own.st_dev && other.st_ino == own.st_ino
            }
            #expect(leaked.isEmpty)
        }
    }

    @Test("an open file can be read after it was renamed or deleted")
    func removed() throws {
        try self.withFolder { folder in
            let file = try self.fileSystem.open("\(folder)/a", .createIfAbsent)
            try file.write([1, 2, 3], at: 0)
            try self.fileSystem.rename("\(folder)/a", to: "\(folder)/b")
            #expect(try self.fileSystem.attributes("\(folder)/a") == nil)
            #expect(try self.fileSystem.attributes("\(folder)/b")?.size == 3)
            try self.fileSystem.remove("\(folder)/b")
            #expect(try file.readSlice(at: 0, count: 3).array == [1, 2, 3])
        }
    }

    @Test("each open mode has the documented behavior")
    func modes() throws {
        try self.withFolder { folder in
            let path = "\(folder)/a"
            #expect(throws: FileSystemError(.open, errno: ENOENT, path: path)) {
                try self.fileSystem.open(path, .readWrite)
            }
            try self.fileSystem.open(path, .createNew).write([1, 2], at: 0)
            #expect(throws: FileSystemError(.open, errno: EEXIST, path: path)) {
                try self.fileSystem.open(path, .createNew)
            }
            #expect(try self.fileSystem.open(path, .createIfAbsent).size() == 2)
            let readOnly = try self.fileSystem.open(path, .readOnly)
            #expect(throws: FileSystemError(.write, errno: EBADF, path: path)) { try readOnly.write([1], at: 0) }
            #expect(try self.fileSystem.open(path, .createOrTruncate).size() == 0)
        }
    }

    @Test("whole files can be replaced, and read up to a limit")
    func wholeFiles() throws {
        try self.withFolder { folder in
            let path = "\(folder)/checkpoint"
            #expect(try self.fileSystem.contents(of: path, maxBytes: 10) == nil)
            for text in ["first", "2"] {
                try self.fileSystem.replaceContents(of: path, with: Array(text.utf8))
                #expect(try self.fileSystem.contents(of: path, maxBytes: 10)?.array == Array(text.utf8))
            }
            try self.fileSystem.replaceContents(of: path, with: Array("third, longer".utf8), durable: false)
            #expect(throws: FileSystemError(.read, errno: EFBIG, path: path)) {
                try self.fileSystem.contents(of: path, maxBytes: 10)
            }
            #expect(try self.fileSystem.list(folder) == [.init(name: "checkpoint", isDirectory: false)])
        }
    }

    @Test("a lock has only one owner until it is released")
    func lock() throws {
        try self.withFolder { folder in
            let path = "\(folder)/.lock"
            do {
                let held = try self.fileSystem.lock(path)
                #expect(throws: FileSystemError(.lock, errno: EWOULDBLOCK, path: path)) {
                    try self.fileSystem.lock(path)
                }
                withExtendedLifetime(held) {}
            }
            // A process that another test has just created holds the lock, too, until it executes its program.
            let isReleased = eventually { (try? self.fileSystem.lock(path)) != nil }
            #expect(isReleased)
        }
    }

    @Test("directory entries are sorted")
    func folders() throws {
        try self.withFolder { folder in
            try self.fileSystem.createDirectory("\(folder)/b")
            _ = try self.fileSystem.open("\(folder)/a", .createNew)
            try self.fileSystem.synchronizeDirectory(folder)
            #expect(
                try self.fileSystem.list(folder) == [
                    .init(name: "a", isDirectory: false), .init(name: "b", isDirectory: true),
                ])
            #expect(throws: FileSystemError(.list, errno: ENOENT, path: "")) {
                try self.fileSystem.list("\(folder)/none")
            }
            let volume = try self.fileSystem.volume(of: folder)
            #expect(volume.usable > 0 && volume.usable <= volume.total)
            #expect(FileSystemPort.parent(of: "/a/b") == "/a")
            #expect(FileSystemPort.parent(of: "/a") == "/")
            #expect(FileSystemPort.parent(of: "a") == ".")
        }
    }
}
