import Core
import Metadata
import Testing

/// A short notation for ACLs: `allow("alice", .read, "orders")`.
struct EntryList {
    var list = AccessControlList()
    private var count: UInt64 = 0

    mutating func add(_ entry: AccessControlEntry) {
        self.count += 1
        self.list.insert(entry, id: KafkaUUID(high: 1, low: self.count))
    }

    init(_ entries: AccessControlEntry...) { self.init(entries) }

    init(_ entries: [AccessControlEntry]) { for entry in entries { self.add(entry) } }
}

func allow(
    _ user: String, _ operation: AccessOperation, _ name: String, _ pattern: PatternType = .literal, host: String = "*",
    type: ResourceType = .topic
) -> AccessControlEntry {
    AccessControlEntry(
        resourceType: type, resourceName: name, patternType: pattern, principal: "User:\(user)", host: host,
        operation: operation, permission: .allow)
}

func deny(
    _ user: String, _ operation: AccessOperation, _ name: String, _ pattern: PatternType = .literal, host: String = "*",
    type: ResourceType = .topic
) -> AccessControlEntry {
    var entry = allow(user, operation, name, pattern, host: host, type: type)
    entry.permission = .deny
    return entry
}

@Suite struct AuthorizerTests {
    let authorizer = Authorizer(superUsers: [Principal(type: "User", name: "admin")], allowsWithoutEntries: false)
    let permissive = Authorizer(superUsers: [], allowsWithoutEntries: true)

    private func subject(_ user: String, from host: String = "10.1.2.3") throws -> Authorizer.Subject {
        Authorizer.Subject(principal: Principal(type: "User", name: user), host: try #require(HostAddress(host)))
    }

    private func may(
        _ user: String, _ operation: AccessOperation, _ name: String, from host: String = "10.1.2.3",
        _ entries: AccessControlEntry..., permissive: Bool = false
    ) throws -> Bool {
        let authorizer = permissive ? self.permissive : self.authorizer
        let list = EntryList(entries).list
        let subject = try self.subject(user, from: host)
        let isAllowed = authorizer.operations(allowedTo: subject, on: .topic, name, in: list).allows(operation)
        #expect(authorizer.explain(operation, by: subject, on: .topic, name, in: list).isAllowed == isAllowed)
        return isAllowed
    }

    @Test("A super user may do what is denied to all")
    func aSuperUserMayDoWhatIsDeniedToAll() throws {
        #expect(try self.may("admin", .write, "orders", deny("*", .all, "*")))
        #expect(try !self.may("Admin", .write, "orders"))
    }

    @Test("An entry that denies all topics beats one that allows the topic")
    func anEntryThatDeniesAllTopicsBeatsOneThatAllowsTheTopic() throws {
        #expect(try !self.may("bob", .read, "orders", allow("bob", .read, "orders"), deny("bob", .read, "*")))
        #expect(try !self.may("bob", .read, "orders", allow("bob", .read, "orders"), deny("*", .all, "ord", .prefixed)))
    }

    @Test(
        "A topic may be described by those who may use it", arguments: [AccessOperation.read, .write, .delete, .alter])
    func aTopicMayBeDescribedByThoseWhoMayUseIt(operation: AccessOperation) throws {
        #expect(try self.may("bob", .describe, "orders", allow("bob", operation, "orders")))
        #expect(try !self.may("bob", .describeConfigs, "orders", allow("bob", operation, "orders")))
    }

    @Test("Only AlterConfigs implies DescribeConfigs")
    func onlyAlterConfigsImpliesDescribeConfigs() throws {
        #expect(try self.may("bob", .describeConfigs, "orders", allow("bob", .alterConfigs, "orders")))
        for operation in [AccessOperation.create, .clusterAction, .alterConfigs, .idempotentWrite] {
            #expect(try !self.may("bob", .describe, "orders", allow("bob", operation, "orders")))
        }
    }

    @Test("A denied operation implies no other")
    func aDeniedOperationImpliesNoOther() throws {
        let entries = [allow("bob", .write, "orders"), deny("bob", .read, "orders")]
        #expect(try self.may("bob", .describe, "orders", entries[0], entries[1]))
        #expect(try !self.may("bob", .read, "orders", entries[0], entries[1]))
    }

    @Test("Every operation is covered by all")
    func everyOperationIsCoveredByAll() throws {
        for code in Int8(3)...15 {
            let operation = AccessOperation(rawValue: code)
            #expect(try self.may("bob", operation, "orders", allow("bob", .all, "orders")))
            #expect(
                try !self.may(
                    "bob", operation, "orders", allow("bob", operation, "orders"), deny("bob", .all, "orders")))
        }
    }

