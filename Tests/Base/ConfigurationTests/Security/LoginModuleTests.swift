import Configuration
import Core
import Testing

@Suite("JAAS entries")
struct LoginModuleTests {
    private static let plain = "org.apache.kafka.common.security.plain.PlainLoginModule"

    @Test(
        "are parsed as in Kafka",
        arguments: [
            (#"a.B required username="x" password="y";"#, ["username": "x", "password": "y"]),
            (
                "a.B REQUIRED\n  username='x y'\n  password=abc-d_e$f.g ;",
                ["username": "x y", "password": "abc-d_e$f.g"]
            ),
            (#"a.B optional p="a\"b\\c\n\101\q";"#, ["p": "a\"b\\c\nAq"]),
            (#"a.B required "quoted key"="1" k="a" k="b";"#, ["quoted key": "1", "k": "b"]),
            ("a.B required // a comment\n k='v' /* another ; */ l='/=@:' ;", ["k": "v", "l": "/=@:"]),
            ("a.B sufficient;", [:]),
        ] as [(String, [String: String])])
    func entries(text: String, options: [String: String]) throws {
        let module = try LoginModule(text)
        #expect(module.className == "a.B")
        #expect(module.options == options)
    }

    @Test(
        "are rejected as in Kafka, without revealing their values",
        arguments: [
            ("", "Login module not specified in JAAS config"),
            ("a.B", "Login module control flag not specified in JAAS config"),
            ("a.B sometimes;", "Invalid login module control flag in JAAS config"),
            (#"a.B required k="s3cret""#, "JAAS config entry not terminated by semi-colon"),
            ("a.B required; a.C required;", "JAAS config property contains 2 login modules, should be 1 module"),
        ])
    func refused(text: String, message: String) throws {
        let error = try #require(throws: ConfigurationError.self) { try LoginModule(text) }
        #expect(error.message == message)
    }

    @Test(
        "need quotes around values that Java treats as numbers, symbols or several words",
        arguments: [("1234", 1), ("1s3cret", 1), ("@s3cret", 1), (";", 1), ("my s3cret", 2)])
    func unquoted(value: String, option: Int) throws {
        let error = try #require(throws: ConfigurationError.self) { try LoginModule("a.B required k=\(value);") }
        #expect(error.message.hasPrefix("Value not specified for option \(option) in JAAS"))
        #expect(!error.message.contains("s3cret"))
    }

    @Test("contain the users of PLAIN")
    func users() throws {
        let module = try LoginModule(#"\#(Self.plain) required username="n" user_alice="a" user_b-c='d' user_="";"#)
        #expect(module.users == ["alice": "a", "b-c": "d", "": ""])
        #expect("\(module)" == Self.plain)
    }

    @Test(
        "come from the key of the listener and mechanism, then from the JAAS file; the general key is ignored")
    func precedence() throws {
        let own = "listener.name.internal.plain.sasl.jaas.config=\(Self.plain) required user_own=\"x\";"
        let bare = "sasl.jaas.config=\(Self.plain) required user_bare=\"x\";"
        let general = "KafkaServer { a.ScramLoginModule required; \(Self.plain) required user_general=\"x\"; };"
        let section = "internal.KafkaServer { \(Self.plain) required user_section=\"x\"; };"
        func users(_ lines: [String], _ file: String) throws -> [String]? {
            let configuration = try BrokerConfigurationTests.load(
                ([BrokerConfigurationTests.combined] + lines).joined(separator: "\n"))
            let listener = try #require(configuration.listeners.listeners.first { $0.name == "INTERNAL" })
            return try configuration.loginModule(
                listener: listener, mechanism: "PLAIN", className: "PlainLoginModule", file: try LoginFile(file)
            )?.users.keys.sorted()
        }
        #expect(try users([own, bare], general + section) == ["own"])
        #expect(try users([bare], general + section) == ["section"])
        #expect(try users([bare], general) == ["general"])
        #expect(try users([bare], "") == nil)
        let wrong = "listener.name.internal.plain.sasl.jaas.config=a.ScramLoginModule required;"
        #expect(throws: ConfigurationError.self) { try users([wrong], "") }
    }

    @Test("can be in the file that the Java options specify")
    func file() {
        let options = "-Xmx1g -Djava.security.auth.login.config=/etc/kafka/jaas.conf -Dx=y"
        let property = "java.security.auth.login.config"
        #expect(JavaOption.value(of: property, in: options) == "/etc/kafka/jaas.conf")
        #expect(JavaOption.value(of: property, in: "-Xmx1g") == nil)
    }
}
