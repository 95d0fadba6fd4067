import Core
import Metadata
import TestSupport
import Testing

@Suite struct AccessControlListTests {
    /// There are few names, so that ACLs often match.
    private static func entry(_ random: inout SeededRandom) -> AccessControlEntry {
        func pick<Value>(_ values: [Value]) -> Value { values[Int(random.next() % UInt64(values.count))] }
        return AccessControlEntry(
            resourceType: pick([.topic, .group]), resourceName: pick(["a", "ab", "abc", "b", "*"]),
            patternType: pick([.literal, .prefixed]), principal: pick(["User:x", "User:y", "User:*"]),
            host: pick(["*", "10.0.0.1", "10.0.0.0/8"]),
            operation: pick([.read, .write, .describe, .all, .alterConfigs]),
            permission: pick([.allow, .allow, .deny]))
    }

    /// A reference implementation without an index.
    private static func isAllowed(
        _ operation: AccessOperation, _ user: String, _ type: ResourceType, _ name: String,
        _ entries: some Sequence<AccessControlEntry>
    ) -> Bool {
        let implied: [AccessOperation: [AccessOperation]] = [
            .describe: [.read, .write, .delete, .alter], .describeConfigs: [.alterConfigs],
        ]
        var isAllowed = false
        for entry in entries where entry.resourceType == type {
            let covers =
                entry.patternType == .prefixed
                ? name.hasPrefix(entry.resourceName) : entry.resourceName == "*" || entry.resourceName == name
            guard covers, entry.principal == "User:*" || entry.principal == "User:\(user)" else { continue }
            let isSame = entry.operation == operation || entry.operation == .all
            if entry.permission == .deny, isSame { return false }
            if entry.permission == .allow, isSame || implied[operation, default: []].contains(entry.operation) {
                isAllowed = true
            }
        }
        return isAllowed
    }

    @Test("Decisions follow from the entries that are left", arguments: UInt64(1)...scaled(5, thorough: 40))
    func decisionsFollowFromTheEntriesThatAreLeft(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let authorizer = Authorizer(superUsers: [], allowsWithoutEntries: false)
        let host = try #require(HostAddress("10.0.0.1"))
        var list = AccessControlList()
        for step in 0..<60 {
            let id = KafkaUUID(high: 1, low: random.next() % 12)
            if random.next() % 3 == 0 { list.remove(id) } else { list.insert(Self.entry(&random), id: id) }
            guard step % 5 == 0 else { continue }
            for user in ["x", "z"] {
                let subject = Authorizer.Subject(principal: Principal(type: "User", name: user), host: host)
                for (type, name) in [(ResourceType.topic, "abcd"), (.topic, "a"), (.group, "ab"), (.topic, "c")] {
                    let allowed = authorizer.operations(allowedTo: subject, on: type, name, in: list)
                    for operation in [AccessOperation.read, .write, .describe, .describeConfigs, .alterConfigs] {
                        let expected = Self.isAllowed(operation, user, type, name, list.entries.values)
                        #expect(allowed.allows(operation) == expected)
                        let decision = authorizer.explain(operation, by: subject, on: type, name, in: list)
                        #expect(decision.isAllowed == expected)
                    }
                }
            }
        }
        for id in list.entries.keys { list.remove(id) }
        let everyone = Authorizer(superUsers: [], allowsWithoutEntries: true)
        let subject = Authorizer.Subject(principal: .anonymous, host: host)
        #expect(everyone.operations(allowedTo: subject, on: .topic, "abc", in: list) == .every)
    }

    @Test("A change gives another stamp")
    func aChangeGivesAnotherStamp() {
        var list = EntryList(allow("bob", .read, "t")).list
        let copy = list
        #expect(copy.stamp === list.stamp)
        list.remove(KafkaUUID(high: 1, low: 1))
        #expect(copy.stamp !== list.stamp)
        #expect(copy != list)
    }

    @Test("Filters choose by pattern and name")
    func filtersChooseByPatternAndName() {
        let entries = [
            allow("bob", .read, "orders"), allow("bob", .read, "*"), allow("bob", .all, "ord", .prefixed),
            allow("bob", .read, "orders", .prefixed), deny("alice", .read, "payments"),
        ]
        func found(_ filter: AccessControlFilter) -> [Int] { entries.indices.filter { filter.matches(entries[$0]) } }
        #expect(found(AccessControlFilter()) == [0, 1, 2, 3, 4])
        #expect(found(AccessControlFilter(resourceName: "orders")) == [0, 3])
        #expect(found(AccessControlFilter(resourceName: "orders", patternType: .match)) == [0, 1, 2, 3])
        #expect(found(AccessControlFilter(resourceName: "orders", patternType: .literal)) == [0])
        #expect(found(AccessControlFilter(patternType: .prefixed)) == [2, 3])
        #expect(found(AccessControlFilter(operation: .all)) == [2])
        #expect(found(AccessControlFilter(principal: "User:alice")) == [4])
        #expect(found(AccessControlFilter(permission: .deny)) == [4])
        #expect(found(AccessControlFilter(resourceType: .group)) == [])
    }

    @Test("Addresses are read and written")
    func addressesAreReadAndWritten() {
        let cases = [
            "::1": "0:0:0:0:0:0:0:1", "2001:db8::ff00:42:8329": "2001:db8:0:0:0:ff00:42:8329",
            "1:2:3:4:5:6:7:8": "1:2:3:4:5:6:7:8", "::ffff:1.2.3.4": "1.2.3.4", "127.0.0.1": "127.0.0.1",
            "::": "0:0:0:0:0:0:0:0",
        ]
        for (text, expected) in cases { #expect(HostAddress(text)?.description == expected) }
        for text in [
            "", "1.2.3", "1.2.3.256", "1:2:3:4:5:6:7", "1::2::3", ":::", "12345::", "+1::", "a.b.c.d", "::1%eth0",
        ] {
            #expect(HostAddress(text) == nil, "\(text)")
        }
        #expect(HostAddress(bytes: [1, 2, 3]) == nil)
    }
}
