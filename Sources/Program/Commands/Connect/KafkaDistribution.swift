import Configuration
import FoundationEssentials
import Glibc

/// Java, and the jars of an unpacked release of Apache Kafka.
struct KafkaDistribution: Sendable {
    let java: String
    let classPath: String

    /// - Throws: a message that says what to install.
    init(_ parsed: ParsedCommand) throws {
        let environment = ProcessArguments.environment.filter { !$0.value.isEmpty }
        let searched: [String] = (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/java" }
        let programs: [String] = environment["JAVA_HOME"].map { ["\($0)/bin/java"] } ?? searched
        guard let java = programs.first(where: { access($0, X_OK) == 0 }) else {
            let place = environment["JAVA_HOME"] == nil ? "PATH" : "JAVA_HOME"
            throw CommandFailure(
                "workers need Java 17 or later, and \(place) has none; install it, such as Debian's default-jre-headless"
            )
        }
        let remedy = "unpack Kafka 4.2 or later from https://kafka.apache.org/downloads, and name it with --kafka-home"
        guard let home = parsed.value("--kafka-home") ?? environment["KAFKA_HOME"] else {
            throw CommandFailure("workers need the jars of Apache Kafka; \(remedy)")
        }
        let libs = ClusterCommand.absolute(home) + "/libs"
        var jars: [String] = []
        if FileManager.default.fileExists(atPath: libs) {
            jars = try FileManager.default.contentsOfDirectory(atPath: libs).filter { $0.hasSuffix(".jar") }.sorted()
        }
        let stem = "connect-runtime-"
        guard let runtime = jars.first(where: { $0.hasPrefix(stem) }) else {
            throw CommandFailure("\(libs) has no \(stem)*.jar; \(remedy)")
        }
        let version: [Int] = runtime.dropFirst(stem.count).split(separator: ".").compactMap { Int($0) }
        guard !version.lexicographicallyPrecedes([4, 2]) else {
            throw CommandFailure("\(runtime) cannot limit the client configs of connectors to a list; \(remedy)")
        }
        guard parsed.has("--open-port") || jars.contains(where: { $0.hasPrefix("connect-basic-auth-extension-") })
        else {
            throw CommandFailure(
                "\(libs) has no connect-basic-auth-extension-*.jar, which protects the workers' port; "
                    + "copy it from a release of Kafka, or accept the risk with --open-port")
        }
        self.java = ClusterCommand.absolute(java)
        // As in Kafka's scripts, the file connectors are left out: they read and write any file of the workers' user.
        self.classPath = jars.filter { !$0.hasPrefix("connect-file-") }.map { "\(libs)/\($0)" }.joined(separator: ":")
    }
}
