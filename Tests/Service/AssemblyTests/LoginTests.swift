import Core
import Simulation
import Testing

struct LoginTests {
    private static let admin = APICluster.login("admin")

    private static func admin(with name: String, _ value: String) -> [String: String] {
        self.admin.merging([name: value]) { $1 }
    }

    private static let requests: [(line: String, headers: [String: String], expected: String)] = [
        ("GET /", [:], "200 @Content-Type~text/html; @Content-Security-Policy~default-src 'none'"),
        ("GET /console/../index.html", [:], "404"),
        ("POST /", [:], "405 @Allow=GET"),
        ("GET login", [:], "200 methods=[password]"),
        ("GET topics", [:], "401 error_code=40101; @WWW-Authenticate~Basic"),
        ("GET /kafka/v3/clusters", [:], "401"),
        ("GET openapi.json", [:], "401"),
        ("GET topics", ["Sec-Fetch-Site": "same-origin"], #"401 @WWW-Authenticate=Bearer realm="Apus""#),
        ("GET topics", APICluster.login("admin", "wrong"), "401 message~is wrong"),
        ("GET topics", APICluster.login("unknown"), "401 message~is wrong"),
        // The password of another listener.
        ("GET topics", APICluster.login("node", "simulated"), "401 message~is wrong"),
        ("GET topics", ["Authorization": "Basic ???"], "401"),
        ("GET topics", ["Authorization": "Bearer apus_unknown"], "401 message~session has ended"),
        ("GET session", Self.admin, "200 principal=User:admin; method=password; listener=WEB; node_id=1"),
        ("PUT session", Self.admin, "405 @Allow=GET, POST, DELETE"),
        ("GET topics", Self.admin(with: "Host", "other.example"), "421"),
        ("GET topics", Self.admin(with: "Origin", "http://other.example"), "403"),
        (#"POST topics {"name":"a"}"#, Self.admin(with: "Content-Type", "text/plain"), "415"),
        ("POST topics", Self.admin(with: "Content-Length", "8388609"), "413"),
        ("POST topics 2\r\n{}x\r\n", Self.admin(with: "Transfer-Encoding", "chunked"), "400 message~chunk"),
        ("GET topics", Self.admin(with: "Expect", "nothing"), "417 @X-Content-Type-Options=nosniff"),
        ("HEAD v3/topics", Self.admin, "200 @Content-Type=application/json"),
        ("PUT topics", Self.admin, "405 @Allow=GET, POST"),
        ("GET /kafka/v3/clusters", Self.admin, "200 data.count=1"),
        ("GET topics", Self.admin, "200 total=0; @Cache-Control=no-store"),
    ]

    @Test("a request passes the checks of its site, its login and its body before a route runs")
    func checks() throws {
        try APICluster.run { api in
            for (line, headers, expected) in Self.requests { try api.expect(api.open(line, headers), expected) }
        }
    }

    @Test("logging out or changing the password ends sessions, remembered logins and open requests")
    func endOfLogins() throws {
        try APICluster.run { api in
            func beginSession() throws -> [String: String] {
                let token = try api.send("POST session", APICluster.login("carol")).value(at: "token")
                return ["Authorization": "Bearer \(token)"]
            }
            try api.createTopic("t")
            try api.allow("carol", "READ TOPIC t")
            try api.play(
                #"PUT users?name=carol {"password":"secret","mechanisms":["SCRAM-SHA-256"],"inherit":true} -> 204"#)
            let sessions = [try beginSession(), try beginSession()]
            try api.expect(api.open("GET session", sessions[0]), "200 principal=User:carol")
            try api.expect(api.open("POST session", sessions[0]), "403 message~cannot be extended")
            let logins = sessions + [APICluster.login("carol")]
            let tails = logins.map { api.open("GET records?topic=t&wait_ms=30000", $0) }
            api.pass(.milliseconds(100))

            try api.expect(api.open("DELETE session", sessions[0]), "204")
            api.pass(.seconds(1))
            #expect(tails.map(\.isClosed) == [true, false, false])
            #expect(try logins.map { try api.send("GET session", $0).status } == [401, 200, 200])

            try api.play(#"PUT users?name=carol {"password":"other","mechanisms":["SCRAM-SHA-256"]} -> 204"#)
            #expect(try logins.map { try api.send("GET session", $0).status } == [401, 401, 401])
            try api.wait(until: "all requests have ended") { tails.allSatisfy(\.isClosed) }
            #expect(tails.map(\.status) == [0, 0, 0])
        }
    }

    @Test("a user has at most 256 requests in progress, and one whose client has left makes room")
    func requestLimit() throws {
        try APICluster.run { api in
            try api.play("GET session -> 200")
            var uploads: [SimulatedRequest] = []
            // More at once would not fit into the backlog of the listener.
            for _ in 0..<8 {
                uploads += (0..<32).map { _ in api.open("POST topics", Self.admin(with: "Content-Length", "2")) }
                api.pass(.milliseconds(20))
            }
            try api.play("GET topics -> 429 @Retry-After=1\nbob: GET topics -> 200")
            uploads[0].close()
            try api.play("until GET topics -> 200")
        }
    }
}
