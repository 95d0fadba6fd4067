import API
import Core
import Networking
import Testing

struct S3SignatureTests {
    /// Signed by botocore, for a proxy at `/ops`.
    private static let head = HTTPRequestHead(
        method: "GET", path: "/iceberg/s3/b/k", query: "x-id=GetObject&a",
        headers: [
            "Host": "localhost", "Range": "bytes=0-9", "X-Note": "a   b", "X-Forwarded-Prefix": "/ops/",
            "X-Amz-Date": "20260101T000000Z", "X-Amz-Content-SHA256": "UNSIGNED-PAYLOAD",
            "Authorization": """
            AWS4-HMAC-SHA256 Credential=APUS/20260101/us-east-1/s3/aws4_request, \
            SignedHeaders=host;range;x-amz-content-sha256;x-amz-date;x-note, \
            Signature=a0c83cc6e393ee166106a2762e671d4d0710def04ae8dff135454bc17e85f7bc
            """,
        ])

    @Test("a signature counts with its secret, for 15 minutes around its time")
    func valid() throws {
        let signature = try #require(S3Signature(Self.head))
        #expect(signature.isMade(with: "secret"))
        #expect(!signature.isMade(with: "other"))
        let offsets: [Int64] = [-901_000, -900_000, 900_000, 901_000]
        let results: [Bool] = offsets.map { signature.isRecent(at: Timestamp(rawValue: 1_767_225_600_000 + $0)) }
        #expect(results == [false, true, true, false])
    }

    @Test("a signature does not count for another request")
    func changed() {
        var heads = [HTTPRequestHead](repeating: Self.head, count: 5)
        heads[0].path += "2"
        heads[1].method = "HEAD"
        heads[2].query = ""
        heads[3].headers["Range"] = "bytes=0-"
        heads[4].headers["X-Amz-Date"] = "20260102T000000Z"
        let results: [Bool?] = heads.map { S3Signature($0)?.isMade(with: "secret") }
        #expect(results == [Bool?](repeating: false, count: 5))
    }
}
