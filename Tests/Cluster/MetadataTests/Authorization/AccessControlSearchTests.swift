import Core
import Metadata
import TestSupport
import Testing

/// The indexes of ACLs give the same answers as a scan of all ACLs.
@Suite struct AccessControlSearchTests {
    private static let names = ["a", "ab", "abc", "b", "*"]
    private static let principals = ["User:x", "User:y", "User:*"]
    private static let hosts = ["*", "10.0.0.1", "10.0.0.2"]

    private static func pick<Value>(_ values: [Value], _ random: inout SeededRandom) -> Value {
        values[Int(random.next() % UInt64(values.count))]
    }

    private static func entry(_ random: inout SeededRandom) -> AccessControlEntry {
        AccessControlEntry(
            resourceType: pick([.topic, .group], &random), resourceName: pick(names, &random),
            patternType: pick([.literal, .prefixed], &random), principal: pick(principals, &random),
            host: pick(hosts, &random), operation: pick([.read, .write, .all], &random),
            permission: pick([.allow, .deny], &random))
    }

    private static func filter(_ random: inout SeededRandom) -> AccessControlFilter {
        AccessControlFilter(
            resourceType: pick([.any, .topic], &random), resourceName: pick([nil, "a", "abcd", "*"], &random),
            patternType: pick([.any, .match, .literal, .prefixed], &random),
            principal: pick([nil, "User:x", "User:*"], &random), host: pick([nil, nil, "*"], &random),
            operation: pick([.any, .any, .read], &random), permission: pick([.any, .any, .deny], &random))
    }

    /// Whether User:x at 10.0.0.1 may write to some topic.
    private static func mayWriteAny(_ entries: [AccessControlEntry]) -> Bool {
        let own = entries.filter {
            $0.resourceType == .topic && $0.principal != "User:y" && $0.host != "10.0.0.2" && $0.operation != .read
        }
        func isWildcard(_ entry: AccessControlEntry) -> Bool {
            entry.patternType == .literal && entry.resourceName == "*"
        }
        let (allowed, denied) = (own.filter { $0.permission == .allow }, own.filter { $0.permission == .deny })
        if denied.contains(where: isWildcard) { return false }
        return allowed.contains { entry in
            isWildcard(entry)
                || !denied.contains { denial in
                    denial.patternType == .prefixed
                        ? entry.resourceName.hasPrefix(denial.resourceName)
                        : entry.patternType == .literal && entry.resourceName == denial.resourceName
                }
        }
    }

    @Test(
        "Searches, duplicates and permissions on any topic follow from the entries",
        arguments: UInt64(1)...scaled(2, thorough: 10))
    func model(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let authorizer = Authorizer(superUsers: [], allowsWithoutEntries: false)
        let subject = Authorizer.Subject(
            principal: Principal(type: "User", name: "x"), host: try #require(HostAddress("10.0.0.1")))
        var list = AccessControlList()
        var model: [KafkaUUID: AccessControlEntry] = [:]
        for _ in 0..<300 {
            let id = KafkaUUID(high: 1, low: random.next() % 60)
            model[id] = random.next() % 3 == 0 ? nil : Self.entry(&random)
            if let entry = model[id] { list.insert(entry, id: id) } else { list.remove(id) }
            let filter = Self.filter(&random)
            let expected = model.filter { filter.matches($0.value) }.keys.sorted()
            #expect(list.search(filter).matches.map(\.key).sorted() == expected, "\(filter)")
            let other = Self.entry(&random)
            #expect(list.contains(other) == model.values.contains(other))
            #expect(
                authorizer.allowsAny(.write, by: subject, on: .topic, in: list) == Self.mayWriteAny(Array(model.values))
            )
        }
    }

    @Test("A filter for one ACL examines one, however many share its resource, principal or host")
    func cost() {
        func entry(_ name: Int, _ principal: Int, _ host: Int) -> AccessControlEntry {
            AccessControlEntry(
                resourceType: .topic, resourceName: "t\(name)", patternType: .literal, principal: "User:\(principal)",
                host: "10.0.0.\(host)", operation: .read, permission: .allow)
        }
        let list = AccessControlList((1...200).flatMap { [entry($0, 0, 0), entry(0, $0, 0), entry(0, 0, $0)] })
        for wanted in [entry(7, 0, 0), entry(0, 7, 0), entry(0, 0, 7)] {
            let search = list.search(
                AccessControlFilter(resourceName: wanted.resourceName, principal: wanted.principal, host: wanted.host))
            #expect(search.matches.map(\.value) == [wanted])
            // The ACL and its resource pattern.
            #expect(search.cost == 2)
        }
        #expect(list.search(AccessControlFilter(principal: "User:7")).cost == 1)
    }
}
