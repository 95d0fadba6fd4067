import Core
import System
import Testing

@Suite("The operations of a store in S3")
struct S3BackendTests {
    private typealias Response = FakeTransport.Response
    /// `expected` is the result, or the code of the error and the end of its reason.
    private typealias Case = (request: ObjectRequest, responses: [Response], expected: String, requestCount: Int)

    private static let get = ObjectRequest.get(key: "k", range: nil)
    private static let put = ObjectRequest.put(key: "k", parts: [ByteSlice([97]), ByteSlice([98])])
    private static let list = ObjectRequest.list(prefix: "t/", after: nil)

    private static func check(_ cases: [Case]) async throws {
        for (index, (request, responses, expected, requestCount)) in cases.enumerated() {
            let outcome = try await FakeTransport.perform(request, responses)
            let parts = expected.split(separator: ": ", maxSplits: 1)
            let matches =
                parts.count == 2
                ? outcome.text.hasPrefix("\(parts[0]): ") && outcome.text.hasSuffix(parts[1]) : outcome.text == expected
            #expect(matches && !outcome.text.contains("confidential"), "case \(index): \(outcome.text)")
            #expect(outcome.requests.count == requestCount, "case \(index)")
        }
    }

    private static func page(_ keys: [String], next: String? = nil, size: String = "1", more: String = "") -> Response {
        let contents = keys.map { "<Contents><Key>\($0)</Key><Size>\(size)</Size></Contents>" }.joined()
        let token = next.map { "<NextContinuationToken>\($0)</NextContinuationToken>" } ?? ""
        return .status(
            200,
            "<ListBucketResult xmlns=\"x\"><Prefix>own/t/</Prefix><KeyCount>9</KeyCount>"
                + "<IsTruncated>\(next != nil)</IsTruncated>\(token)\(contents)\(more)</ListBucketResult>")
    }

    @Test("An error is repeated only if that may help, and names the remedy")
    func errors() async throws {
        let region = ["x-amz-bucket-region": "eu-west-1"]
        let cases: [(Response, String, Int)] = [
            (.error(404, "NoSuchKey"), "missing: no such object", 1),
            (.error(404, "NoSuchBucket"), "refused: create the bucket or correct apus.cloud.store", 1),
            (.status(404, "<html>"), "refused: 404; check apus.cloud.s3.endpoint and apus.cloud.s3.region", 1),
            (.error(403, "AccessDenied"), "refused: s3:DeleteObject and s3:ListBucket", 1),
            (.error(403, "InvalidObjectState"), "refused: no lifecycle rule that archives objects", 1),
            (.error(400, "ExpiredToken"), "refused: from apus.cloud.s3.access.key.id and its secret", 4),
            (
                .error(301, "PermanentRedirect", headers: region),
                "refused: eu-west-1, so set apus.cloud.s3.region to it", 1
            ),
            (.error(507, "XMinioStorageFull"), "refused: add space or raise its quota", 1),
            (.error(501, "NotImplemented"), "refused: 501 NotImplemented", 1),
            (.error(503, "SlowDown"), "retriable: 503 SlowDown", 4),
            (.error(400, "RequestTimeout"), "retriable: 400 RequestTimeout", 4),
            (.error(500, "confidential text"), "retriable: responded with 500", 4),
            (.error(499, "ClientDisconnected"), "retriable: 499 ClientDisconnected", 4),
            (.status(307), "retriable: 307", 4),
            (.status(429), "retriable: 429", 4),
            (.failure(TransferError("reset")), "retriable: http://127.0.0.1:1: reset", 4),
            (.failure(TransferError("untrusted", isLasting: true)), "refused: untrusted", 1),
        ]
        try await Self.check(cases.map { (Self.get, [$0], $1, $2) })
    }

