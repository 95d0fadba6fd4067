import Testing

struct AccessTests {
    @Test("a large body is parsed only for a user who has an ACL")
    func largeBodies() throws {
        try APICluster.run { api in
            let request = #"POST topics {"unknown":"\#(String(repeating: "a", count: 256 << 10))"}"#
            try api.expect(try api.send(request, APICluster.login("bob")), "403 message~needs an ACL")
            try api.allow("bob", "CREATE TOPIC new")
            try api.play(#"until bob: POST topics {"name":"new"} -> 204"#)
            try api.expect(try api.send(request, APICluster.login("bob")), "400 message~is not a known field")
        }
    }

    @Test("a user with other rights is refused before a large body is parsed")
    func otherRights() throws {
        try APICluster.run { api in
            try api.allow("bob", "CREATE TOPIC new")
            try api.play(#"until bob: POST topics {"name":"new"} -> 204"#)
            let body = #"{"unknown":"\#(String(repeating: "a", count: 256 << 10))"}"#
            let routes = [
                "POST acls", "POST v3/acls:batch", "POST reassignments", "POST reassignments/verify",
                "POST reassignments/cancel", "POST elections", "POST recoveries", "POST brokers/1/log-dirs/move",
                "PUT users?name=a", "POST mirrors", "PATCH mirrors/a", "POST alerts/receivers", "PATCH topics/a",
                "PUT topics/a/note", "POST topics/a/delete-records", "POST group/offsets?id=a", "POST group/reset?id=a",
                "PATCH configs?type=group&name=a", "POST v3/topics/a/configs:alter", "POST v3/broker-configs:alter",
            ]
            for route in routes {
                try api.expect(try api.send("\(route) \(body)", APICluster.login("bob")), "403 message~User:bob needs")
            }
        }
    }

    @Test("each right allows only its own operation, and a refusal says what is missing")
    func rights() throws {
        try APICluster.run { api in
            for name in ["hidden", "in", "out"] { try api.createTopic(name) }
            try api.allow("bob", "READ TOPIC in", "WRITE TOPIC out", "READ GROUP g", "CREATE TOPIC new")
            try api.play(
                #"""
                until bob: GET topics -> 200 data.name=[in,out]; total=2
                bob: GET overview -> 200 topics=2; partitions=2; bytes=null; brokers.replicas=[2]
                bob: GET topics/absent -> 403 error_code=40301; message=User:bob needs DESCRIBE on TOPIC 'absent'
                bob: GET v3/topics/in?include_authorized_operations=true -> 200 authorized_operations=[READ,DESCRIBE]
                bob: GET records?topic=in -> 200
                bob: GET records?topic=out&until_offset=0 -> 403 message~needs READ
                bob: POST v3/topics/out/records {} -> 200 error_code=200
                bob: POST v3/topics/in/records {} -> 403 message~needs Write
                bob: POST v3/topics/in/records:batch {"unknown":1} -> 403 message~needs Write
                bob: DELETE topics/in -> 403 message~no ACL allows this to User:bob
                bob: POST topics {"name":"new"} -> 204
                # Nothing of a commit is stored if a part is refused.
                bob: POST group/offsets?id=g {"offsets":[{"topic":"in","partition":0,"offset":0},
                    {"topic":"out","partition":0,"offset":0}]} -> 403
                bob: GET group?id=g -> 404
                GET records?topic=hidden -> 200 cursor>foreign
                bob: GET records?topic=in&cursor=<foreign> -> 410
                bob: POST group/offsets?id=g {"cursor":"<foreign>"} -> 410
                DELETE acls?resource_type=TOPIC&resource_name=in -> 200
                bob: GET records?topic=in -> 403
                """#)
        }
    }
}
