import Core
import Inspection
import Synchronization
import System

/// The metrics of the inspector. On other brokers its gauges are 0, so that sums over the cluster are right.
final class InspectorMetrics: Sendable {
    private final class Shown: Sendable {
        let findings = Mutex<[MetricRegistry.Sample]>([])
    }

    let dropped: Counter
    private let isActive: Gauge
    private let inspections: Counter
    private let seconds: Histogram
    private let queued: Gauge
    private let ofTenants: Gauge
    private let bySeverity: [Severity: Gauge]
    private let shown = Shown()

    init(_ registry: MetricRegistry) {
        self.dropped = registry.counter("apus_notifications_dropped_total", "Notifications that were given up.")
        self.isActive = registry.gauge("apus_inspector_active", "1 while this broker is the inspector.")
        self.inspections = registry.counter("apus_inspections_total", "Inspections that this broker has committed.")
        self.seconds = registry.histogram(
            "apus_inspection_seconds", "Time from the start of an inspection to its commit.", unit: .seconds)
        self.queued = registry.gauge("apus_notifications_queued", "Notifications that waited at the last inspection.")
        self.ofTenants = registry.gauge(
            "apus_tenant_findings", "Open findings of rules whose owners are not operators. apus_findings omits them.")
        self.bySeverity = Dictionary(
            uniqueKeysWithValues: Severity.allCases.map {
                ($0, registry.gauge("apus_findings", "Open findings.", ["severity": $0.rawValue]))
            })
        registry.gauges("apus_findings_by_check", "Open findings of each check.") { [shown] in
            shown.findings.withLock { $0 }
        }
    }

    func inspected(in time: Interval) {
        self.inspections.increment()
        self.seconds.record(time)
    }

    /// - Parameter machine: nil if this broker is not the inspector.
    func show(_ machine: ManagementMachine?) {
        let all = machine?.findings ?? []
        let findings = all.filter { !$0.isOfTenant }
        self.ofTenants.set(Int64(all.count - findings.count))
        self.isActive.set(machine == nil ? 0 : 1)
        self.queued.set(Int64(machine?.queues.values.reduce(0) { $0 + $1.count } ?? 0))
        for (severity, gauge) in self.bySeverity { gauge.set(Int64(findings.count { $0.severity == severity })) }
        let labels = findings.map { finding -> MetricLabels in
            ["check": finding.observation.check, "severity": finding.severity.rawValue]
        }
        let counts = Dictionary(labels.map { ($0, 1.0) }, uniquingKeysWith: +).map { (labels: $0.key, value: $0.value) }
        self.shown.findings.withLock { $0 = counts }
    }
}
