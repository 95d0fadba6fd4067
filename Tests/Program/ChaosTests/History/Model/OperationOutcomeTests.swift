import Chaos
import Core
import Testing

struct OperationOutcomeTests {
    @Test(
        "Ambiguous errors have an unknown result",
        arguments: [
            ErrorCode.notLeaderOrFollower, .networkException, .requestTimedOut, .unknownServerError,
            .notEnoughReplicasAfterAppend,
        ])
    func unknown(code: ErrorCode) {
        #expect(OperationOutcome(ofSend: code) == .info)
    }

    @Test(
        "Errors before anything is stored are failures",
        arguments: [
            ErrorCode.producerFenced, .outOfOrderSequenceNumber, .topicAuthorizationFailed, .invalidTopicException,
            .unknownTopicOrPartition, .invalidProducerEpoch,
        ])
    func failed(code: ErrorCode) {
        #expect(OperationOutcome(ofSend: code) == .fail)
        #expect(OperationOutcome(ofSend: .noError) == .ok)
    }
}
