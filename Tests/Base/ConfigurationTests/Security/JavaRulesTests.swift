import Configuration
import Testing

@Suite("What Java does with rules and options")
struct JavaRulesTests {
    /// Kafka 4.3.1 searches the name again for shorter matches. Later releases use the match of the whole name.
    private static let corrected = [
        ["RULE:.*/x/", "CN=a"]: "=x", ["RULE:(.*)/<$1>/", "CN=é"]: "=<CN=é>", ["RULE:(.*?)/<$1>/", "CN=é"]: "=<CN=é>",
        ["RULE:CN=(.*?)/$1/", "CN=aCN=b"]: "=aCN=b", ["RULE:a|ab/x/", "ab"]: "=x",
    ]

    @Test("rules for principals give the names that Kafka's classes give")
    func table() throws {
        let rows = try Fixture.lines("principal-rules-kafka-4.3.1")
        try #require(rows.count > 100)
        for row in rows {
            let (rules, input) = (row[1], row[2].replacing("␊", with: "\n").replacing("␍", with: "\r"))
            var outcome = "invalid"
            do {
                let name =
                    row[0] == "ssl"
                    ? try PrincipalMapping(rules).name(of: input)
                    : try KerberosNameRules(rules, defaultRealm: "EXAMPLE.COM").name(of: input)
                let shown = name?.unicodeScalars.map { $0 == "\n" ? "␊" : $0 == "\r" ? "␍" : String($0) }
                outcome = shown.map { "=" + $0.joined() } ?? "rejected"
            } catch {
                #expect("\(error)".hasPrefix("Invalid rule"))
            }
            #expect(outcome == Self.corrected[[rules, input]] ?? row[3], "\(rules) on \(row[2])")
        }
    }

    @Test("a search that takes too long rejects the peer, and does not reach the next rule")
    func limit() throws {
        let mapping = try PrincipalMapping("RULE:(.*a){20}[bc]/x/,DEFAULT")
        #expect(mapping.name(of: String(repeating: "a", count: 60)) == nil)
    }

    @Test(
        "constructs that are not translated are reported",
        arguments: [#"\p{InGreek}"#, #"\N{DIGIT ONE}"#, #"\Ga"#, "(?<=(a|bc))d", String(repeating: "(", count: 5000)])
    func unsupported(pattern: String) {
        #expect(throws: PrincipalMapping.RuleError.self) { try PrincipalMapping("RULE:\(pattern)/x/") }
    }

    @Test("options come from all variables that Java reads, and may have quotes")
    func options() {
        let environment = ["JAVA_TOOL_OPTIONS": #"-Da=1 -Db="x y" '-Dc=p|q' -Dd"#, "KAFKA_OPTS": "-Da=2 -De=it's"]
        let options = JavaOption.options { environment[$0] }
        let values = ["a", "b", "c", "d", "e", "f"].map { JavaOption.value(of: $0, in: options) }
        #expect(values == ["2", "x y", "p|q", "", "it's", nil])
    }

    private static let proxies: [(String, String, String, ProxyChoice)] = [
        ("https", "a.test", "-Dhttp.proxyHost=p", .unspecified),
        ("http", "a.test", "-Dhttp.proxyHost=p", .proxy("http://p:80")),
        ("https", "a.test", "-Dhttps.proxyHost=p", .proxy("http://p:443")),
        ("https", "a.test", "-Dhttps.proxyHost=::1 -Dhttps.proxyPort=3128", .proxy("http://[::1]:3128")),
        ("https", "a.test", "-DproxyHost=p -DproxyPort=8", .proxy("http://p:8")),
        ("https", "a.test", "-DsocksProxyHost=p", .proxy("socks5h://p:1080")),
        ("https", "A.test", "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=b|*.TEST", .direct),
        ("https", "a.test", "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=a.*", .direct),
        ("https", "a.test", "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=*", .direct),
        ("https", "a.test", "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=test|a*t", .proxy("http://p:443")),
        ("https", "127.0.0.1", "-Dhttps.proxyHost=p", .direct),
        ("https", "[::1]", "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=b", .direct),
        ("https", "localhost", "-Dhttps.proxyHost=p -Dhttp.nonProxyHosts=", .proxy("http://p:443")),
    ]

    @Test("the options select the proxy")
    func proxy() {
        for (scheme, host, options, expected) in Self.proxies {
            #expect(ProxyChoice(scheme: scheme, host: host, javaOptions: options) == expected, "\(host) \(options)")
        }
    }
}
