import Core
import Synchronization
import System
import Testing

/// No test here opens a connection.
@Suite("Requests to S3, and credentials")
struct S3StoreTests {
    private static let key = Credentials(keyID: "key", secret: "secret", token: "token")

    private static func request(
        _ request: S3Request, bucket: String = "bucket", endpoint: String? = nil, environment: [String: String] = [:]
    ) throws -> WebRequest {
        var settings = S3Settings(bucket: bucket, prefix: "")
        (settings.endpoint, settings.region) = (endpoint, "eu-west-1")
        return try S3Bucket(settings, environment: environment).signed(request, with: Self.key, at: 1000)
    }

    @Test("a signature equals that of botocore 1.45")
    func signature() throws {
        var listing = S3Request("GET")
        listing.query = ["prefix": "apus/", "list-type": "2", "continuation-token": "a+/="]
        let header = try Self.request(listing).headers["authorization"] ?? ""
        #expect(header.hasSuffix("=1d45417fdca07930e13ec76bbe854648e01f82530f97c2885958a81008779736"))
    }

    @Test("the signatures of a range, and of bodies with and without TLS, equal those of botocore 1.45")
    func signedHeaders() throws {
        var get = S3Request("GET", key: "a/b")
        get.headers = ["range": "bytes=0-9"]
        var put = S3Request("PUT", key: "a/b")
        put.body = [ByteSlice([97, 98, 99])]
        var delete = S3Request("POST")
        delete.query = ["delete": ""]
        delete.body = put.body
        let signed = try [
            Self.request(get), Self.request(put), Self.request(delete, endpoint: "http://127.0.0.1:9000"),
        ]
        let expected = [
            "a1b5cd48efb4bdb7e386abe539f1893e5f183808bbe4723668e9ab6a3cc489c2",
            "43e045e37691a141676d93d0810c38c459f1b0a30e3fb6dbfe1d21b3dc423c6c",
            "e5cf51f3c32757bec50c4f4d78170d8012b77e3854f0981650dd429f228de90c",
        ]
        #expect(signed.map { String($0.headers["authorization", default: ""].suffix(64)) } == expected)
    }

    @Test("the bucket is in the host name where servers want it, and in the path elsewhere")
    func addressing() throws {
        let cases: [(bucket: String, endpoint: String?, url: String)] = [
            ("bucket", nil, "https://bucket.s3.eu-west-1.amazonaws.com/a/b"),
            ("with.dot", nil, "https://s3.eu-west-1.amazonaws.com/with.dot/a/b"),
            ("bucket", "https://oss-eu.aliyuncs.com:443/", "https://bucket.oss-eu.aliyuncs.com/a/b"),
            ("bucket", "http://[::1]:9000", "http://[::1]:9000/bucket/a/b"),
        ]
        let urls = try cases.map {
            try Self.request(S3Request("GET", key: "a/b"), bucket: $0.bucket, endpoint: $0.endpoint).url
        }
        #expect(urls == cases.map(\.url))
    }

    @Test("a body has an MD5, and without TLS a signed hash too, and this machine is never behind a proxy")
    func bodies() throws {
        var put = S3Request("PUT", key: "a")
        put.body = [ByteSlice([97]), ByteSlice([98, 99])]
        let proxies = ["https_proxy": "http://127.0.0.1:1", "http_proxy": "http://127.0.0.1:1"]
        let secure = try Self.request(put, environment: proxies)
        let plain = try Self.request(put, endpoint: "http://127.0.0.1:2", environment: proxies)
        #expect([secure, plain].allSatisfy { $0.headers["content-md5"] == "kAFQmDzST7DWlj99KOF/cg==" })
        #expect(secure.headers["x-amz-content-sha256"] == "UNSIGNED-PAYLOAD")
        #expect(plain.headers["x-amz-content-sha256"]?.hasPrefix("ba7816bf8f01cfea") == true)
        #expect([secure.proxy.url, plain.proxy.url] == ["http://127.0.0.1:1", ""])
    }

    @Test("R2 gets the region auto, whatever the environment has for Amazon")
    func regionOfR2() throws {
        var settings = S3Settings(bucket: "bucket", prefix: "")
        settings.endpoint = "https://account.r2.cloudflarestorage.com"
        let bucket = try S3Bucket(settings, environment: ["AWS_REGION": "eu-west-1"])
        let header = bucket.signed(S3Request("GET"), with: Self.key, at: 1000).headers["authorization"] ?? ""
        #expect(header.split(separator: "/")[2] == "auto")
    }

    @Test("the authorities of the bucket apply to a request for credentials only if it goes to the same server")
    func authorities() throws {
        var settings = S3Settings(bucket: "bucket", prefix: "")
        settings.endpoint = "https://127.0.0.1:1"
        settings.authoritiesPath = "/own.pem"
        let bucket = try S3Bucket(settings, environment: [:])
        let paths = ["https://127.0.0.1:1/", "https://127.0.0.1:2/"].map {
            bucket.trustingEndpoint(WebRequest(url: $0)).authorities
        }
        #expect(paths == [.file("/own.pem"), .system])
    }

    @Test("a source that is set up wrongly is an error, and nothing is asked")
    func wrongSources() {
        let environments = [
            ["AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://agent.invalid/"],
            [
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.1:1/",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN": "a\r\nb: c",
            ],
            ["AWS_ACCESS_KEY_ID": "a\nb", "AWS_SECRET_ACCESS_KEY": "c"], ["AWS_PROFILE": "absent"],
            ["AWS_WEB_IDENTITY_TOKEN_FILE": "/absent", "AWS_ROLE_ARN": "role"], [:],
        ]
        for environment in environments {
            let sealed = environment.merging(["AWS_EC2_METADATA_DISABLED": "true"]) { own, _ in own }
            let chain = CredentialChain(configured: nil, environment: sealed, tokenService: "http://127.0.0.1:1/") {
                Issue.record("asked \($0.url)")
                return .failure(TransferError("no network"))
            }
            #expect(throws: CredentialError.self) { try chain.resolve() }
        }
    }

    @Test("credentials are renewed before they expire without delaying a request, and at once when they are rejected")
    func renewal() {
        let (questions, given) = (Log<CredentialCache.Completion>(), Log<String>())
        let cache = CredentialCache { questions.add($0) }
        func ask(at seconds: Int64) {
            cache.current(at: Timestamp(seconds * 1000)) {
                if case .success(let key) = $0 { given.add(key.keyID) } else { given.add("error") }
            }
        }
        func key(_ id: String, until seconds: Int64) -> Credentials {
            Credentials(keyID: id, secret: "", expiry: Timestamp(seconds * 1000))
        }
        ask(at: 0)
        questions.all[0](.success(key("first", until: 3600)))
        ask(at: 3000)
        #expect(questions.all.count == 1)
        ask(at: 3400)
        questions.all.last?(.failure(CredentialError("down")))
        ask(at: 3500)
        questions.all.last?(.success(key("second", until: 7200)))
        ask(at: 3501)
        cache.reject(key("second", until: 7200))
        ask(at: 3502)
        questions.all.last?(.success(key("third", until: 7200)))
        #expect(given.all == ["first", "first", "first", "first", "second", "third"])
        #expect(questions.all.count == 4)
    }
}

private final class Log<Value: Sendable>: Sendable {
    private let values = Mutex<[Value]>([])

    var all: [Value] { self.values.withLock { $0 } }

    func add(_ value: Value) { self.values.withLock { $0.append(value) } }
}