    @Test("The pauses between attempts double, with jitter, and begin higher after a throttle")
    func pauses() async throws {
        for (status, limits) in [(503, [0, 100, 200, 400]), (429, [0, 800, 1600, 2000])] as [(Int, [Int64])] {
            let outcome = try await FakeTransport.perform(
                Self.get, [.status(status), .status(status), .status(status), .status(200, "ab")])
            let pauses = outcome.pauses.map(\.milliseconds)
            #expect(outcome.text == "ab" && zip(pauses, limits).allSatisfy { ($1 / 4...$1).contains($0) }, "\(pauses)")
        }
    }

    @Test("A request that is rejected for its time is signed again with that of the server")
    func skew() async throws {
        let skewed = Response.error(403, "RequestTimeTooSkewed", headers: ["date": "Mon, 01 Jan 2001 00:00:00 GMT"])
        let outcome = try await FakeTransport.perform(Self.get, [skewed, .status(200, "ab")])
        #expect(outcome.requests.map { $0.headers["x-amz-date"]?.hasPrefix("20010101") } == [false, true])
    }

    @Test("Without credentials nothing is sent")
    func noCredentials() async throws {
        let outcome = try await FakeTransport.perform(Self.get, [.status(200)], hasCredentials: false)
        #expect(outcome.text.hasPrefix("refused: no credentials are configured") && outcome.requests.isEmpty)
    }

    @Test("A get returns the bytes of its range, or fails")
    func ranges() async throws {
        let get = ObjectRequest.get(key: "k", range: 2..<5)
        func part(_ body: String, _ range: String, status: Int = 206) -> [Response] {
            [.status(status, body, headers: ["content-range": "bytes \(range)"])]
        }
        let other = "retriable: other bytes than were requested"
        try await Self.check([
            (get, part("cde", "2-4/9"), "cde", 1), (get, part("cde", "2-4/9", status: 200), "cde", 1),
            (get, part("cd", "2-3/4"), "cd", 1), (get, [.error(416, "InvalidRange")], "", 1),
            (get, [.status(200, "abcdefg")], "cde", 1), (get, [.status(200, "a")], "", 1),
            (get, part("cd", "2-4/9"), other, 4), (get, part("abc", "0-2/9"), other, 4),
            (get, part("cde", "2-4/*"), other, 4), (get, [.status(206, "cde")], other, 4),
            (Self.get, part("ab", "0-1/9"), "retriable: 206", 4),
        ])
        let sent = try await FakeTransport.perform(get, part("cde", "2-4/9")).requests
        #expect(sent.map { "\($0.line) \($0.headers["range"] ?? "")" } == ["GET /own/k bytes=2-4"])
    }

    @Test("A put succeeds only if the server has its bytes")
    func puts() async throws {
        let locked = Response.error(403, "RetentionPolicyNotMet")
        let notice = ObjectRequest.put(key: "k", parts: [])
        try await Self.check([
            (Self.put, [.status(200)], "done", 1),
            (Self.put, [.error(200, "InternalError")], "retriable: 200 InternalError", 4),
            (Self.put, [.error(400, "BadDigest"), .status(200)], "done", 2),
            (Self.put, [.error(404, "NoSuchKey")], "refused: does not include the bucket", 1),
            (Self.put, [locked, .status(200, "ab")], "done", 2),
            (Self.put, [locked, .status(200, "ac")], "refused: lock or hold of the bucket", 2),
            (notice, [.status(429), .status(200)], "done", 2),
            (notice, [.status(429), .error(404, "NoSuchKey")], "retriable: 429", 2),
        ])
    }

