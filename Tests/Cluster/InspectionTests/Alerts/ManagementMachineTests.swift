import Core
import Metadata
import TestSupport
import Testing
import Wire

@testable import Inspection

/// A machine with its log, which inspects once a minute.
private struct Harness {
    private(set) var machine = ManagementMachine()
    var receivers = [Receiver(name: "ops", format: .webhook, isDefault: true)]
    var time: Timestamp = 0
    var tenant: String?
    private var log: [EncodedRecord] = []

    static let owner = AlertRule.Owner(principal: "User:a", host: [127, 0, 0, 1])

    static let admin = AlertRule.Owner(principal: "User:admin", host: [127, 0, 0, 1])

    private var context: MachineContext {
        MachineContext(now: Instant(nanoseconds: 0), time: self.time, appendOffset: 0)
    }

    @discardableResult
    mutating func run<Response>(
        _ command: (inout ManagementMachine, MachineContext) -> ManagementMachine.Outcome<Response>
    ) -> Response {
        let context = self.context
        let result = command(&self.machine, context)
        for record in result.records { self.machine.apply(record, at: 0, epoch: 0) }
        self.log += result.records.map { $0.encoded() }
        return result.response
    }

    mutating func inspect(_ subjects: [String], times: Int = 1, rule: String? = nil, severity: Severity = .warning) {
        let receivers = self.receivers
        let observations = subjects.map { subject in
            var seen = Observation(
                check: rule == nil ? "disk" : "lag", subject: subject, severity: severity, value: "", cause: "",
                remedy: "")
            seen.rule = rule
            seen.tenant = self.tenant
            seen.group = rule.map { _ in subject }
            return seen
        }
        for _ in 0..<times {
            self.time += 60_000
            var step = self.run {
                $0.inspect(
                    CheckResults(observations), progress: InspectionProgress(), receivers: receivers,
                    operators: [Self.admin], groupOwners: { [Account(of: String($0.prefix(1)))] }, $1)
            }
            while step.hasMore { step = self.run { $0.proceed(receivers: receivers, $1) } }
        }
    }

    /// Another broker loads the log, which also has records of a later release.
    mutating func failOver() throws {
        self.machine = ManagementMachine()
        let future = [[0, 99], [1, 2]].map { (key: [UInt8]) in EncodedRecord(key: ByteSlice(key), value: ByteSlice([9]))
        }
        for stored in self.log + future {
            if let record = try ManagementRecord.decode(stored, producer: nil) {
                self.machine.apply(record, at: 0, epoch: 0)
            }
        }
    }

    mutating func next(_ receiver: String = "ops") -> Notification? {
        let receivers = self.receivers
        return self.run { $0.readPending(receivers: receivers, $1) }.pending.next[receiver]
    }

    /// Delivers all that waits, and returns each message as text.
    mutating func deliver(_ receiver: String = "ops") -> [String] {
        var messages: [String] = []
        while let notification = self.next(receiver), messages.count < 100 {
            messages.append(
                notification.findings.map { "\($0.observation.subject) \($0.state)" }.joined(separator: ", "))
            self.run { machine, _ in machine.delivered(notification) }
        }
        return messages
    }
}

@Suite("The inspector's machine")
struct ManagementMachineTests {
    @Test("sends a tenant's finding without a rule to the default receivers and to the tenant's")
    func tenantsCheck() {
        var harness = Harness()
        harness.receivers += ["a.chat", "ab"].map { Receiver(name: $0, format: .webhook, isDefault: false) }
        harness.tenant = "User:a"
        harness.inspect(["s"], times: 2)
        let counts: [Int] = ["ops", "a.chat", "ab"].map { harness.deliver($0).count }
        #expect(counts == [1, 1, 0])
        #expect(harness.machine.findings.map(\.isOfTenant) == [false])
    }

    @Test("has room for a critical finding, however many warnings the same owners have")
    func roomForOutages() {
        func finding(_ severity: Severity) -> Finding {
            var seen = Observation(check: "c", subject: "s", severity: severity, value: "", cause: "", remedy: "")
            seen.group = "g"
            return Finding(seen, since: 0)
        }
        let warnings = [Finding](repeating: finding(.warning), count: 1000)
        var room = FindingRoom(open: warnings, rules: [:], operators: [], owners: { _ in [] })
        let admitted: [Bool] = [room.admit(finding(.warning)), room.admit(finding(.critical))]
        #expect(admitted == [false, true])
    }

