import Assembly
import Configuration
import Core
import Networking
import System

/// Runs a node in this process, with its listener for metrics and health.
enum NodeRun {
    /// Returns the exit status when the node has ended.
    ///
    /// - Parameters:
    ///   - endsAtHangUp: whether SIGHUP shuts the node down instead of reloading its certificates.
    ///   - started: called once the node runs and handles signals. It may not serve clients yet.
    static func run(
        _ configuration: BrokerConfiguration, logs: LogSink, endsAtHangUp: Bool = false, started: () -> Void = {}
    ) throws -> Int32 {
        let node = try NodeServer(
            configuration: configuration, logs: logs,
            services: { host throws(StartError) in try ServiceAssembly.components(for: host) },
            controllerServices: ServiceAssembly.components(forController:))
        ProcessMetrics.register(in: node.metrics)
        let monitoring = try configuration.httpListener.map { address in
            try MonitoringServer(
                address, registry: node.metrics, logger: logs.logger("http"), names: NameAccess(configuration),
                exporter: node.exporter,
                readiness: { Self.report(node.health, problem: node.status.readinessProblem) },
                health: { Self.health(of: node) })
        }
        defer { monitoring?.stop() }
        try node.start(endsAtHangUp: endsAtHangUp)
        started()
        return node.waitUntilEnded()
    }

    private static func health(of node: NodeServer) -> HealthReport {
        let health = node.health
        let status = node.status
        guard health.isServing, !status.isHung, status.hungDirectories.isEmpty else {
            return self.report(health, problem: status.healthProblem)
        }
        let problems = StoreProblems(node.storeProblems)
        var report = self.report(health, problem: problems.reason)
        report.facts += problems.facts
        if let warning = status.joinProblem {
            report.facts.append(JSONValue.Member(name: "warning", value: .string(warning)))
        }
        return report
    }

    private static func report(_ health: NodeHealth, problem: String?) -> HealthReport {
        var report = HealthReport(
            isHealthy: problem == nil,
            facts: [
                "node": .integer(Int64(health.nodeID.rawValue)),
                "controller": .integer(Int64(health.controller.rawValue)),
                "metadataOffset": .integer(health.metadataOffset.rawValue),
            ])
        if let problem { report.facts.append(JSONValue.Member(name: "reason", value: .string(problem))) }
        return report
    }
}
