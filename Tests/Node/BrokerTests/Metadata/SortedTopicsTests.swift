import Assembly
import Core
import Metadata
import Serving
import Testing

struct SortedTopicsTests {
    @Test("the topics are sorted again only after one has changed")
    func reuse() throws {
        let test = try TestNode(seed: 1)
        try test.start()
        try #require(test.runUntilServing())
        func image(with topic: String) throws -> MetadataImage {
            #expect(try test.createTopic(topic) == .noError)
            #expect(test.machine.run { test.node?.metadata.image.topic(named: topic) != nil })
            return try #require(test.node?.metadata.image)
        }
        let metadata = PublishedMetadata()
        let old = try image(with: "b")
        let first = metadata.sortedTopics(of: old)
        let second = metadata.sortedTopics(of: old)
        let isShared = first.withUnsafeBufferPointer { first in
            second.withUnsafeBufferPointer { $0.baseAddress == first.baseAddress }
        }
        #expect(isShared)
        #expect(metadata.sortedTopics(of: try image(with: "a")).map(\.name) == ["a", "b"])
        #expect(metadata.sortedTopics(of: old).map(\.name) == ["b"])
        test.kill()
    }
}
