package import Administration
import Client
import Core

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

    /// Compares the cluster with the resources. It only reads, and only the kinds that the set has, and the rights of its users.
    package func plan() async throws -> ApplyPlan {
        var reader = ClusterReader(admin: self.admin)
        // The facts come first: the other order would take what another run has just created for deleted.
        let (facts, unknown) = try await FactLog(admin: self.admin).read()
        let declared = Set(self.resources.map(\.key))
        let former = Set(facts.filter { $0.set == self.options.set && !declared.contains($0.key) }.map(\.key))
        let all: [Resource] = self.resources + former.sorted().map { Resource($0.kind, $0.name) }
        for kind in ResourceKind.allCases {
            let wanted = all.filter { $0.key.kind == kind }
            guard !wanted.isEmpty else { continue }
            do {
                try await reader.read(kind, wanted)
            } catch {
                let hasFormer = former.contains { $0.kind == kind }
                let hint = hasFormer ? "; set '\(self.options.set)' has more than these files, so check --set" : ""
                throw ApplyError("cannot read the kind \(kind.rawValue) from the cluster: \(error)\(hint)")
            }
        }
        let kinds = Set(all.map(\.key.kind))
        if !kinds.isDisjoint(with: [.user, .role, .acl]) {
            do {
                for kind in [ResourceKind.acl, .role] where !kinds.contains(kind) { try await reader.read(kind, nil) }
            } catch let error as ClientError where error.code == .refused(.securityDisabled) {
                // Without an authorizer, there are no rights to compare.
            }
        }
        if reader.state.resources.keys.contains(where: { $0.kind == .topic || $0.kind == .mirror }) {
            try await reader.readCopies()
        }
        if self.resources.contains(where: { !$0.presetACLs.isEmpty }) {
            reader.state.presetRefusal = try await self.admin.presetRefusal()
        }
        reader.state.facts = facts
        reader.state.unknownRecords = unknown
        let draft = ApplyPlan(self.resources, state: reader.state, options: self.options)
        let lossy: [ApplyStep] = draft.steps.filter { $0.key.kind == .topic && !$0.losses.isEmpty }
        guard !lossy.isEmpty else { return draft }
        if lossy.contains(where: { $0.action == .delete }) { try await reader.readTables() }
        if lossy.contains(where: { $0.configs.values.contains(String?.none) }) { try await reader.readDefaults() }
        return ApplyPlan(self.resources, state: reader.state, options: self.options)
    }

    /// What the cluster would refuse of topics, schemas, receivers, roles, connectors and new mirrors. It changes nothing.
    package func validate(_ plan: ApplyPlan) async throws -> [String] {
        var writer = ClusterWriter(admin: self.admin)
        for batch in Self.batches(of: plan.steps, [.create, .update]) { try await writer.validate(batch, of: plan) }
        // A controller checks the quota last, and the run waits for it.
        return plan.steps.filter { !writer.throttled.contains($0.key) }.compactMap { writer.failures[$0.key] }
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
        return failures.isEmpty ? try await self.awaitEffect() : failures
    }

    private func renewed(_ confirmed: ApplyPlan, deletionsOnly: Bool = false) async throws -> ApplyPlan {
        let plan = try await self.plan()
        if let problem = plan.problems.first { throw ApplyError(problem) }
        let allowed = Set(confirmed.steps)
        if let step = plan.steps.first(where: { !allowed.contains($0) && (!deletionsOnly || $0.action == .delete) }) {
            throw ApplyError("\(step.key) has changed since the plan was made; run the command again")
        }
        return plan
    }

    /// Waits until the broker shows the changes, so that a second run finds nothing to do.
    private func awaitEffect() async throws -> [String] {
        var observer = self
        observer.options.setsUnknownPasswords = false
        let deadline = self.admin.cluster.now + self.admin.timeout
        var plan = try await observer.plan()
        while !plan.steps.isEmpty, self.admin.cluster.now < deadline {
            try await self.admin.cluster.pause(for: .milliseconds(200))
            plan = try await observer.plan()
        }
        return plan.steps.map { "\($0.resource.label) still differs; check whether another client changes it" }
    }

    /// Steps of one kind and action. An interruption leaves the creator of at most one batch uncertain.
    private static func batches(of steps: [ApplyStep], _ actions: [ApplyStep.Action]) -> [[ApplyStep]] {
        var batches: [[ApplyStep]] = []
        var kinds = ResourceKind.allCases
        // A source that still runs could create its deleted topic again.
        if actions == [.delete] { kinds = [ResourceKind.connector] + kinds.filter { $0 != .connector } }
        for kind in kinds {
            for action in actions {
                // A controller writes at most 10,000 records for a request.
                batches += steps.filter { $0.key.kind == kind && $0.action == action }.batches(upTo: 5000) { step in
                    switch kind {
                    case .topic: max(50, Int(step.resource.fields["partitions"]?.integer ?? 100) + step.configs.count)
                    case .acl: 5
                    // These come singly. In a batch, a set could take another client's equal rule for its own.
                    case .user, .quota, .schema, .alertRule, .mirror, .role, .connector: 5000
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
                try await self.runWithinQuota(batch, of: plan, &writer)
            }
            steps = steps.filter { $0.key.kind == .schema && writer.failures[$0.key] != nil }
        }
        return plan.steps.compactMap { writer.failures[$0.key] }
    }

    /// Repeats the steps that exceed `controller_mutation_rate`, until none has passed for the timeout.
    private func runWithinQuota(_ batch: [ApplyStep], of plan: ApplyPlan, _ writer: inout ClusterWriter) async throws {
        var pending = batch
        var deadline = self.admin.cluster.now + self.admin.timeout
        while true {
            if writer.wasThrottled, batch[0].action == .delete, batch[0].key.kind == .topic {
                // Another set may have declared a topic during the wait.
                let current = Set(try await self.plan().steps)
                if let step = pending.first(where: { !current.contains($0) }) {
                    throw ApplyError("\(step.key) has changed since the plan was made; run the command again")
                }
            }
            try await self.run(pending, of: plan, &writer)
            let throttled = writer.throttled
            let left = pending.filter { throttled.contains($0.key) }
            if left.count < pending.count { deadline = self.admin.cluster.now + self.admin.timeout }
            guard !left.isEmpty, self.admin.cluster.now < deadline else { return }
            pending = left
            try await self.admin.cluster.pause(for: .seconds(1))
        }
    }

    private func run(_ batch: [ApplyStep], of plan: ApplyPlan, _ writer: inout ClusterWriter) async throws {
        let log = FactLog(admin: self.admin)
        let set = self.options.set
        let steps = try await writer.withoutTaken(batch)
        var intents: [SetFact] = []
        var outdated: [SetFact] = []
        for step in steps {
            let facts = plan.facts[step.key, default: []]
            let replacement = SetFact(set, .replacing, step.key)
            if step.action == .create, !facts.contains(replacement) {
                intents.append(SetFact(set, .attempted, step.key))
                // Without an id, an earlier creation would be taken for this one.
                if step.key.kind != .topic { outdated += facts.filter { $0.verb == .created } }
            } else if step.action != .delete, step.key.kind == .alertRule {
                intents.append(replacement)
            }
        }
        try await log.write(intents, withdrawing: outdated)
        // A creation that the cluster has confirmed is recorded even if a later request of its step gets no response.
        var interruption: (any Error)?
        do {
            try await writer.perform(steps)
        } catch {
            interruption = error
        }
        var added: [SetFact] = []
        var removed: [SetFact] = []
        let replacements = intents.filter { $0.verb == .replacing }
        for step in steps {
            let facts = plan.facts[step.key, default: []]
            if let id = writer.createdIDs[step.key], !facts.contains(SetFact(set, .replacing, step.key)) {
                added.append(SetFact(set, .created, step.key, id))
                removed += facts.filter { $0.verb == .created } + [SetFact(set, .attempted, step.key)]
            }
            guard interruption == nil, writer.failures[step.key] == nil else { continue }
            removed += replacements
            if step.action == .delete { removed += facts.filter { $0.verb != .declares } }
        }
        try await log.write(added, withdrawing: removed)
        if let interruption { throw interruption }
    }
}
