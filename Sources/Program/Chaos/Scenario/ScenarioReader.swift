import Configuration
import Core
import FoundationEssentials
import Glibc
import System

/// Parses scenario files.
package enum ScenarioReader {
    /// The maximum duration of a scenario.
    static let lengthMax = Interval.seconds(300)

    /// Larger input is not a scenario.
    private static let bytesMax = 1 << 20

    /// Reads a file or a pipe.
    ///
    /// - Throws: `ScenarioError` with the line number.
    package static func read(path: String) throws(ScenarioError) -> Scenario {
        let contents: [UInt8]
        do {
            contents = try InputFile.contents(of: path, bytesMax: self.bytesMax)
        } catch {
            throw ScenarioError(
                .file, file: path, line: 0, error.number == ENOENT ? "there is no such file" : "\(error)")
        }
        return try self.read(String(decoding: contents, as: UTF8.self), file: path)
    }

    /// - Parameter file: the file name for error messages. Without directory and extension, it is the name of the
    ///   scenario.
    package static func read(_ text: String, file: String) throws(ScenarioError) -> Scenario {
        let documents: [YAMLNode]
        do {
            documents = try YAMLReader.documents(text)
        } catch {
            throw ScenarioError(
                error.isDuplicateKey ? .duplicateKey : .syntax, file: file, line: error.line, error.message)
        }
        guard let document = documents.first else {
            throw ScenarioError(.syntax, file: file, line: 1, "the file is empty")
        }
        let root = try ScenarioSection(
            document, name: "the scenario", file: file,
            keys: ["summary", "cluster", "topics", "workload", "faults", "expect"])
        _ = try root.required("summary")
        let summary = try root.string("summary") ?? ""
        var cluster = try ClusterReader(file: file).read(root.node("cluster"), line: root.line)
        let topics = try self.topics(root, brokers: cluster.brokers.count)
        cluster.hasStoredTopic = topics.contains { $0.storage ?? .local != .local }
        let workload = try WorkloadReader(file: file).read(root.node("workload"), line: root.line)
        var faults: [FaultPlan] = []
        for node in try root.list("faults") {
            faults.append(try FaultReader(file: file, cluster: cluster, topics: topics).read(node))
        }
        let (expectations, findings) = try ExpectationReader(file: file).read(try root.required("expect"))
        if workload.groupMemberCount == 0,
            expectations.contains(where: \.figure.isOfGroup)
                || faults.contains(where: \.target.needsGroup)
        {
            throw root.conflict("it needs group-members in its workload")
        }
        if workload.shareMemberCount == 0, expectations.contains(where: { $0.figure == .shareSkipped }) {
            throw root.conflict("it needs share-members in its workload")
        }
        if !topics.contains(where: \.hasSchema), expectations.contains(where: { $0.figure == .schemasLost }) {
            throw root.conflict("it needs a topic with a schema")
        }
        if faults.contains(where: { $0.kind.word == "operator" }),
            let name = (topics.map(\.name) + cluster.zones).first(where: OperatorCommands.refuses)
        {
            throw root.conflict("the commands of its operator cannot work with the name '\(name)'; choose another")
        }
        if workload.hasDrill {
            guard cluster.isSecured, cluster.hasStore, workload.shareMemberCount > 0 else {
                throw root.conflict("its drill needs a secured cluster, a tiered or cloud topic, and share-members")
            }
            for topic in topics where topic.name.hasPrefix("drill") || topic.name == "dlq.drill" {
                throw root.conflict("its drill reserves the name '\(topic.name)'; choose another")
            }
        }
        for fault in faults where fault.at > workload.duration {
            throw ScenarioError(
                .conflict, file: file, line: fault.line, "the fault begins after the workload's duration has passed")
        }
        let name = URL(fileURLWithPath: file).deletingPathExtension().lastPathComponent
        return Scenario(
            name: name, summary: summary, cluster: cluster, topics: topics, workload: workload, faults: faults,
            expectations: expectations, findings: findings)
    }

    private static func topics(_ root: ScenarioSection, brokers: Int) throws(ScenarioError) -> [TopicPlan] {
        guard root.has("topics") else {
            return [TopicPlan(name: "chaos", partitionCount: 6, replicationFactor: min(3, brokers), settings: [])]
        }
        var topics: [TopicPlan] = []
        for node in try root.list("topics") {
            let section = try ScenarioSection(
                node, name: "the topic", file: root.file,
                keys: ["name", "copy-of", "partitions", "replicas", "config", "storage", "mirrored", "schema"])
            _ = try section.required("name")
            let name = try section.string("name") ?? ""
            guard !topics.contains(where: { $0.name == name }) else {
                throw section.conflict("there are two topics '\(name)'")
            }
            let source = try self.source(section, topics)
            let count = try section.integer("partitions", in: 1...1000)
            var topic = TopicPlan(
                name: name, partitionCount: source?.partitionCount ?? count ?? 6,
                replicationFactor: try section.integer("replicas", in: 1...brokers) ?? min(3, brokers),
                settings: try section.settings("config"), source: source?.name)
            topic.storage = try section.choice("storage", of: ClusterPlan.Storage.self)
            topic.isMirrored = try section.boolean("mirrored") ?? false
            topic.hasSchema = try section.boolean("schema") ?? false
            guard [source != nil, topic.isMirrored, topic.hasSchema].count(where: \.self) <= 1 else {
                throw section.conflict("it has only one of copy-of, mirrored and schema")
            }
            topics.append(topic)
        }
        guard !topics.isEmpty else { throw root.conflict("there must be a topic") }
        return topics
    }

    /// The topic that is copied, which must be above.
    private static func source(
        _ section: ScenarioSection, _ topics: [TopicPlan]
    ) throws(ScenarioError) -> TopicPlan? {
        guard let node = section.node("copy-of") else { return nil }
        let name = try section.string("copy-of")
        guard let source = topics.first(where: { $0.name == name && $0.source == nil }) else {
            throw section.invalid("copy-of", node, "a topic above that is not a copy")
        }
        guard !section.has("partitions") else { throw section.conflict("a copy has the partitions of its source") }
        return source
    }
}