    @Test("sends the finding of a tenant without a receiver to the default receivers, and to no other tenant")
    func tenantWithoutReceiver() {
        var harness = Harness()
        harness.receivers.append(Receiver(name: "ab", format: .webhook, isDefault: false))
        harness.tenant = "User:a"
        harness.inspect(["s"], times: 2)
        let counts: [Int] = ["ops", "ab"].map { harness.deliver($0).count }
        #expect(counts == [1, 0])
    }

    @Test("gives a connector to one holder until it releases or expires, also across a failover")
    func connectorLock() throws {
        var harness = Harness()
        func perform(_ step: ConnectorLock.Step, _ holder: String) -> Bool {
            let lock = ConnectorLock(cluster: "c", connector: "s", holder: holder)
            return harness.run { machine, context in machine.perform(step, on: lock, at: context.time) }
        }
        var results: [Bool] = [perform(.acquire, "a"), perform(.acquire, "a"), perform(.release, "b")]
        #expect(results == [true, true, false])
        try harness.failOver()
        harness.time += 179_999
        results = [perform(.acquire, "b"), perform(.renew, "a")]
        #expect(results == [false, true])
        harness.time += 180_000
        results = [perform(.acquire, "b"), perform(.release, "b"), perform(.renew, "a"), perform(.acquire, "a")]
        #expect(results == [true, true, false, true])
    }

    @Test("sends each transition once and in order, and after a failover the same message")
    func failover() throws {
        var harness = Harness()
        harness.inspect(["a", "b"], times: 2)
        let first = harness.next()
        try harness.failOver()
        #expect(harness.next() == first)
        harness.inspect(["b"], times: 4)
        try harness.failOver()
        #expect(harness.deliver() == ["a firing, b firing", "a resolved"])
        try harness.failOver()
        #expect(harness.deliver() == [])
        #expect(harness.machine.findings.map(\.observation.subject) == ["b"])
        #expect(harness.machine.resolved.values.map(\.resolvedAt) == [180_000])
    }

    @Test("holds a finding back until its silence ends, but not the end of one that was sent")
    func silence() {
        var harness = Harness()
        harness.inspect(["sent"])
        let silence = Silence(id: "s", owner: Harness.owner, check: "disk", endsAt: 600_000)
        harness.run { machine, _ in machine.add(silence, isOperator: true) }
        harness.inspect(["brief", "lasting"])
        harness.inspect(["lasting"], times: 7)
        #expect(harness.deliver() == ["sent firing", "sent resolved"])
        harness.inspect(["lasting"])
        #expect(harness.deliver() == ["lasting firing"])
        #expect(harness.machine.silences.isEmpty)
    }

    @Test("tells a new receiver what is open, and only a rule's receivers of its findings and their end")
    func routing() {
        var harness = Harness()
        var rule = AlertRule(name: "r", owner: Harness.owner, group: "g", measure: .stalled)
        rule.receivers = ["team"]
        harness.run { [rule] machine, _ in machine.add(rule, isOperator: false) }
        harness.inspect(["g"], rule: "r")
        harness.receivers.append(Receiver(name: "team", format: .slack, isDefault: false))
        harness.inspect(["g"], times: 2, rule: "r")
        harness.run { [rule] machine, _ in machine.remove(rule) }
        harness.inspect(["g"], rule: "r")
        #expect([harness.deliver(), harness.deliver("team")] == [[], ["g firing", "g resolved"]])
    }

