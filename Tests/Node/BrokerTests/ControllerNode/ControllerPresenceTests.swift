import ControllerNode
import Core
import Metadata
import Testing

@Suite("Registration of a controller")
struct ControllerPresenceTests {
    private static let own = ControllerRegistration(
        id: 3, incarnationID: KafkaUUID(high: 1, low: 1),
        endpoints: [Endpoint(name: "CONTROLLER", host: "here", port: 9093, securityProtocol: 0)],
        features: ["metadata.version": FeatureRange(min: 7, max: 30)])

    @Test("It registers once, and not again when the metadata contains the registration")
    func registers() {
        var presence = ControllerPresence(registration: Self.own)
        #expect(presence.metadataApplied(nil, isSupported: true) == [.sendRegistration])
        #expect(presence.metadataApplied(nil, isSupported: true) == [])
        #expect(presence.answered(isAccepted: true) == [.setTimer(.seconds(2))])
        #expect(presence.metadataApplied(Self.own, isSupported: true) == [.registered])
        #expect(presence.timerFired() == [])
        #expect(presence.metadataApplied(Self.own, isSupported: true) == [])
        #expect(presence.phase == .known)
    }

    @Test(
        "A new process, new listeners and new features each require another registration",
        arguments: [
            ControllerRegistration(
                id: 3, incarnationID: KafkaUUID(high: 9, low: 9), endpoints: own.endpoints, features: own.features),
            ControllerRegistration(id: 3, incarnationID: own.incarnationID, endpoints: [], features: own.features),
            ControllerRegistration(id: 3, incarnationID: own.incarnationID, endpoints: own.endpoints, features: [:]),
        ])
    func differs(found: ControllerRegistration) {
        var presence = ControllerPresence(registration: Self.own)
        #expect(presence.metadataApplied(found, isSupported: true) == [.sendRegistration])
    }

    @Test("A registration that was rejected or does not appear is repeated with increasing delays")
    func retries() {
        var presence = ControllerPresence(registration: Self.own)
        _ = presence.metadataApplied(nil, isSupported: true)
        for milliseconds: Int64 in [100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000] {
            #expect(presence.answered(isAccepted: false) == [.setTimer(.milliseconds(milliseconds))])
            #expect(presence.timerFired() == [.sendRegistration])
        }
        #expect(presence.answered(isAccepted: true) == [.setTimer(.seconds(2))])
        #expect(presence.timerFired() == [.sendRegistration])
        #expect(presence.timerFired() == [])
    }

    @Test("A registration that another process has replaced is repeated only after a pause")
    func replaced() {
        let other = ControllerRegistration(id: 3, incarnationID: .zero, endpoints: [], features: [:])
        var presence = ControllerPresence(registration: Self.own)
        _ = presence.metadataApplied(Self.own, isSupported: true)
        #expect(presence.metadataApplied(other, isSupported: true) == [.replaced, .setTimer(.seconds(10))])
        #expect(presence.timerFired() == [.sendRegistration])
        #expect(presence.answered(isAccepted: true) == [.setTimer(.seconds(2))])
        #expect(presence.metadataApplied(Self.own, isSupported: true) == [.registered])
        #expect(presence.metadataApplied(other, isSupported: true) == [.replaced])
        #expect(presence.timerFired() == [.sendRegistration])
    }

    @Test("With an old metadata version it does not register until the version is upgraded")
    func tooOld() {
        var presence = ControllerPresence(registration: Self.own)
        #expect(presence.metadataApplied(nil, isSupported: false) == [])
        #expect(presence.phase == .unknown)
        #expect(presence.metadataApplied(nil, isSupported: true) == [.sendRegistration])
    }
}
