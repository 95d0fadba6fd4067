import Client
import Core
import Testing

@Suite("Selection of the broker to ask")
struct BrokerPreferenceTests {
    private static let brokers = (0..<3).map { BrokerEndpoint(node: NodeID($0), host: "h", port: 9092 + $0) }
    private static let known = Dictionary(uniqueKeysWithValues: brokers.map { ($0.node, $0) })

    private static func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: 0) + .seconds(seconds) }

    @Test("a broker that responds slowly is replaced by another one and selected last from then on")
    func leaves() {
        var order = BrokerPreference()
        let isLeft = order.areLate([0], asking: Self.brokers[0], among: Self.known, now: Self.at(0))
        #expect(isLeft)
        #expect(order.sorted(Self.brokers).map(\.node) == [1, 2, 0])
    }

    @Test("a bootstrap server is identified by its address")
    func bootstrap() {
        var order = BrokerPreference()
        let server = BrokerEndpoint(node: -2, host: "h", port: 9093)
        let isLeft = order.areLate([1], asking: server, among: Self.known, now: Self.at(0))
        #expect(isLeft)
    }

    @Test("a broker that responds in time is used again")
    func stays() {
        var order = BrokerPreference()
        let isLeft = order.areLate([1], asking: Self.brokers[0], among: Self.known, now: Self.at(0))
        #expect(!isLeft)
    }

    @Test("a broker that names no leader is left if it lists only other brokers, but not twice in a row")
    func standingAside() {
        var order = BrokerPreference()
        let others = Self.known.filter { $0.key != 0 }
        let answers = [(Self.known, 0), ([:], 0), (others, 0), (others, 1), (others, 2)].map { listed, second in
            order.lacksLeader(asking: Self.brokers[0], among: listed, now: Self.at(Int64(second)))
        }
        #expect(answers == [false, false, true, false, true])
    }

    @Test("if all brokers are slow, the current one is kept")
    func bound() {
        var order = BrokerPreference()
        let isLeftForNone = order.areLate([0, 1, 2], asking: Self.brokers[0], among: Self.known, now: Self.at(0))
        #expect(!isLeftForNone)
        let isLeftOnce = order.areLate([0, 1], asking: Self.brokers[0], among: Self.known, now: Self.at(1))
        #expect(isLeftOnce)
        let isLeftAtOnce = order.areLate([0, 1], asking: Self.brokers[1], among: Self.known, now: Self.at(2))
        #expect(!isLeftAtOnce)
        let isLeftLater = order.areLate([0, 1], asking: Self.brokers[1], among: Self.known, now: Self.at(3))
        #expect(isLeftLater)
    }
}
