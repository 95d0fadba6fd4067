import Core
import Testing
import Wire

@Suite("CRC-32C and CRC-32")
struct CRC32CTests {
    @Test("both return their standard's check value")
    func checkValue() {
        let digits = Array("123456789".utf8)
        digits.withUnsafeBytes { bytes in
            #expect(CRC32C.checksum(of: bytes) == 0xe306_9283)
            #expect(CRC32.checksum(of: bytes) == 0xcbf4_3926)
        }
    }

    @Test(
        "a checksum is the same for one piece or two", arguments: [0, 1, 7, 8, 9, 63, 64, 65, 1000])
    func pieces(count: Int) {
        var random = SeededRandom(seed: UInt64(count))
        let bytes = (0..<count).map { _ in UInt8.random(in: 0...255, using: &random) }
        bytes.withUnsafeBytes { all in
            let whole = CRC32C.checksum(of: all)
            let cut = count / 3
            let front = UnsafeRawBufferPointer(rebasing: all[..<cut])
            let back = UnsafeRawBufferPointer(rebasing: all[cut...])
            #expect(CRC32C.checksum(of: back, continuing: CRC32C.checksum(of: front)) == whole)
            #expect(CRC32.checksum(of: back, continuing: CRC32.checksum(of: front)) == CRC32.checksum(of: all))
            #expect(CRC32.checksum(of: UnsafeRawBufferPointer(start: nil, count: 0), continuing: 7) == 7)
        }
    }
}
