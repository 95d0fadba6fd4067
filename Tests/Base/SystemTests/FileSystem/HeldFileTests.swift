import Core
import SimulatedStorage
import System
import TestSupport
import Testing

@Suite("A part of a file in memory")
struct HeldFileTests {
    private let file = HeldFile([ByteSlice([1, 2]), .empty, ByteSlice([3]), ByteSlice([4, 5])], at: 100)

    @Test("every range is read as from a file that ends with the last piece")
    func ranges() throws {
        let bytes: [UInt8] = [1, 2, 3, 4, 5]
        for start in 0...6 {
            for count in 0...6 {
                let expected = Array(bytes.dropFirst(start).prefix(count))
                let read = try self.file.readSlice(at: Int64(100 + start), count: count)
                #expect(read.array == expected)
            }
        }
    }

    @Test("slices are cut to the range, and none is empty")
    func slices() {
        var slices: [[UInt8]] = []
        self.file.forEachSlice(at: 101, count: 3) { slices.append($0.array) }
        #expect(slices == [[2], [3], [4]])
    }

    @Test("a read that begins before the first piece fails")
    func beforeStart() {
        #expect(throws: FileSystemError.self) { try self.file.readSlice(at: 99, count: 2) }
    }

    @Test("a piece reaches from an offset to its own end")
    func pieces() {
        let pieces = (99...105).map { Array(self.file.piece(from: $0)) }
        #expect(pieces == [[], [1, 2], [2], [3], [4, 5], [5], []])
    }

    /// Fills an empty file, and copies parts that begin and end around its blocks, those of memory, and its end.
    static func checkCopies(of file: OpenFile, sparesCache: Bool) throws {
        let whole = ByteSlice.noise(count: 300_001)
        try file.write(whole.array, at: 0)
        try file.synchronize()
        file.evict()
        for offset in [0, 1, 4095, 4096, 70_001, 299_999] {
            let rest = whole.count - offset
            for count in [1, 65_535, 65_536, 65_537, 200_000, rest, rest + 1] {
                let copy = try HeldFile(copying: file, at: offset, count: count, sparesCache: sparesCache)
                // A longer read shows that the copy has nothing after its end.
                let read = try copy?.readSlice(at: Int64(offset), count: count + 10)
                let isRight = read == (count <= rest ? whole[offset..<offset + count] : nil)
                #expect(isRight, "\(count) bytes at \(offset)")
            }
        }
    }

    @Test("a copy has the bytes of the file at any offset and size, or is nil", arguments: [false, true])
    func copies(sparesCache: Bool) throws {
        try Self.checkCopies(of: SimulatedFileSystem().open("/a", .createNew), sparesCache: sparesCache)
    }

    @Test("a copy of an unreadable file fails, also if it begins with a direct read")
    func unreadable() throws {
        let disk = SimulatedFileSystem()
        let file = try disk.open("/a", .createNew)
        try file.truncate(to: 100_000)
        disk.setUnreadable("/a")
        #expect(throws: FileSystemError.self) { try HeldFile(copying: file, at: 0, count: 100_000, sparesCache: true) }
    }
}
