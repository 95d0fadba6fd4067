import Configuration
import Testing

@Suite("Secrets in damaged files")
struct MisplacedSecretTests {
    @Test(
        "the secret of another program is refused within a known value",
        arguments: ["client.id", "broker.rack", "apus.connect.cluster.a.urls"])
    func foreign(key: String) throws {
        let properties = try PropertyFile.parse("\(key)=a database.password = s3cret", file: "f")
        #expect(throws: ConfigurationError.self) { try properties.requireSeparateSecrets() }
    }

    @Test("every secret config is refused within another value", arguments: [" ", "", ",", "\\n", "\\\n", "\u{2028}"])
    func joined(separator: String) throws {
        let keys = ConfigTable.broker.keys + ConfigTable.dynamicBroker.keys
        let names = keys.filter(\.isSensitive).map { $0.name.replacing("*", with: "ops") }
        for name in names + ["sasl.password", "listener.name.a.plain.sasl.jaas.config"] {
            for sign in ["=", " = ", ":", " "] {
                let properties = try PropertyFile.parse("a=b\nclient.id=c\(separator)\(name)\(sign)s3cret", file: "f")
                let error = #expect(throws: ConfigurationError.self) { try properties.requireSeparateSecrets() }
                #expect(
                    error?.message
                        == "f:2: the value contains another config, which is secret; put each config on its own line")
            }
        }
    }

    @Test(
        "values that only resemble joined lines are accepted",
        arguments: [
            "ssl.keystore.location=/run/ssl.keystore.key ", "bootstrap.servers=kafka.secret:9092",
            "listener.name.a.oauthbearer.sasl.jaas.config=a.B required ssl.truststore.password=c;",
            "extra.args=-Dssl.key.password=a", "super.users=User:CN=a, OU=password;User:b",
            "sasl.jaas.config=a.B required password=c ssl.truststore.password=d;",
            "bootstrap.servers=kafka.password:9092", "super.users=User:reset.password ; User:b",
            "exporter.args=--sasl.password=a", "database.url=jdbc:a://b?ssl.truststore.password=c",
        ])
    func accepted(line: String) throws {
        try PropertyFile.parse(line, file: "f").requireSeparateSecrets()
    }
}
