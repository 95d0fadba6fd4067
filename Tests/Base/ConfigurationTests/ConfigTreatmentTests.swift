import Configuration
import Core
import Testing

struct ConfigTreatmentTests {
    private func report(_ lines: String) throws -> ConfigurationReport {
        let text = BrokerConfigurationTests.combined.replacing("\nclient.port.note=9093", with: "")
        return ConfigurationReport(try PropertyFile.parse(text + "\n" + lines, file: "f"))
    }

    @Test("Settings without an effect cause a warning with the reason, unless they have the default value")
    func meaningless() throws {
        let report = try self.report(
            """
            background.threads=20
            log.preallocate=false
            metric.reporters=
            listener.name.internal.ssl.provider=BC
            """)
        #expect(report.problems == [])
        #expect(
            report.warnings == [
                "f:13: background.threads=20 is ignored: background tasks run on a single thread",
                "f:16: listener.name.internal.ssl.provider=BC is ignored: it only affects Java",
                "f:15: metric.reporters= is ignored: metrics are served over HTTP; see apus.http.listener",
            ])
        #expect(report.configuration?.warnings == report.warnings)
    }

    @Test("Assignors have a name or Kafka's class, and others cause a warning")
    func assignors() throws {
        let kafka = "org.apache.kafka.coordinator.group.assignor"
        let known =
            "group.share.assignors=\(kafka).SimpleAssignor\ngroup.consumer.assignors=\(kafka).RangeAssignor, uniform"
        #expect(try self.report(known).configuration?.warnings == [])
        let unknown = try self.report("group.consumer.assignors=range,a.B\ngroup.share.assignors=range")
        #expect(
            unknown.configuration?.warnings == [
                "f:13: group.consumer.assignors=range,a.B: there is no assignor a.B; use uniform or range",
                "f:14: group.share.assignors=range: there is no assignor range; use simple",
            ])
    }

    @Test("Unsupported settings that operators rely on prevent the start; all are reported at once")
    func refused() throws {
        let lines = """
            transaction.two.phase.commit.enable=true
            security.providers=a
            queued.max.request.bytes=500000000
            create.topic.policy.class.name=com.example.Policy
            cordoned.log.dirs=/elsewhere
            num.partitions=0
            """
        let report = try self.report(lines)
        #expect(report.configuration == nil)
        #expect(
            report.problems == [
                "f:18: num.partitions=0: expected a 32-bit integer of at least 1",
                "f:17: cordoned.log.dirs=/elsewhere: all directories must be in log.dirs; * means all of them",
                "f:16: create.topic.policy.class.name=com.example.Policy: Java classes are not supported",
                "f:14: security.providers=a: Java classes are not supported",
                "f:13: transaction.two.phase.commit.enable=true: two-phase commit is not supported",
            ])
        #expect(throws: ConfigurationError(.unsupported, "")) {
            try BrokerConfigurationTests.load(BrokerConfigurationTests.combined + "\nsecurity.providers=a")
        }
    }

    @Test("A dynamic change is rejected if the start would reject it or if it requires a restart")
    func dynamic() {
        #expect(
            BrokerConfigValidator.refusal(of: ["listener.name.a.ssl.engine.factory.class": "b"], perBroker: true)
                == "Invalid value b for configuration listener.name.a.ssl.engine.factory.class: "
                + "Java classes are not supported")
        // A client must not make a node read files.
        #expect(
            BrokerConfigValidator.refusal(of: ["config.providers": "file"], perBroker: false)
                == "Cannot update these configs dynamically: [config.providers]")
        #expect(
            BrokerConfigValidator.refusal(of: ["num.network.threads": "8", "num.io.threads": "4"], perBroker: false)
                == nil)
        #expect(BrokerConfigValidator.refusal(of: ["num.replica.fetchers": "8"], perBroker: false) == nil)
    }

    @Test("Dynamic settings in the metadata take precedence over the file")
    func dynamicBroker() throws {
        var layers = ConfigLayers(
            properties: try PropertyFile.parse("num.replica.fetchers=2\nproducer.id.expiration.ms=5000", file: "f"))
        layers.dynamicDefault = ["num.replica.fetchers": "4", "cordoned.log.dirs": "/a"]
        layers.dynamicBroker = ["num.recovery.threads.per.data.dir": "8", "cordoned.log.dirs": "*"]
        let dynamic = DynamicBrokerConfiguration(layers)
        #expect(dynamic.fetcherCount == 4)
        #expect(dynamic.recoveryThreadsPerDirectory == 8)
        #expect(dynamic.producerExpiration == .milliseconds(5000))
        #expect(dynamic.cordonedDirectories == ["*"])
        #expect([dynamic.leaderThrottledRate, dynamic.followerThrottledRate] == [nil, nil])
        layers.dynamicDefault["leader.replication.throttled.rate"] = "1000"
        layers.dynamicBroker["follower.replication.throttled.rate"] = "2000"
        let throttled = DynamicBrokerConfiguration(layers)
        #expect([throttled.leaderThrottledRate, throttled.followerThrottledRate] == [1000, 2000])
        layers.dynamicBroker["num.recovery.threads.per.data.dir"] = "many"
        #expect(DynamicBrokerConfiguration(layers).recoveryThreadsPerDirectory == 2)
    }
}
