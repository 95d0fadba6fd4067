import Core
import Foundation
import Synchronization
import System
import Testing

/// No test here opens a connection.
@Suite("The services that hand out credentials")
struct CredentialChainTests {
    private typealias Response = FakeTransport.Response

    private static let json = Response.status(
        200, #"{"AccessKeyId":"id","SecretAccessKey":"s","Token":"t","Expiration":"1970-01-01T01:00:00Z"}"#)
    private static let xml = Response.status(
        200,
        "<Credentials><AccessKeyId>id</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
            + "<Expiration>1970-01-01T01:00:00Z</Expiration></Credentials>")
    private static let container = ["AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1:2/keys"]
    /// Stands for the path of a file with a token.
    private static let tokenFile = "FILE"
    private static let webIdentity = ["AWS_WEB_IDENTITY_TOKEN_FILE": Self.tokenFile, "AWS_ROLE_ARN": "arn:role/a"]

    /// Each request with its headers and its body, and then the credentials or the error.
    private static func dialogue(_ variables: [[String: String]], _ responses: [Response]) throws -> [String] {
        let path = "\(NSTemporaryDirectory())apus-token-\(UUID().uuidString)"
        try "a+b\n".write(toFile: path, atomically: false, encoding: .utf8)
        defer { unlink(path) }
        var environment = ["AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://127.0.0.1:3"]
        for (name, value) in variables.joined() { environment[name] = value == Self.tokenFile ? path : value }
        let lines = Mutex<[String]>([])
        let chain = CredentialChain(configured: nil, environment: environment, tokenService: "http://127.0.0.1:1/") {
            let headers = $0.headers.filter { $0.key != "content-type" }.map { " \($0)=\($1)" }.sorted().joined()
            let line = "\($0.method) \($0.url)\(headers) \($0.bodyText)".trimmed
            return lines.withLock { lines in
                lines.append(line)
                return responses.dropFirst(lines.count - 1).first ?? .failure(TransferError("no network"))
            }
        }
        let last: String
        do throws(CredentialError) {
            let found = try chain.resolve()
            last = "\(found.keyID):\(found.secret):\(found.token ?? "") until \(found.expiry?.rawValue ?? 0)"
        } catch {
            last = error.reason
        }
        return lines.withLock { $0 } + [last]
    }

    @Test("are asked as they expect, and only the first one that is set up")
    func sources() throws {
        let found = "id:s:t until 3600000"
        let assume =
            "POST http://127.0.0.1:1/ Action=AssumeRoleWithWebIdentity&RoleArn=arn%3Arole%2Fa&RoleSessionName=apus"
            + "&Version=2011-06-15&WebIdentityToken=a%2Bb"
        let keys = "GET http://127.0.0.1:2/keys"
        let session = "PUT http://127.0.0.1:3/latest/api/token x-aws-ec2-metadata-token-ttl-seconds=60"
        let roles = ["", "a%2Fb"].map {
            "GET http://127.0.0.1:3/latest/meta-data/iam/security-credentials/\($0) x-aws-ec2-metadata-token=session"
        }
        let variables = ["AWS_ACCESS_KEY_ID": "own", "AWS_SECRET_ACCESS_KEY": "s", "AWS_SESSION_TOKEN": "t"]
        let token = ["AWS_CONTAINER_AUTHORIZATION_TOKEN": "Basic x"]
        let tokenFile = ["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": Self.tokenFile]
        let cases: [(variables: [[String: String]], responses: [Response], expected: [String])] = [
            ([variables, Self.webIdentity, Self.container], [], ["own:s:t until 0"]),
            ([Self.webIdentity, Self.container], [Self.xml], [assume, found]),
            (
                [Self.webIdentity, Self.container], [.error(400, "InvalidIdentityToken")],
                [assume, "STS has responded with 400 InvalidIdentityToken"]
            ),
            ([Self.container, token], [Self.json], ["\(keys) authorization=Basic x", found]),
            ([Self.container, token, tokenFile], [Self.json], ["\(keys) authorization=a+b", found]),
            (
                [Self.container], [.status(200, "{}")],
                [keys, "the response of the container's agent has no credentials"]
            ),
            ([Self.container], [], [keys, "the container's agent cannot be reached: no network"]),
            ([], [.status(200, "session"), .status(200, "a/b\n"), Self.json], [session] + roles + [found]),
            ([], [.status(403)], [session, "the instance metadata service has responded with 403"]),
            ([], [.status(200, "a\r\nb")], [session, "the instance metadata service has sent an invalid token"]),
            ([["AWS_EC2_METADATA_DISABLED": "True"]], [], ["no credentials are configured"]),
        ]
        for (variables, responses, expected) in cases {
            let lines = try Self.dialogue(variables, responses)
            #expect(lines == expected)
        }
    }
}
