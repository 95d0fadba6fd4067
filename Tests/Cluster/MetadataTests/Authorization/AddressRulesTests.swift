import Metadata
import Testing

@Suite("Allowed and denied addresses")
struct AddressRulesTests {
    private func lists(allow: [String] = [], deny: [String] = []) throws -> AddressRules.Lists {
        AddressRules.Lists(
            allowed: try allow.map { try #require(AddressNetwork($0)) },
            denied: try deny.map { try #require(AddressNetwork($0)) })
    }

    private func address(_ text: String) throws -> HostAddress { try #require(HostAddress(text)) }

    @Test(
        "networks contain their addresses",
        arguments: [
            ("10.0.0.0/8", "10.255.0.1", true), ("10.0.0.0/8", "11.0.0.1", false), ("0.0.0.0/0", "1.2.3.4", true),
            ("0.0.0.0/0", "::1", false), ("10.0.0.7", "10.0.0.7", true), ("10.0.0.7", "10.0.0.6", false),
            ("10.0.0.7/32", "10.0.0.7", true), ("10.0.0.4/31", "10.0.0.5", true), ("10.0.0.4/31", "10.0.0.6", false),
            ("2001:db8::/32", "2001:db8:1::1", true), ("2001:db8::/32", "2001:db9::1", false), ("::/0", "::1", true),
            ("::/0", "10.0.0.1", false), ("::1", "0:0:0:0:0:0:0:1", true), ("10.1.2.3/8", "10.9.9.9", true),
            ("::ffff:10.0.0.0/8", "10.1.1.1", true),
        ])
    func networks(network: String, host: String, isCovered: Bool) throws {
        #expect(try #require(AddressNetwork(network)).contains(try self.address(host)) == isCovered)
    }

    @Test(
        "invalid networks are rejected",
        arguments: [
            "", "/8", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/+8", "10.0.0.0/8/8", "::/129", "host", "*",
        ])
    func invalid(text: String) {
        #expect(AddressNetwork(text) == nil)
    }

    @Test("a denied address is rejected even if it is allowed, and an empty allow list allows all")
    func precedence() throws {
        let both = try AddressRules(listeners: ["A": self.lists(allow: ["10.0.0.0/8"], deny: ["10.1.0.0/16"])])
        let network = try #require(AddressNetwork("10.1.0.0/16"))
        #expect(both.refusal(of: try self.address("10.0.0.1"), on: "A") == nil)
        #expect(both.refusal(of: try self.address("10.1.0.1"), on: "A")?.reason == .denied(network))
        #expect(both.refusal(of: try self.address("11.0.0.1"), on: "A")?.reason == .notAllowed)
        #expect(both.refusal(of: try self.address("11.0.0.1"), on: "B") == nil)
        let denying = try AddressRules(listeners: ["A": self.lists(deny: ["10.1.0.0/16"])])
        #expect(denying.refusal(of: try self.address("11.0.0.1"), on: "A") == nil)
    }

    @Test("a combining mark after the dot does not hide the account")
    func combiningMark() throws {
        let rules = try AddressRules(accounts: ["acme": self.lists(deny: ["10.0.0.0/8"])])
        #expect(rules.refusal(of: try self.address("10.0.0.1"), user: "acme.\u{301}x")?.account == "acme")
    }

    @Test("a combining mark after the colon of a principal belongs to its name")
    func principalWithCombiningMark() {
        #expect(Principal("User:\u{301}x:admin") == Principal(type: "User", name: "\u{301}x:admin"))
    }

    @Test("the lists of an account apply to its sub-accounts, which can only restrict them")
    func accounts() throws {
        let rules = try AddressRules(accounts: [
            "acme": self.lists(allow: ["10.0.0.0/8"]),
            "acme.reports": self.lists(allow: ["10.1.0.0/16", "11.0.0.0/8"]),
        ])
        func account(_ user: String, _ host: String) throws -> String? {
            rules.refusal(of: try self.address(host), user: user)?.account
        }
        #expect(try account("acme", "10.2.0.1") == nil)
        #expect(try account("acme", "11.0.0.1") == "acme")
        #expect(try account("acme.reports", "10.1.0.1") == nil)
        #expect(try account("acme.reports", "10.2.0.1") == "acme.reports")
        #expect(try account("acme.reports", "11.0.0.1") == "acme")
        #expect(try account("acme.reports.daily", "10.2.0.1") == "acme.reports")
        #expect(try account("acme.other", "10.2.0.1") == nil)
        for user in ["acmes", "other", "", ".", ".acme", "other.acme"] { #expect(try account(user, "11.0.0.1") == nil) }
    }
}
