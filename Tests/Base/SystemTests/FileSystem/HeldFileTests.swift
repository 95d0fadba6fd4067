import Core
import System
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
}