/// Parses `cluster`.
struct ClusterReader {
    let file: String

    func read(_ node: YAMLNode?, line: Int) throws(ScenarioError) -> ClusterPlan {
        let section = try ScenarioSection(
            node ?? YAMLNode(.map([]), line: line), name: "cluster", file: self.file,
            keys: ["nodes", "brokers", "controllers", "spares", "zones", "disks", "config", "storage", "secured"])
        let zones = try self.zones(section)
        var nodes: [ClusterPlan.Node] = []
        func add(_ count: Int, isBroker: Bool, isController: Bool) {
            for place in 0..<count {
                nodes.append(
                    .init(
                        id: nodes.count, zone: zones[place % zones.count], isBroker: isBroker,
                        isController: isController))
            }
        }
        if section.has("brokers") || section.has("controllers") {
            guard !section.has("nodes") else {
                throw section.conflict("it has either nodes, or brokers and controllers")
            }
            _ = try section.required("brokers")
            _ = try section.required("controllers")
            add(try section.integer("brokers", in: 1...9) ?? 3, isBroker: true, isController: false)
            add(try section.integer("controllers", in: 1...5) ?? 3, isBroker: false, isController: true)
        } else {
            add(try section.integer("nodes", in: 1...9) ?? 3, isBroker: true, isController: true)
        }
        let firstSpare = nodes.count
        add(try section.integer("spares", in: 0...9) ?? 0, isBroker: true, isController: false)
        for index in firstSpare..<nodes.count { nodes[index].isSpare = true }
        var plan = ClusterPlan(nodes: nodes, settings: try section.settings("config"))
        plan.storage = try section.choice("storage", of: ClusterPlan.Storage.self) ?? .local
        plan.isSecured = try section.boolean("secured") ?? false
        plan.diskCount = try section.integer("disks", in: 1...4) ?? 1
        return plan
    }

    private func zones(_ section: ScenarioSection) throws(ScenarioError) -> [String] {
        guard let node = section.node("zones") else { return ["a", "b", "c"] }
        var zones: [String] = []
        for item in try section.list("zones") {
            guard case .scalar(let zone) = item.content, !zone.isEmpty, !zone.contains(" ") else {
                throw section.invalid("zones", item, "a list of words")
            }
            zones.append(zone)
        }
        guard !zones.isEmpty else { throw section.invalid("zones", node, "a list of words") }
        return zones
    }
}