    @Test("does not tell the receivers of a rule what an earlier rule with its name has found")
    func reusedName() {
        var harness = Harness()
        harness.receivers.append(Receiver(name: "team", format: .slack, isDefault: false))
        var rules = ["secret", "own"].map { AlertRule(name: "r", owner: Harness.owner, group: $0, measure: .stalled) }
        (rules[0].receivers, rules[1].receivers) = (["ops"], ["team"])
        harness.run { [rules] machine, _ in machine.add(rules[0], isOperator: true) }
        harness.inspect(["secret"], rule: "r")
        harness.run { [rules] machine, _ in machine.remove(rules[0]) }
        harness.run { [rules] machine, _ in machine.add(rules[1], isOperator: false) }
        harness.inspect(["own"], times: 3, rule: "r")
        #expect(
            [harness.deliver(), harness.deliver("team")] == [["secret firing", "secret resolved"], ["own firing"]])
    }

    @Test("tells a receiver that is added again what is open")
    func readded() {
        var harness = Harness()
        let receivers = harness.receivers
        harness.inspect(["a"])
        harness.receivers = []
        harness.inspect(["a"])
        #expect(harness.deliver() == [])
        harness.receivers = receivers
        harness.inspect(["a"], times: 2)
        #expect(harness.deliver() == ["a firing"])
    }

    @Test("ends Alertmanager's alert with the former severity, also after a failover")
    func regraded() throws {
        var (harness, posts) = (Harness(), [[String]]())
        for severity in [Severity.warning, .critical, .warning] {
            harness.inspect(["a"], times: 3, severity: severity)
            try harness.failOver()
            let next = harness.next()
            let notification = try #require(next)
            let alerts = notification.body(.alertmanager, clusterID: "c", at: harness.time).array ?? []
            posts.append(
                alerts.map {
                    let isFiring = $0.text("endsAt") ?? "" > Wording.time(harness.time)
                    return "\($0["labels"]?.text("severity") ?? "") \(isFiring ? "fires" : "ends")"
                })
            _ = harness.deliver()
        }
        #expect(posts == [["warning fires"], ["critical fires", "warning ends"], ["warning fires", "critical ends"]])
    }

    @Test("splits many transitions, and after a day gives up all but the findings that still fire")
    func limits() throws {
        var harness = Harness()
        harness.inspect((0..<120).map(String.init))
        #expect(harness.machine.queues["ops"]?.map(\.findings.count) == [50, 50, 20])
        harness.inspect(["7"], times: 3)
        for _ in 0..<2 {
            harness.time += 86_400_001
            #expect(harness.next()?.createdAt == harness.time)
        }
        try harness.failOver()
        #expect(harness.deliver() == ["7 firing"])
    }

    @Test("deletes a note only if metadata that knew its topic no longer has it")
    func notes() {
        var harness = Harness()
        let id = TopicID(KafkaUUID(high: 1, low: 1))
        harness.run { machine, _ in machine.set(StoredNote(topic: id, note: TopicNote(remark: "r"), existedAt: 10)) }
        let forgotten = [(9, false), (11, true), (11, false)].map { (offset: Offset, exists: Bool) in
            harness.run { machine, _ in machine.forgetNotes(metadataOffset: offset) { _ in exists } }
        }
        #expect(forgotten == [[], [], [id]])
    }

    @Test("leaves room for the findings of an operator and of a neighbour beside those of a greedy account")
    func greedyFindings() {
        var harness = Harness()
        for user in ["a", "a.sub", "b", "admin"] {
            let owner = AlertRule.Owner(principal: "User:\(user)", host: Harness.admin.host)
            let rule = AlertRule(name: user, owner: owner, group: "g", measure: .stalled)
            harness.run { machine, _ in machine.add(rule, isOperator: false) }
        }
        let counts = [("a", 5100), ("a.sub", 1), ("b", 1), ("admin", 2600)].map { rule, count in
            harness.inspect((0..<count).map { "g\($0)" }, rule: rule)
            return harness.machine.open.keys.count { $0.rule == rule }
        }
        #expect(counts == [5000, 0, 1, 2600])
    }

    @Test("takes an operator's silence when other accounts have used up those of the cluster")
    func greedySilences() {
        var harness = Harness()
        for index in 0..<ManagementMachine.silencesMax {
            let silence = Silence(id: "\(index)", owner: Harness.owner, check: "lag", endsAt: 1)
            harness.run { machine, _ in machine.add(silence, isOperator: true) }
        }
        let last = Silence(id: "last", owner: Harness.admin, check: "disk", endsAt: 1)
        #expect([false, true].map { harness.machine.add(last, isOperator: $0).response?.code } == [.conflict, nil])
    }

    @Test(
        "lets an operator's rule fire for a neighbour when the groups of one account have filled its room",
        .enabled(if: isThorough))
    func greedyGroups() {
        var harness = Harness()
        let rule = AlertRule(name: "all", owner: Harness.admin, group: "", measure: .stalled)
        harness.run { machine, _ in machine.add(rule, isOperator: true) }
        harness.inspect((0...10_000).map { "g\($0)" } + ["neighbour"], rule: "all")
        let owners = harness.machine.open.keys.map { ($0.subject.text.prefix(1), 1) }
        #expect(Dictionary(owners, uniquingKeysWith: +) == ["g": 10_000, "n": 1])
    }
}
