import ApusCore
package import KafkaAdmin
import KafkaClient
import Networking

/// Plans and makes the changes of one set.
package struct Applier: Sendable {
    private let admin: Admin
    private let resources: [Resource]
    private var options: ApplyOptions

    package init(_ admin: Admin, _ resources: [Resource], options: ApplyOptions) {
        self.admin = admin
        self.resources = resources
        self.options = options
    }

    /// Compares the cluster with the resources. It only reads, and only the kinds that the set has.
    ///
    /// - Parameter earlier: a plan of this applier, whose passwords need not be hashed again.
    package func plan(after earlier: ApplyPlan? = nil) async throws -> ApplyPlan {
        var reader = ClusterReader(admin: self.admin)
        // The facts come first: the other order would take what another run has just created for deleted.
        let facts = try await FactLog(admin: self.admin).read()
        let declared = Dictionary(self.resources.map { ($0.key, $0) }, uniquingKeysWith: { $1 })
        let former = Set(facts.filter { $0.set == self.options.set && declared[$0.key] == nil }.map(\.key))
        let all: [Resource] = self.resources + former.sorted().map { Resource($0.kind, $0.name) }
        for kind in ResourceKind.allCases {
            let wanted = all.filter { $0.key.kind == kind }
            guard let first = wanted.first else { continue }
            do {
                try await reader.read(kind, wanted)
            } catch {
                throw ApplyError("\(first.label): cannot read this kind from the cluster: \(error)")
            }
        }
        let known = earlier?.state.matchingPasswords ?? []
        let matches: [SetFact?] = await facts.filter { $0.verb == .password }.concurrentMap { fact in
            guard let password = declared[fact.key]?.password else { return nil }
            return known.contains(fact) || fact.matches(password) ? fact : nil
        }
        reader.state.facts = facts
        reader.state.matchingPasswords = Set(matches.compactMap { $0 })
        return ApplyPlan(self.resources, state: reader.state, options: self.options)
    }

    /// What the cluster would refuse of topics, schemas and new mirrors. It changes nothing.
    package func validate(_ plan: ApplyPlan) async throws -> [String] {
        var writer = ClusterWriter(admin: self.admin)
        for batch in Self.batches(of: plan.steps, [.create, .update]) { try await writer.validate(batch) }
        return plan.steps.compactMap { writer.failures[$0.key] }
    }

    /// Makes the changes, and returns those that have failed. After a failure, nothing is deleted.
    ///
    /// It may be interrupted anywhere: a new plan has the remaining steps.
    ///
    /// - Throws: if the plan has problems, if the cluster needs other steps by now, or if it does not respond.
    package func execute(_ confirmed: ApplyPlan) async throws -> [String] {
        if let problem = confirmed.problems.first { throw ApplyError(problem) }
        // Of two sets that declare and then read, at least one sees the other.
        try await FactLog(admin: self.admin).write(confirmed.recorded, withdrawing: confirmed.withdrawn)
        guard !confirmed.steps.isEmpty else { return [] }
        var plan = try await self.renewed(confirmed)
        var failures = try await self.run([.create, .update], of: plan)
        guard failures.isEmpty else { return failures }
        if plan.steps.contains(where: { $0.action == .delete }) {
            // The other steps may have taken long.
            plan = try await self.renewed(confirmed, deletionsOnly: true)
            failures = try await self.run([.delete], of: plan)
        }
        return failures.isEmpty ? try await self.awaitEffect(of: plan) : failures
    }

    private func renewed(_ confirmed: ApplyPlan, deletionsOnly: Bool = false) async throws -> ApplyPlan {
        let plan = try await self.plan(after: confirmed)
        if let problem = plan.problems.first { throw ApplyError(problem) }
        let allowed = Set(confirmed.steps)
        if let step = plan.steps.first(where: { !allowed.contains($0) && (!deletionsOnly || $0.action == .delete) }) {
            throw ApplyError("\(step.key) has changed since the plan was made; run the command again")
        }
        return plan
    }

    /// Waits until the broker shows the changes, so that a second run finds nothing to do.
    private func awaitEffect(of executed: ApplyPlan) async throws -> [String] {
        var observer = self
        observer.options.resetsPasswords = false
        let deadline = self.admin.cluster.now + self.admin.timeout
        var plan = executed
        while true {
            plan = try await observer.plan(after: plan)
            if plan.steps.isEmpty || self.admin.cluster.now >= deadline { break }
            try await self.admin.cluster.pause(for: .milliseconds(200))
        }
        return plan.steps.map { "\($0.resource.label) still differs; check whether another client changes it" }
    }

    /// Steps of one kind and action. An interruption leaves the creator of at most one batch uncertain.
    private static func batches(of steps: [ApplyStep], _ actions: [ApplyStep.Action]) -> [[ApplyStep]] {
        var batches: [[ApplyStep]] = []
        for kind in ResourceKind.allCases {
            for action in actions {
                // A controller writes at most 10,000 records for a request.
                batches += steps.filter { $0.key.kind == kind && $0.action == action }.batches(upTo: 5000) { step in
                    switch kind {
                    case .topic: max(50, Int(step.resource.fields["partitions"]?.integer ?? 100) + step.configs.count)
                    case .acl: 5
                    case .user, .quota, .schema, .alertRule, .mirror: 5000
                    }
                }
            }
        }
        return batches
    }

    private func run(_ actions: [ApplyStep.Action], of plan: ApplyPlan) async throws -> [String] {
        var writer = ClusterWriter(admin: self.admin)
        var steps = plan.steps
        var progress = -1
        // Schemas refer to each other, so those that fail are repeated while others make progress.
        while writer.schemaChangeCount > progress {
            progress = writer.schemaChangeCount
            for batch in Self.batches(of: steps, actions) {
                try Task.checkCancellation()
                try await self.run(batch, of: plan, &writer)
            }
            steps = steps.filter { $0.key.kind == .schema && writer.failures[$0.key] != nil }
        }
        return plan.steps.compactMap { writer.failures[$0.key] }
    }

    private func run(_ batch: [ApplyStep], of plan: ApplyPlan, _ writer: inout ClusterWriter) async throws {
        let log = FactLog(admin: self.admin)
        let set = self.options.set
        let steps = try await writer.withoutTaken(batch)
        let attempts = steps.filter { $0.action == .create }.map { SetFact(set, .attempted, $0.key) }
        let outdated: [SetFact] = steps.flatMap { plan.outdated(before: $0) }
        try await log.write(attempts, withdrawing: outdated)
        try await writer.perform(steps)
        var added: [SetFact] = []
        var removed: [SetFact] = []
        for step in steps {
            let facts = plan.facts[step.key, default: []]
            if let id = writer.createdIDs[step.key] {
                added.append(SetFact(set, .created, step.key, id))
                removed += facts.filter { $0.verb == .created } + [SetFact(set, .attempted, step.key)]
            }
            guard writer.failures[step.key] == nil else { continue }
            if step.action == .delete { removed += facts.filter { $0.verb != .declares } }
        }
        try await log.write(added, withdrawing: removed)
        // Hashing takes long, and must not delay the record of ownership.
        for step in steps where writer.failures[step.key] == nil {
            guard let password = step.resource.password else { continue }
            try await log.write([SetFact(set, .password, step.key, SetFact.hash(of: password))], withdrawing: [])
        }
    }
}

extension ApplyPlan {
    /// The facts that would be wrong if a run ended right after the step.
    fileprivate func outdated(before step: ApplyStep) -> [SetFact] {
        self.facts[step.key, default: []].filter {
            $0.verb == .password || ($0.verb == .created && step.action == .create && step.key.kind != .topic)
        }
    }
}
