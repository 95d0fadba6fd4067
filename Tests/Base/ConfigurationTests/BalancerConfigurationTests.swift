import Configuration
import Core
import Testing

struct BalancerConfigurationTests {
    @Test("The balancer is off by default, also if its stored mode is unknown")
    func defaults() {
        let configuration = BalancerConfiguration { $0 == "apus.balancer.mode" ? "sometimes" : nil }
        #expect(configuration.mode == .off && configuration.bytesPerSecond == 50 << 20)
        #expect(configuration.deadAfter == .seconds(1800) && configuration.restAfterMove == .seconds(3600))
    }

    @Test(
        "Invalid values are refused",
        arguments: [
            ("apus.balancer.mode", "on"), ("apus.balancer.bytes.per.second", "0"), ("apus.balancer.dead.ms", "-1"),
            ("apus.brokers.decommissioned", "1,x"), ("apus.brokers.decommissioned", "-1"),
            ("apus.brokers.decommissioned", "01"), ("apus.brokers.decommissioned", "1,1"),
            ("apus.brokers.decommissioned", "2147483648"),
        ])
    func invalid(name: String, value: String) {
        #expect(BrokerConfigValidator.refusal(of: [name: value], perBroker: false) != nil)
    }

    @Test(
        "The configs cannot be set for one broker",
        arguments: [("apus.balancer.mode", "continuous"), ("apus.brokers.decommissioned", "1, 2")])
    func clusterWide(name: String, value: String) {
        #expect(BrokerConfigValidator.refusal(of: [name: value], perBroker: false) == nil)
        #expect(BrokerConfigValidator.refusal(of: [name: value], perBroker: true) != nil)
    }
}