/// Parses `workload`.
struct WorkloadReader {
    let file: String

    func read(_ node: YAMLNode?, line: Int) throws(ScenarioError) -> WorkloadPlan {
        let section = try ScenarioSection(
            node ?? YAMLNode(.map([]), line: line), name: "workload", file: self.file,
            keys: [
                "producers", "rate", "record-size", "acks", "idempotent", "delivery-timeout", "consumers", "copiers",
                "group-members", "share-members", "drill", "warm-up", "duration", "settle",
            ])
        let acknowledgement = try section.choice("acks", of: ProducerPlan.Acknowledgement.self) ?? .all
        let isIdempotent = try section.boolean("idempotent") ?? (acknowledgement == .all)
        if isIdempotent, acknowledgement != .all { throw section.conflict("idempotent producers need acks: all") }
        let producers = ProducerPlan(
            count: try section.integer("producers", in: 1...64) ?? 2,
            rate: try section.integer("rate", in: 1...1_000_000) ?? 600,
            recordSize: try section.integer("record-size", in: 16...1_000_000) ?? 100,
            acknowledgement: acknowledgement, isIdempotent: isIdempotent,
            deliveryTimeout: try section.interval("delivery-timeout") ?? .seconds(60))
        var plan = WorkloadPlan(
            producers: producers, consumerCount: try section.integer("consumers", in: 0...16) ?? 1,
            copierCount: try section.integer("copiers", in: 1...64) ?? 1,
            groupMemberCount: try section.integer("group-members", in: 0...16) ?? 0,
            warmUp: try section.interval("warm-up") ?? .seconds(1),
            duration: try section.interval("duration") ?? .seconds(12),
            settle: try section.interval("settle") ?? .seconds(20))
        plan.shareMemberCount = try section.integer("share-members", in: 0...16) ?? 0
        plan.hasDrill = try section.boolean("drill") ?? false
        guard plan.warmUp + plan.duration + plan.settle <= ScenarioReader.lengthMax else {
            throw section.conflict("a run takes at most \(Int(ScenarioReader.lengthMax.seconds)) s")
        }
        return plan
    }
}

/// Parses `expect`.
struct ExpectationReader {
    let file: String

    func read(_ node: YAMLNode) throws(ScenarioError) -> (figures: [Expectation], findings: [String]?) {
        let names = Expectation.Figure.allCases.map(\.rawValue) + ["findings"]
        let section = try ScenarioSection(node, name: "expect", file: self.file, keys: names)
        var expectations: [Expectation] = []
        for figure in Expectation.Figure.allCases {
            guard let node = section.node(figure.rawValue) else { continue }
            guard case .scalar(let text) = node.content, let bound = Self.bound(text, of: figure) else {
                let right = figure.isTime ? "'< 2 s'" : "a number such as 0, or '>= 100'"
                throw section.invalid(figure.rawValue, node, right)
            }
            expectations.append(Expectation(figure: figure, bound: bound, text: text))
        }
        let findings = try Self.findings(in: section)
        guard !expectations.isEmpty || findings != nil else { throw section.conflict("there must be an expectation") }
        return (expectations, findings)
    }

    private static func findings(in section: ScenarioSection) throws(ScenarioError) -> [String]? {
        guard let node = section.node("findings") else { return nil }
        let checks: [String] =
            if case .scalar(let text) = node.content { text.split(separator: ",").map(\.trimmed) } else { [] }
        if checks == ["none"] { return [] }
        guard !checks.isEmpty, checks.allSatisfy(FindingsRecord.checks.contains) else {
            throw section.invalid("findings", node, "none, or some of \(FindingsRecord.checks.joined(separator: ", "))")
        }
        return checks
    }

    private static func bound(_ text: String, of figure: Expectation.Figure) -> Expectation.Bound? {
        if figure.isTime {
            guard text.hasPrefix("< ") else { return nil }
            return Interval(scenario: String(text.dropFirst(2))).map { .below($0) }
        }
        if text.hasPrefix(">= ") { return Int(text.dropFirst(3)).map { .atLeast($0) } }
        return Int(text).flatMap { $0 >= 0 ? .exactly($0) : nil }
    }
}
