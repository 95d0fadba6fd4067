import Client
import Testing

@testable import Administration

@Suite("The features of a cluster")
struct DescribedFeaturesTests {
    private let cluster = DescribedFeatures(
        features: [
            .init(name: "group.version", supported: 0...1, level: 0),
            .init(name: "share.version", supported: 0...0, level: 0),
            .init(name: "transaction.version", supported: 0...2, level: 2),
        ], epoch: 1)

    @Test("follow a release only where they are supported, and only in the requested direction")
    func release() throws {
        let release: [String: Int16] = ["group.version": 1, "share.version": 1, "transaction.version": 0, "new": 1]
        #expect(
            try self.cluster.updates(to: [:], defaults: release, .upgrade)
                == [FeatureUpdate(name: "group.version", from: 0, to: 1)])
        #expect(
            try self.cluster.updates(to: [:], defaults: release, .downgrade)
                == [FeatureUpdate(name: "transaction.version", from: 2, to: 0)])
    }

    @Test("refuse an unknown name and a level in the other direction", arguments: ["transaction.version", "other"])
    func refusals(name: String) {
        #expect(throws: ClientError(.invalidArgument, "")) { try self.cluster.updates(to: [name: 1], .upgrade) }
    }
}
