import Configuration
import Testing

@Suite("Kerberos principals and user names")
struct KerberosNameRulesTests {
    private func name(_ principal: String, _ rules: String = "DEFAULT") throws -> String? {
        try KerberosNameRules(rules, defaultRealm: "EXAMPLE.COM").name(of: principal)
    }

    @Test("by default, the user name is the first component of a principal of the default realm")
    func defaultRule() throws {
        #expect(try self.name("alice@EXAMPLE.COM") == "alice")
        #expect(try self.name("kafka/broker-1.example.com@EXAMPLE.COM") == "kafka")
        #expect(try self.name("alice@OTHER.COM") == nil)
    }

    @Test(
        "a rule applies to the number of components that it names",
        arguments: [
            ("alice@OTHER.COM", "RULE:[1:$1@$0]", nil),
            ("alice@OTHER.COM", "RULE:[1:$1.$0]", "alice.OTHER.COM"),
            ("alice@OTHER.COM", "RULE:[2:$1]", nil),
            ("app/host@OTHER.COM", "RULE:[2:$1-$2]", "app-host"),
            ("alice@OTHER.COM", "RULE:[1:$1@$0](.*@OTHER.COM)s/@.*//", "alice"),
            ("alice@OTHER.COM", "RULE:[1:$1@$0](.*@OTHER)s/@.*//, DEFAULT", nil),
            ("alice@EXAMPLE.COM", "RULE:[1:$1@$0](.*@OTHER)s/@.*//, DEFAULT", "alice"),
            ("a-b-c@OTHER.COM", "RULE:[1:$1]s/-/_/", "a_b-c"),
            ("a-b-c@OTHER.COM", "RULE:[1:$1]s/-/_/g", "a_b_c"),
            ("ab@OTHER.COM", "RULE:[1:$1]s/(.)(.)/$2$1/", "ba"),
            ("Alice@OTHER.COM", "RULE:[1:$1]/L", "alice"),
            ("Alice@OTHER.COM", "RULE:[1:$1](A.*)s/A/a/g/U", "ALICE"),
        ])
    func rules(principal: String, rules: String, name: String?) throws {
        #expect(try self.name(principal, rules) == name)
    }

    @Test(
        "principals with another form have no name",
        arguments: ["", "alice", "@", "a/b/c@EXAMPLE.COM", "a@b@EXAMPLE.COM", "a@EXAMPLE.COM/b", "@EXAMPLE.COM"])
    func malformed(principal: String) throws {
        #expect(try self.name(principal) == nil)
    }

    @Test(
        "an invalid rule is reported",
        arguments: [
            "default", "DEFAULT/L", "RULE:", "RULE:[1]", "RULE:[x:$1]", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[1:$1](a",
            "RULE:[1:$1]((a)", "RULE:[1:$1]s/a/b", "RULE:[1:$1]s/(/b/", "RULE:[1:$1]/X",
            "RULE:[99999999999999999999:a]",
            "RULE:[1:$99999999999999999999]",
        ])
    func invalid(rule: String) {
        #expect(throws: ConfigurationError.self) { try KerberosNameRules(rule, defaultRealm: "") }
    }
}
