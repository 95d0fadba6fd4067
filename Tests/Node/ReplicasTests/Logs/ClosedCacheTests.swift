import Core
import Log
import Testing

@testable import Replicas

@Suite("The closed log of a cloud partition")
struct ClosedCacheTests {
    @Test("claims the records below its high watermark only if its mark has a leader epoch", arguments: [true, false])
    func claim(hasEpoch: Bool) {
        var mark = StoreMark()
        if hasEpoch { mark.epoch = 0 }
        mark.close(at: 325, isFinal: true)
        #expect(mark.isClosed)
        #expect(mark.endOffset == (hasEpoch ? 325 : 0))
        #expect(mark.isFinal == hasEpoch)
    }
}
