import Client
import Core
import Testing

@Suite struct DeliveryDecisionTests {
    private func decide(
        _ result: AttemptResult, wasUncertain: Bool = false, isIdempotent: Bool = true, isExpired: Bool = false
    ) -> DeliveryDecision {
        DeliveryDecision(result, wasUncertain: wasUncertain, isIdempotent: isIdempotent, isExpired: isExpired)
    }

    @Test("An acknowledged batch is stored")
    func anAcknowledgedBatchIsStored() {
        #expect(self.decide(.answered(.noError)) == .stored)
        #expect(self.decide(.answered(.noError), isExpired: true) == .stored)
    }

    @Test("A duplicate of an idempotent batch is stored")
    func aDuplicateOfAnIdempotentBatchIsStored() {
        #expect(self.decide(.answered(.duplicateSequenceNumber)) == .stored)
    }

    @Test("A lost attempt is repeated until it is too late")
    func aLostAttemptIsRepeatedUntilItIsTooLate() {
        #expect(self.decide(.lost) == .retry(refreshesLeaders: true))
        #expect(self.decide(.lost, isExpired: true) == .unknown)
    }

    @Test("An error from a former leader refreshes the metadata")
    func anErrorFromAFormerLeaderRefreshesTheMetadata() {
        #expect(self.decide(.answered(.notLeaderOrFollower)) == .retry(refreshesLeaders: true))
        #expect(self.decide(.answered(.notLeaderOrFollower), isExpired: true) == .unknown)
    }

    @Test("Too few replicas are waited for")
    func tooFewReplicasAreWaitedFor() {
        #expect(self.decide(.answered(.notEnoughReplicas)) == .retry(refreshesLeaders: false))
        #expect(self.decide(.answered(.notEnoughReplicas), isExpired: true) == .refused)
        #expect(self.decide(.answered(.notEnoughReplicasAfterAppend), isExpired: true) == .unknown)
    }

    @Test("A refusal is certain only if no attempt was uncertain")
    func aRefusalIsCertainOnlyIfNoAttemptWasUncertain() {
        #expect(self.decide(.answered(.messageTooLarge)) == .refused)
        #expect(self.decide(.answered(.messageTooLarge), wasUncertain: true) == .unknown)
    }

    @Test("A sequence that cannot succeed is replaced only if nothing was stored")
    func aSequenceThatCannotSucceedIsReplacedOnlyIfNothingWasStored() {
        #expect(self.decide(.answered(.outOfOrderSequenceNumber)) == .restamp)
        #expect(self.decide(.answered(.unknownProducerID)) == .restamp)
        #expect(self.decide(.answered(.outOfOrderSequenceNumber), wasUncertain: true) == .unknown)
        #expect(self.decide(.answered(.outOfOrderSequenceNumber), isIdempotent: false) == .refused)
    }
}
