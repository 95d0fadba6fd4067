import Core
import Inspection
import Messages
import Metadata
import Testing

struct FailoverCheckTests {
    @Test(
        "A suspected broker is a finding with its cause, unless it is simply down",
        arguments: [
            ("apus.brokers.demoted", "1:hung_disk", false, "the broker is demoted: Broker 1 has waited for a disk"),
            ("apus.brokers.suspected", "1:blocked", true, "the broker is fenced: Broker 1 has waited for a disk"),
            ("apus.brokers.suspected", "1:later,x", false, "the broker is suspected: Broker 1 was listed by hand"),
            ("apus.brokers.suspected", "1:silent", true, nil),
        ] as [(String, String, Bool, String?)])
    func suspected(list: String, causes: String, isFenced: Bool, expected: String?) throws {
        var image = MetadataImage()
        let broker = BrokerRegistration(id: 1, epoch: 1, incarnationID: .zero, isFenced: isFenced)
        try image.apply(.registerBroker(broker.record), at: 0, epoch: 1)
        for (key, value) in [(list, "1,2"), ("apus.brokers.suspected.causes", causes)] {
            var record = ConfigRecord()
            (record.resourceType, record.name, record.value) = (ConfigResource.Kind.broker.rawValue, key, value)
            try image.apply(.config(record), at: image.lastOffset + 1, epoch: 1)
        }
        let pace = Pace(interval: .seconds(60))
        let view = ClusterView(image: image, events: MetadataEvents(pace: pace), time: 0, minInsyncReplicas: 2)
        let seen = ClusterChecks(view, pace: pace).results.observations.filter { $0.check == "failover" }
        #expect(seen.map { "\($0.value): \($0.cause)".hasPrefix(expected ?? "?") } == (expected == nil ? [] : [true]))
    }
}
