import Foundation
import Networking
import TestSupport
import Testing

/// `Tests/Compatibility/Stores/README.md` describes the stores.
@Suite("Java's key stores")
struct JavaKeyStoreTests {
    private func bytes(_ name: String) throws -> [UInt8] {
        let file = Repository.root.appending(path: "Tests/Compatibility/Stores/\(name).base64")
        return [UInt8](try #require(Data(base64Encoded: try Data(contentsOf: file), options: .ignoreUnknownCharacters)))
    }

    /// The subject of the certificate, or the error.
    private func load(_ name: String, _ password: String, key keyPassword: String? = nil) throws -> String {
        let file = FileManager.default.temporaryDirectory.appending(path: "apus-\(UUID().uuidString)")
        try Data(try self.bytes(name)).write(to: file)
        defer { unlink(file.path) }
        var tls = TLSConfiguration()
        tls.identity = .pkcs12File(path: file.path, password: password, keyPassword: keyPassword)
        tls.trust = .pkcs12File(path: file.path, password: password)
        do throws(TLSError) {
            return try TLSContextSource(tls, side: .client).certificate?.subject ?? ""
        } catch {
            return String(error.reason.split(separator: "failed: ").last ?? "")
        }
    }

    @Test("keys of JKS and JCEKS are loaded, with the password of the store or their own")
    func keys() throws {
        #expect(try self.load("key.jks", "secret") == "CN=node")
        #expect(try self.load("key.jceks", "secret") == "CN=node")
        #expect(try self.load("key-password.jks", "secret", key: "grüße-key") == "CN=node")
    }

    @Test("a password is tried once, and the error tells how Java may have read it")
    func encoding() throws {
        #expect(try self.load("key-latin1.jks", "grüße").hasSuffix(#"escape each byte: \u00c3\u00bc for ü"#))
        #expect(try self.load("key-latin1.jks", "gr\u{c3}\u{bc}\u{c3}\u{9f}e") == "CN=node")
    }

    @Test("the wrong password and the missing key are named")
    func failures() throws {
        #expect(
            try self.load("key.jks", "wrong") == "ssl.keystore.password is missing or wrong, or the store is damaged")
        #expect(try self.load("key-password.jks", "secret") == "ssl.key.password is missing or wrong")
        #expect(try self.load("key.jceks", "secret", key: "wrong") == "ssl.key.password is missing or wrong")
        #expect(try self.load("trust.jks", "secret") == "the store has none")
    }

    @Test("a trust store needs no password")
    func trust() throws {
        let authority = try JavaKeyStore(try self.bytes("key.jks"), password: "secret").keys.map(\.chain.last)
        #expect(try JavaKeyStore(try self.bytes("trust.jks"), password: "").certificates == authority)
    }

    @Test("every store that is cut off or changed is rejected", arguments: ["key.jks", "key.jceks"])
    func damage(name: String) throws {
        let whole = try self.bytes(name)
        for index in whole.indices {
            #expect(throws: JavaKeyStore.Failure.damaged) { try JavaKeyStore(Array(whole[..<index]), password: "") }
            var changed = whole
            changed[index] ^= 0x81
            #expect(throws: JavaKeyStore.Failure.self) { try JavaKeyStore(changed, password: "secret") }
            // Without the digest, the change reaches the decryption.
            guard case .success(let store) = Result(catching: { try JavaKeyStore(changed, password: "") }) else {
                continue
            }
            for entry in store.keys {
                _ = Result { try JavaKeyStore.key(of: entry, password: "secret", iterationsMax: 10) }
            }
        }
    }
}
