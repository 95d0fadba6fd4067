import Configuration
import Core
import Testing

@Suite("Files as editors save them")
struct FileEncodingTests {
    private static let mark: [UInt8] = [0xEF, 0xBB, 0xBF]
    private static let plain = "org.apache.kafka.common.security.plain.PlainLoginModule required"

    private func values(_ bytes: [UInt8], existing: [String] = []) throws -> [String: String] {
        try PropertyFile.parse(bytes, file: "f", exists: existing.contains).values
    }

    private func configuration(_ lines: String) throws -> BrokerConfiguration {
        let text = BrokerConfigurationTests.combined.replacing("\nclient.port.note=9093", with: "") + "\n" + lines
        return try BrokerConfiguration(properties: try PropertyFile.parse(Array(text.utf8), file: "f"))
    }

    @Test("byte order marks are skipped, also those of concatenated files")
    func marks() throws {
        #expect(try self.values(Self.mark + "a=1\r\n".utf8 + Self.mark + "b=2".utf8) == ["a": "1", "b": "2"])
        #expect(try self.values(Self.mark + "# a=1".utf8) == [:])
        #expect(try self.values(Self.mark) == [:])
    }

    @Test("UTF-16 and UTF-32 are refused in both byte orders", arguments: [2, 4], ["", "\u{feff}"])
    func wide(width: Int, mark: String) throws {
        let text = mark + "a=grüße 😀\r\nb=2\r\n"
        let units = width == 2 ? text.utf16.map(UInt32.init) : text.unicodeScalars.map(\.value)
        for order in [Array(0..<width), (0..<width).reversed()] {
            let bytes = units.flatMap { unit in order.map { UInt8(truncatingIfNeeded: unit >> (8 * UInt32($0))) } }
            let errors: [ConfigurationError?] = [
                #expect(throws: ConfigurationError.self) { try self.values(bytes) },
                #expect(throws: ConfigurationError.self) { try FileText.decode(bytes, file: "f") },
            ]
            for error in errors { #expect(error?.message == "f has zero bytes, as in UTF-16; save it as UTF-8") }
        }
    }

    @Test("other files are UTF-8, and their error quotes no text")
    func text() throws {
        #expect(try FileText.decode(Self.mark + Array("grüße\r\n".utf8), file: "f") == "grüße\r\n")
        #expect(try FileText.decode(Array("a\u{feff}b".utf8), file: "f") == "a\u{feff}b")
        let error = #expect(throws: ConfigurationError.self) { try FileText.decode([0x67, 0xFC], file: "f") }
        #expect(error?.message == "f is not UTF-8 text; save it as UTF-8")
    }

    @Test("bytes are ISO-8859-1, and a name in UTF-8 gets a warning")
    func latin1() throws {
        #expect(try self.values(Array("ssl.key.password=gr".utf8) + [0xFC, 0xDF]) == ["ssl.key.password": "grüß"])
        let configuration = try self.configuration("broker.rack=zürich")
        #expect(configuration.rack == "zÃ¼rich")
        #expect(
            configuration.warnings == [
                #"f:13: broker.rack is read as ISO-8859-1, as in Kafka; write z\u00fcrich to get zürich"#
            ])
        #expect(try self.configuration(#"broker.rack=z\u00fcrich"#).rack == "zürich")
    }

    @Test(
        "secrets, paths and principals in UTF-8 stay as they are",
        arguments: [
            "ssl.keystore.password", "ssl.keystore.location", "super.users", "delegation.token.secret.key", "log.dirs",
        ])
    func unicode(key: String) throws {
        #expect(try self.values(Array("\(key)=/grüße".utf8)) == [key: "/grüße"])
    }

    @Test("a log directory that Kafka has created is found")
    func directories() throws {
        #expect(
            try self.values(Array("log.dirs=/ä,/ö,/ü".utf8), existing: ["/Ã¤", "/Ã¶", "/ö"]) == [
                "log.dirs": "/Ã¤,/ö,/ü"
            ])
    }

    private func users(_ options: String) throws -> [String: String]? {
        let configuration = try self.configuration(
            "listener.name.internal.plain.sasl.jaas.config=\(Self.plain) \(options);")
        let listener = ListenerEndpoint(name: "INTERNAL", host: "", port: 0, securityProtocol: .saslPlaintext)
        return try configuration.loginModule(
            listener: listener, mechanism: "PLAIN", className: "PlainLoginModule", file: LoginFile())?.users
    }

    @Test(
        "a user of PLAIN is the same in UTF-8 and with escapes",
        arguments: [#"user_jö="ü""#, #"user_j\u00f6="\u00fc""#])
    func plainUsers(options: String) throws {
        #expect(try self.users(options) == ["jö": "ü"])
    }

    @Test("a JAAS file is UTF-8, and has the system properties of Java")
    func loginFile() throws {
        let bytes = Self.mark + Array("KafkaServer {\r\n\(Self.plain) a=\"ü\" b=\"${x}/${y}\"\r\n;};".utf8)
        let latin1: [UInt8] = Array("KafkaServer {\(Self.plain) a=\"".utf8) + [0xFC] + Array("\";};".utf8)
        #expect(throws: ConfigurationError(.unreadableFile, "")) { try LoginFile(bytes: latin1, javaOptions: "") }
        let comment: [UInt8] = Array("\n// ".utf8) + [0xFC, 0x0A]
        let file = try LoginFile(bytes: bytes + comment, javaOptions: "-Dx=1")
        #expect(file.sections["KafkaServer"]?.map(\.options) == [["a": "ü", "b": "1/${y}"]])
        for path in ["/a", "=/a", "file:/a", "=file:///a"] {
            #expect(LoginFile.path(in: "-Djava.security.auth.login.config=\(path)") == "/a")
        }
    }

    @Test("a comment may follow a lone backslash, and an escape has no sign")
    func corners() throws {
        #expect(try self.values(Array("\\\n# a=1\nb=2".utf8)) == ["b": "2"])
        #expect(throws: ConfigurationError(.malformedEscape, "")) { try self.values(Array(#"a=\u+123"#.utf8)) }
    }

    @Test("an invisible character in a key is shown")
    func invisible() throws {
        #expect(
            try self.configuration("num.partitions\u{a0}=3").warnings == [
                #"f:13: num.partitions\u00a0 is an unknown config and is ignored; did you mean num.partitions?"#
            ])
    }
}
