import Core
import Messages
import Testing

struct ResponseFieldsTests {
    private func errors(of response: some KafkaResponse) -> [ErrorCode] {
        var errors: [ErrorCode] = []
        response.reportErrors { errors.append($0) }
        return errors
    }

    @Test("A response reports its error codes at every depth")
    func nestedErrors() {
        var response = MetadataResponse()
        response.topics = [.init(), .init()]
        response.topics[0].partitions = [.init()]
        response.topics[0].partitions[0].errorCode = .leaderNotAvailable
        response.topics[1].errorCode = .topicAuthorizationFailed
        #expect(self.errors(of: response) == [.noError, .noError, .leaderNotAvailable, .topicAuthorizationFailed])
    }

    @Test("A created topic whose configs the client may not read does not count as an error")
    func secondErrorCode() {
        var response = CreateTopicsResponse()
        response.topics = [.init()]
        response.topics[0].topicConfigErrorCode = .topicAuthorizationFailed
        #expect(self.errors(of: response) == [.noError])
    }

    @Test("A response knows from which version it begins with the throttle time")
    func throttleTime() {
        #expect(HeartbeatResponse.beginsWithThrottleTimeFrom == 1)
        #expect(ElectLeadersResponse.beginsWithThrottleTimeFrom == 0)
        #expect(RenewDelegationTokenResponse.beginsWithThrottleTimeFrom == nil)
    }
}
