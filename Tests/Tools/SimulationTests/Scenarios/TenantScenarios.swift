import Core
import Simulation
import TestSupport
import Testing

/// The workloads have the expectations: a scenario ends only when the other accounts and the probes are served.
struct TenantScenarios {
    private static let shape = ClusterShape.brokers(1).withTenants

    @Test("The rules of an operator and a neighbour fire beside an account with all the rules and silences it can get")
    func greedyRules() throws {
        // With 50 groups, the account asks for all 10,000 findings.
        let (groups, interval) = scaled((1, "1000"), thorough: (50, "10000"))
        try Scenario.run(Self.shape.with("apus.inspection.interval.ms", interval)) { s in
            s.start { TenantAlertWorkload($0, groupCount: groups) }
        }
    }

    @Test("Clients that reconnect and use up a quota keep to the ceiling, and a neighbour and the probes are served")
    func greedyClients() throws {
        try Scenario.run(Self.shape) { s in s.start(TenantTrafficWorkload.init) }
    }
}
