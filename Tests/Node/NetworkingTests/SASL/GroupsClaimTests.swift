import Core
import Networking
import Testing

@Suite struct GroupsClaimTests {
    private func groups(_ path: String, _ text: String) throws -> [String]? {
        let claims = try JSONValue(parsing: Array(text.utf8))
        return try GroupsClaim(path).groups(in: claims)
    }

    @Test("The claim is a name or a path, with a string or a list") func shapes() throws {
        #expect(try self.groups("g", #"{"g":["/b/ops","/a/ops","/b/ops"]}"#) == ["/a/ops", "/b/ops"])
        #expect(try self.groups("g", #"{"g":"a b,c"}"#) == ["a b,c"])
        #expect(try self.groups("a.b", #"{"a":{"b":["nested"]}}"#) == ["nested"])
        #expect(try self.groups("a.b", #"{"a":{"b":["nested"]},"a.b":["whole"]}"#) == ["whole"])
        #expect(try self.groups("g", #"{"g":[]}"#) == [])
        #expect(try self.groups("urn:zitadel:p:roles", #"{"urn:zitadel:p:roles":{"b":{},"a":{}}}"#) == ["a", "b"])
        #expect(try self.groups("roles", #"{"_claim_names":{"groups":"s"}}"#) == nil)
    }

    @Test("Groups that cannot all be read do not count as none") func incomplete() {
        let many = (0...GroupsClaim.countMax).map { "\"g\($0)\"" }.joined(separator: ",")
        let texts: [String] = [
            #"{"_claim_names":{"groups":"s"}}"#, #"{"hasgroups":true}"#, #"{"groups":["a",1]}"#,
            "{\"groups\":[\(many)]}", #"{"groups":{"a":{}}}"#,
        ]
        for text in texts { #expect(throws: LoginFailure.self) { try self.groups("groups", text) } }
    }

    @Test("A login has groups only if they are configured, and all nodes know them") func login() throws {
        let parts: [String] = [#"{"alg":"none"}"#, #"{"sub":"ann","exp":9,"groups":["ops"]}"#]
        var token: [UInt8] = []
        for part in parts { token += Base64.encode(url: Array(part.utf8)) + [UInt8(ascii: ".")] }
        func names(_ rules: BearerRules) throws -> [String]? { try rules.check(token[...], now: Timestamp(0))?.groups }
        var rules = BearerRules(.none)
        #expect(try names(rules) == [])
        rules.groupsClaim = GroupsClaim("groups")
        #expect(try names(rules) == ["ops"])
        rules.groupsRefusal = { "broker 2 is old" }
        #expect(throws: LoginFailure.self) { try names(rules) }
        rules.superUsers = [ExactText("User:ann")]
        #expect(try names(rules) == [])
    }
}
