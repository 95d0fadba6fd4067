import Configuration
import Core
import Testing

struct FailoverConfigurationTests {
    /// The thresholds for brokers and for the quorum, whether brokers are demoted, and the number of exceptions.
    private func summary(_ text: String, cluster: [String: String] = [:]) throws -> String {
        let layers = ConfigLayers(properties: try PropertyFile.parse(text, file: "f"))
        let failover = FailoverConfiguration(layers, cluster: cluster)
        let times = [failover.brokerSilence, failover.quorumSilence].map { $0?.milliseconds ?? 0 }
        return "\(times) \(failover.allowsDemotion) \(failover.exceptions.count)"
    }

    @Test(
        "a raised timeout of Kafka switches its rules off, unless the threshold is set",
        arguments: [
            ("", "[1000, 1000] true 0"), ("apus.failover.silence.ms=0", "[0, 0] true 0"),
            ("broker.session.timeout.ms=9000", "[1000, 1000] true 0"),
            ("broker.session.timeout.ms=9001", "[0, 1000] true 1"),
            ("controller.quorum.fetch.timeout.ms=5000", "[1000, 0] true 1"),
            ("replica.lag.time.max.ms=60000", "[1000, 1000] false 1"),
            ("broker.session.timeout.ms=18000\napus.failover.silence.ms=1000", "[1000, 1000] true 0"),
        ])
    func patience(text: String, expected: String) throws {
        #expect(try self.summary(text) == expected)
    }

    @Test("a dynamic threshold overrides the file, unless it is invalid")
    func dynamic() throws {
        let (file, key) = ("apus.failover.silence.ms=2000", "apus.failover.silence.ms")
        #expect(try self.summary(file, cluster: [key: "50"]) == "[50, 50] true 0")
        #expect(try self.summary(file, cluster: [key: "49"]) == "[2000, 2000] true 0")
    }
}
