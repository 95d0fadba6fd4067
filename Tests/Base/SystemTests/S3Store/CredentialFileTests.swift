import Core
import Foundation
import System
import Testing

/// No test here opens a connection.
@Suite("Credentials as people write them")
struct CredentialFileTests {
    /// The key, its secret and their source, or the error.
    private static func outcome(_ variables: [String: String] = [:], file: String = "") throws -> String {
        let path = "\(NSTemporaryDirectory())apus-credentials-\(UUID().uuidString)"
        try file.write(toFile: path, atomically: false, encoding: .utf8)
        defer {
            do { try FileManager.default.removeItem(atPath: path) } catch { Issue.record("\(error)") }
        }
        var environment = variables
        environment["AWS_EC2_METADATA_DISABLED"] = "true"
        environment["AWS_SHARED_CREDENTIALS_FILE"] = path
        let chain = CredentialChain(configured: nil, environment: environment, tokenService: "http://127.0.0.1:1/") {
            Issue.record("asked \($0.url)")
            return .failure(TransferError("no network"))
        }
        do throws(CredentialError) {
            let found = try chain.resolve()
            return "\(found.keyID):\(found.secret) from \(found.source)"
        } catch {
            return error.reason
        }
    }

    private static func profile(key: String = "key", lineEnd: String = "\n") -> String {
        ["[default]", "aws_access_key_id = \(key)", "aws_secret_access_key = secret"].joined(separator: lineEnd)
    }

    @Test("line breaks are no part of a value", arguments: ["\n", "\r\n", "\r"])
    func lineBreaks(end: String) throws {
        #expect(try Self.outcome(file: Self.profile(lineEnd: end)) == "key:secret from the profile default")
        #expect(
            try Self.outcome(["AWS_ACCESS_KEY_ID": "key\(end)", "AWS_SECRET_ACCESS_KEY": "secret\(end)"])
                == "key:secret from the environment")
    }

    @Test("an access key without its secret is an error, and the next source is not used")
    func halves() throws {
        let lack = "has AWS_ACCESS_KEY_ID, but no AWS_SECRET_ACCESS_KEY"
        #expect(try Self.outcome(["AWS_ACCESS_KEY_ID": "other"], file: Self.profile()) == "the environment \(lack)")
        #expect(try Self.outcome(file: "[default]\naws_access_key_id = key") == "the profile default \(lack)")
    }

    @Test("quotes and comments are named, with their source", arguments: ["\"key\"", "'key'", "key # ours"])
    func decoration(key: String) throws {
        #expect(
            try Self.outcome(file: Self.profile(key: key))
                == "the access key or token from the profile default has quotes, a comment, spaces or characters that "
                + "are not ASCII")
    }

    @Test("a misspelled profile differs from one without keys")
    func profiles() throws {
        let file = "[prod]\nregion = eu-west-1"
        #expect(try Self.outcome(["AWS_PROFILE": "prod"], file: file) == "the profile prod has no access key")
        #expect(try Self.outcome(["AWS_PROFILE": "prd"], file: file) == "the profile prd of AWS_PROFILE does not exist")
    }
}
