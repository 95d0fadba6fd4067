import Core
import Testing

struct ByteEqualityTests {
    @Test("texts differ if their length or any one byte differs", arguments: 0...25)
    func everyByteCounts(length: Int) {
        func text(_ bytes: [UInt8]) -> ExactText { ExactText(String(decoding: bytes, as: UTF8.self)) }
        let bytes = [UInt8](repeating: 97, count: length)
        #expect(text(bytes) == text(bytes))
        #expect(text(bytes) != text(bytes + [97]))
        for index in bytes.indices {
            var changed = bytes
            changed[index] = 98
            #expect(text(bytes) != text(changed))
        }
    }
}
