import Assembly
import Core
import Replication
import System

/// In a cluster `withTenants`, an account wants the whole ceiling and reconnects for each batch. Another client uses up the
/// quota of the brokers' own principal, as any client can where there are no logins.
///
/// While faults last, no broker may give an account more than the ceiling. After them, the greedy clients go on until a
/// neighbour has had its share for one window, in which probes have completed and none has failed.
package final class TenantTrafficWorkload: Workload {
    private enum Tenant: String, CaseIterable {
        case greedy, neighbour, node

        /// One for each client. If connections had equal shares, the neighbour would fetch a fifth of the ceiling.
        var directions: [Direction] {
            switch self {
            case .greedy: [.produce, .fetch, .fetch, .fetch, .fetch]
            case .neighbour: [.produce, .fetch]
            case .node: [.produce]
            }
        }
    }

    package let name = "tenant-traffic"
    private let context: WorkloadContext
    private let making: TopicMaking
    private let requests: RandomRequests
    private var clients: [(tenant: Tenant, client: BusyClient)] = []
    private var rates: [Tenant: CeilingCheck] = [:]
    private var hasQuota = false
    private var isQuotaUsedUp = false
    /// What the last window has lacked.
    private var complaints = ["no window has ended"]

    /// In bytes per second. One batch uses it up for longer than a probe may take.
    private static let quota = 100
    /// Nearly an equal share among three accounts.
    private static let sharePercent = 30

    package init(_ context: WorkloadContext) {
        let topics = Tenant.allCases.map {
            WorkloadTopic(
                name: "\($0).records", partitionCount: 1,
                replicationFactor: Int16(min(3, context.cluster.shape.brokers.count)), discipline: .idempotent)
        }
        self.context = context
        self.making = TopicMaking(context.makeClient("landlord"), topics: topics)
        self.requests = RandomRequests(context, of: "quota-operator", purpose: self.name, pause: .milliseconds(100))
        for (tenant, topic) in zip(Tenant.allCases, topics) {
            let machine = context.makeClient(tenant.rawValue)
            machine.user = tenant.rawValue
            self.rates[tenant] = CeilingCheck(context)
            for direction in tenant.directions {
                let client = BusyClient(machine, direction, of: topic.partitions[0])
                client.reconnects = tenant == .greedy
                self.clients.append((tenant, client))
            }
        }
    }

    package func begin() {
        self.making.begin()
        self.requests.begin { [weak self] in self?.setQuota($0) }
        for (tenant, client) in self.clients {
            client.begin { [weak self] transfer in
                guard let self else { return }
                self.rates[tenant]?.take(transfer)
                if tenant == .node, self.hasQuota, transfer.isThrottled { self.isQuotaUsedUp = true }
            }
        }
    }

    package func windDown() { self.watchWindow() }

    package var isQuiet: Bool { self.complaints.isEmpty && self.clients.allSatisfy(\.client.isSettled) }

    package var unfinished: String {
        self.complaints.isEmpty ? "a batch of a tenant is not acknowledged" : self.complaints.joined(separator: "; ")
    }

    private func setQuota(_ admin: AdminClient) {
        guard !self.hasQuota else { return self.requests.windDown() }
        let done = self.requests.start("setting the quota of the brokers' principal")
        admin.limitProducers(of: Tenant.node.rawValue, to: Self.quota) { code in
            done(code)
            if code == .noError { self.hasQuota = true }
        }
    }

    private func watchWindow() {
        let before = (completed: self.probes("completed"), failed: self.probes("failed"))
        let wasQuotaUsedUp = self.isQuotaUsedUp
        self.context.world.schedule(after: CeilingCheck.window, .client, label: "the tenants' window ends") {
            [weak self] in
            guard let self else { return }
            self.complaints =
                self.shortfalls(of: .neighbour, below: Self.sharePercent) + self.shortfalls(of: .greedy, below: 1)
            if !wasQuotaUsedUp { self.complaints.append("the quota of the brokers' principal is not used up") }
            let completed = self.probes("completed") - before.completed
            let failed = self.probes("failed") - before.failed
            if completed <= 0 || failed != 0 {
                self.complaints.append("\(completed) probes complete and \(failed) fail")
            }
            guard self.complaints.isEmpty else { return self.watchWindow() }
            for (_, client) in self.clients { client.end() }
        }
    }

    private func shortfalls(of tenant: Tenant, below least: Int) -> [String] {
        Direction.allCases.compactMap { direction in
            let percent = self.rates[tenant]?.percent(direction) ?? 0
            return percent < least ? "the clients of \(tenant) \(direction) \(percent) % of the ceiling" : nil
        }
    }

    /// The probes of all running processes that had this result.
    private func probes(_ result: String) -> Int {
        let samples = self.context.cluster.running.flatMap { $0.node?.metrics.samples(of: "apus_probes_total") ?? [] }
        return samples.filter { $0.labels["result"] == result }.reduce(0) { $0 + Int($1.value) }
    }
}

extension ClusterShape {
    /// The same cluster with logins, ceilings and inspection. Inspections are rarer, because they have many findings.
    package var withTenants: ClusterShape {
        var shape = self.withInspection.withCeilings.with("apus.inspection.interval.ms", "1000")
        shape.isSecured = true
        return shape
    }
}