    @Test("Entries of others end the default for resources without entries")
    func entriesOfOthersEndTheDefaultForResourcesWithoutEntries() throws {
        #expect(try self.may("alice", .read, "orders", permissive: true))
        #expect(try self.may("alice", .read, "orders", allow("bob", .read, "payments"), permissive: true))
        #expect(try !self.may("alice", .read, "orders", allow("bob", .read, "*"), permissive: true))
        #expect(try !self.may("alice", .read, "orders", allow("bob", .read, "or", .prefixed), permissive: true))
        #expect(
            try self.may("alice", .read, "orders", allow("bob", .read, "orders", type: .group), permissive: true))
    }

    @Test("The everyone entry serves those who did not log in")
    func theEveryoneEntryServesThoseWhoDidNotLogIn() throws {
        #expect(try self.may("ANONYMOUS", .read, "orders", allow("*", .read, "orders")))
        let token = Authorizer.Subject(
            principal: Principal(type: "Robot", name: "r2"), host: try #require(HostAddress("10.0.0.1")))
        let list = EntryList(allow("*", .read, "orders")).list
        #expect(self.authorizer.operations(allowedTo: token, on: .topic, "orders", in: list).allows(.read))
    }

    @Test("Hosts are compared by address, however they are written")
    func hostsAreComparedByAddress() throws {
        for (host, client) in [
            ("::1", "::1"), ("2001:DB8::7", "2001:db8::7"), ("fe80::7%eth0", "fe80::7"),
            ("::ffff:10.0.0.7", "10.0.0.7"), ("010.0.0.7", "10.0.0.7"),
        ] {
            #expect(try self.may("bob", .read, "t", from: client, allow("bob", .read, "t", host: host)), "\(host)")
        }
        #expect(try !self.may("bob", .read, "t", from: "127.0.0.1", allow("bob", .read, "t", host: "localhost")))
        #expect(try self.may("bob", .read, "t", from: "::1", allow("bob", .read, "t", host: "0:0:0:0:0:0:0:1")))
        #expect(try self.may("bob", .read, "t", from: "::ffff:10.0.0.7", allow("bob", .read, "t", host: "10.0.0.7")))
        #expect(try !self.may("bob", .read, "t", from: "10.0.0.8", allow("bob", .read, "t", host: "10.0.0.7")))
    }

    @Test("Networks cover their addresses")
    func networksCoverTheirAddresses() throws {
        let cases: [(String, String, Bool)] = [
            ("10.0.0.0/8", "10.255.1.2", true), ("10.0.0.0/8", "11.0.0.1", false),
            ("192.168.4.0/22", "192.168.7.255", true), ("192.168.4.0/22", "192.168.8.0", false),
            ("0.0.0.0/0", "1.2.3.4", true), ("0.0.0.0/0", "2001:db8::1", false),
            ("1.2.3.4/32", "1.2.3.4", true), ("1.2.3.4/33", "1.2.3.4", false),
            ("2001:db8::/33", "2001:db8:7fff::1", true), ("2001:db8::/33", "2001:db8:8000::1", false),
            ("10.0.0.0/-1", "10.0.0.0", false), ("10.0.0/8", "10.0.0.0", false),
        ]
        for (network, host, isCovered) in cases {
            #expect(
                try self.may("bob", .read, "t", from: host, allow("bob", .read, "t", host: network)) == isCovered,
                "\(host) in \(network)")
        }
    }

    @Test("Text is compared byte by byte")
    func textIsComparedByteByByte() throws {
        let composed = "caf\u{E9}"
        let decomposed = "cafe\u{301}"
        #expect(try !self.may(decomposed, .read, "t", allow(composed, .read, "t")))
        #expect(try !self.may("bob", .read, decomposed, allow("bob", .read, composed)))
        #expect(try self.may("bob", .read, decomposed, allow("bob", .read, "cafe", .prefixed)))
    }

    @Test("Any topic will do for an idempotent producer unless it is denied too")
    func anyTopicWillDoForAnIdempotentProducerUnlessItIsDeniedToo() throws {
        func mayWriteSomewhere(_ entries: AccessControlEntry...) throws -> Bool {
            self.authorizer.allowsAny(
                .write, by: try self.subject("bob"), on: .topic, in: EntryList(entries).list)
        }
        #expect(try mayWriteSomewhere(allow("bob", .write, "orders")))
        #expect(try mayWriteSomewhere(allow("*", .all, "or", .prefixed)))
        #expect(try !mayWriteSomewhere(allow("alice", .write, "orders")))
        #expect(try !mayWriteSomewhere(allow("bob", .write, "orders"), deny("bob", .write, "*")))
        #expect(try !mayWriteSomewhere(allow("bob", .write, "orders"), deny("bob", .write, "orders")))
        #expect(try !mayWriteSomewhere(allow("bob", .write, "orders"), deny("bob", .write, "or", .prefixed)))
        #expect(try mayWriteSomewhere(allow("bob", .write, "or", .prefixed), deny("bob", .write, "orders")))
        #expect(try mayWriteSomewhere(allow("bob", .write, "*"), deny("bob", .write, "orders")))
        #expect(try !mayWriteSomewhere(allow("bob", .write, "orders", host: "10.9.9.9")))
        #expect(try !mayWriteSomewhere(allow("bob", .read, "orders")))
    }

    @Test("The rule that decided is named")
    func theRuleThatDecidedIsNamed() throws {
        let subject = try self.subject("bob")
        let entries = [allow("bob", .write, "orders"), deny("bob", .describe, "ord", .prefixed)]
        let list = EntryList(entries).list
        func reason(_ operation: AccessOperation, _ name: String) -> Authorizer.Reason {
            self.authorizer.explain(operation, by: subject, on: .topic, name, in: list).reason
        }
        #expect(reason(.write, "orders") == .entry(entries[0]))
        #expect(reason(.describe, "orders") == .entry(entries[1]))
        #expect(reason(.read, "orders") == .noEntryAllows)
        #expect(reason(.read, "payments") == .noEntryForResource)
    }

    @Test("The Kelvin sign does not get around the ACLs of a topic with a K")
    func kelvinSign() throws {
        #expect(try !self.may("bob", .read, "\u{212A}eys", allow("bob", .read, "*"), deny("bob", .read, "Keys")))
        #expect(try !self.may("bob", .read, "\u{212A}eys", allow("alice", .read, "K", .prefixed), permissive: true))
    }
}
