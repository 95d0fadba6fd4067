import Messages
import Networking
import Testing

struct RetiredReleaseTests {
    private func isRetired(shareVersion: Int16, _ keys: [APIKey]) -> Bool {
        var feature = ApiVersionsResponse.SupportedFeatureKey()
        feature.name = "share.version"
        feature.maxVersion = shareVersion
        var response = ApiVersionsResponse()
        response.supportedFeatures = [feature]
        for key in keys {
            var api = ApiVersionsResponse.ApiVersion()
            api.apiKey = key.rawValue
            response.apiKeys.append(api)
        }
        return RetiredRelease.hasAnswered(response)
    }

    @Test("Controllers of 0.1.0 and 0.3.0 are told from those of Kafka and of 0.4.0") func controllers() {
        #expect(self.isRetired(shareVersion: 1, []))
        #expect(self.isRetired(shareVersion: 1, [.addRaftVoter, .nodeCall]))
        #expect(!self.isRetired(shareVersion: 1, [.addRaftVoter]))
        #expect(!self.isRetired(shareVersion: 0, []))
        #expect(!self.isRetired(shareVersion: 2, [.addRaftVoter, .nodeCall]))
    }
}