    @Test("A listing is complete and sorted, or fails")
    func listings() async throws {
        let folders = ["own/t/b/", "own/t/a/", "own/t/not ours/"].map {
            "<CommonPrefixes><Prefix>\($0)</Prefix></CommonPrefixes>"
        }
        let two = [Self.page(["own/t/b"], next: "1"), Self.page(["own/t/a"])]
        let endless = "retriable: a listing that cannot be continued"
        let invalid = "retriable: a listing with an invalid entry"
        try await Self.check([
            (Self.list, [Self.page([])], "", 1), (Self.list, two, "t/a=1 t/b=1", 2),
            (Self.list, [two[0], .status(500), Self.page([], next: "2"), two[1]], "t/a=1 t/b=1", 4),
            (.list(prefix: "t/", after: nil, countMin: 1), two, "t/b=1", 1),
            (.list(prefix: "t/", after: "t/a"), two, "t/b=1", 2),
            (.folders(prefix: "t/"), [Self.page(["own/t/c"], more: folders.joined())], "t/a/ t/b/", 1),
            (Self.list, [Self.page(["own/t/", "own/t/x y", "own/t/a&#45;b"])], "t/a-b=1", 1),
            (Self.list, [two[0]], endless, 2), (Self.list, [Self.page([], next: "")], endless, 4),
            (Self.list, [Self.page(["other/t/a"])], invalid, 4),
            (Self.list, [Self.page(["own/t/a"], size: "-1")], invalid, 4),
            (Self.list, [.status(200, "<ListBucketResult><IsTruncated>false</IsTruncated>")], "retriable: listing", 4),
            (Self.list, [.error(404, "NoSuchKey")], "refused: does not include the bucket", 1),
        ])
    }

    @Test("The token of a page is sent back unchanged")
    func tokens() async throws {
        let outcome = try await FakeTransport.perform(
            .list(prefix: "t/", after: "t/a"), [Self.page([], next: "a+/=&amp;&#x20;"), Self.page([])])
        let query = "list-type=2&max-keys=1000&prefix=own%2Ft%2F&start-after=own%2Ft%2Fa"
        #expect(outcome.requests.map(\.line) == ["GET ?\(query)", "GET ?continuation-token=a%2B%2F%3D%26%20&\(query)"])
    }

    @Test("A delete succeeds only if no key is left")
    func deletes() async throws {
        let two = ObjectRequest.delete(keys: ["a", "b"])
        func result(_ codes: String...) -> [Response] {
            [.status(200, "<DeleteResult>\(codes.map { "<Error><Code>\($0)</Code></Error>" }.joined())</DeleteResult>")]
        }
        let unsupported = Response.error(501, "NotImplemented")
        try await Self.check([
            (two, result(), "done", 1), (two, [.status(200)], "done", 1), (two, result("NoSuchKey"), "done", 1),
            (two, [.status(200, "<DeleteResult xmlns=\"x\"/>\n")], "done", 1),
            (two, result("NoSuchKey", "AccessDenied"), "refused: allow s3:DeleteObject", 1),
            (two, result("InternalError"), "retriable: has not deleted a key: InternalError", 4),
            (two, [.status(200, "<DeleteResult><Err")], "retriable: an incomplete response", 4),
            (two, [.status(200, "<DeleteResult>")], "retriable: an incomplete response", 4),
            (two, [.status(200, "<DeleteResult><Error><Key>own/a</Key>")], "retriable: an incomplete response", 4),
            (two, [unsupported, .error(404, "NoSuchKey"), .status(204)], "done", 3),
            (two, [unsupported, .status(204), .error(403, "AccessDenied")], "refused: s3:ListBucket", 3),
            (.delete(keys: (0..<20).map { "\($0)" }), [unsupported, .status(204)], "done", 21),
        ])
    }

    @Test("A request deletes at most a thousand keys")
    func manyKeys() async throws {
        let requests = try await FakeTransport.perform(.delete(keys: (0..<1002).map { "\($0)" }), [.status(200)])
            .requests
        #expect(requests.map(\.line) == ["POST ?delete=", "POST ?delete="])
        let objects = "<Object><Key>own/1000</Key></Object><Object><Key>own/1001</Key></Object>"
        #expect(requests.last?.bodyText == "<Delete><Quiet>true</Quiet>\(objects)</Delete>")
    }
}
