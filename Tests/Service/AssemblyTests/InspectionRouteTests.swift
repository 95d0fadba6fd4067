import Core
import Testing

struct InspectionRouteTests {
    @Test("an account manages the rules on its groups with its receivers, and sees no others")
    func alerts() throws {
        try APICluster.run(APICluster.inspection) { api in
            try api.allow("acme", "READ GROUP billing")
            try api.play(
                #"""
                until GET findings -> 200 inspector=1
                POST alerts/receivers {"name":"ops","format":"slack","url":"https://other.example/x"} -> 400 field=url
                POST alerts/receivers {"name":"ops","format":"slack","url":"https://hooks.example/x"} -> 201
                POST alerts/receivers {"name":"acme.chat","format":"slack","url":"https://hooks.example/y"}
                    -> 201 origin~https://hooks.example; url=absent
                acme: GET alerts/receivers -> 200 data.name=[acme.chat]
                acme: POST alerts/test {"receiver":"ops"} -> 404 field=receiver
                acme: POST alerts/test {"receiver":"acme.chat"} -> 200 delivered=true
                POST alerts/rules {"name":"audit","group":"audit","measure":"stalled"} -> 201 default_receivers=true
                acme: POST alerts/rules {"name":"a","group":"billing","measure":"stalled","receivers":["ops"]}
                    -> 400 field=receivers
                acme: POST alerts/rules {"name":"a","measure":"stalled"} -> 400 field=group
                acme: POST alerts/rules {"name":"a","group":"billing","measure":"stalled","receivers":["acme.chat"]}
                    -> 201 owner=User:acme; default_receivers=false
                POST alerts/rules {"name":"a","group":"audit","measure":"stalled"} -> 409 field=name
                acme: GET alerts/rules -> 200 data.name=[a]
                acme: DELETE alerts/rules?name=audit -> 404
                DELETE alerts/receivers?name=acme.chat -> 409 message~remove first: a
                POST alerts/silences {"check":"broker","subject":"2","duration_seconds":60} -> 400 field=subject
                POST alerts/silences {"check":"broker","duration_seconds":600} -> 201 id>operators
                acme: POST alerts/silences {"rule":"a","duration_seconds":2} -> 201 id>own
                acme: GET alerts/silences -> 200 data.id=[<own>]
                acme: DELETE alerts/silences?id=<operators> -> 404
                until GET alerts/silences -> 200 data.id=[<operators>]
                DELETE alerts/silences?id=<operators> -> 204
                acme: DELETE alerts/rules?name=a -> 204
                DELETE alerts/receivers?name=acme.chat -> 204
                GET alerts/receivers -> 200 data.name=[ops]
                """#)
        }
    }

    @Test("a rule on a silent topic has no group, and needs Describe on the topic")
    func silentTopic() throws {
        try APICluster.run(APICluster.inspection) { api in
            try api.allow("acme", "DESCRIBE TOPIC t")
            try api.play(
                #"""
                until GET findings -> 200 inspector=1
                acme: POST alerts/rules {"name":"a","measure":"silent"} -> 400 field=topic
                acme: POST alerts/rules {"name":"a","measure":"silent","topic":"t","group":"g"} -> 400 field=group
                acme: POST alerts/rules {"name":"a","measure":"silent","topic":"other"} -> 403
                acme: POST alerts/rules {"name":"a","measure":"silent","topic":"t"} -> 201 group=null; group_prefix=null
                acme: GET alerts/rules -> 200 data.name=[a]
                bob: GET alerts/rules -> 200 data=[]
                acme: DELETE alerts/rules?name=a -> 204
                """#)
        }
    }

    @Test("reports are found by their day, and a note follows its topic through the bin")
    func reports() throws {
        try APICluster.run(APICluster.inspection) { api in
            try api.createTopic("t")
            try api.play(
                #"""
                until GET reports/today -> 200 date=2026-01-01; complete=false
                GET reports/2026-01-01/html -> 200 @Content-Disposition~apus-report-2026-01-01.html; ~</html>
                GET reports/yesterday -> 404
                GET reports/2026-02-30 -> 400 field=date
                GET availability -> 200 month=2026-01; days.date=[2026-01-01]
                GET availability?month=2026-13 -> 400 field=month
                PUT topics/t/note {"remark":"<b>","tags":{"team":"a"}} -> 204
                GET topics/t -> 200 remark=<b>; tags.team=a
                DELETE topics/t -> 204
                POST topics {"name":"t"} -> 201
                GET topics/t -> 200 remark=; tags={}
                """#)
            api.pass(.seconds(5))
            try api.play("POST topics/t/undelete?replace=true -> 200\nuntil GET topics/t -> 200 tags.team=a")
        }
    }

    @Test("a user who may read a group cannot change the rules and silences that others have on it")
    func ownership() throws {
        try APICluster.run(APICluster.inspection) { api in
            for user in ["acme", "bob"] { try api.allow(user, "READ GROUP billing") }
            try api.play(
                #"""
                until POST alerts/rules {"name":"ops","group":"billing","measure":"stalled"} -> 201
                acme: POST alerts/rules {"name":"own","group":"billing","measure":"stalled"} -> 201
                acme: POST alerts/silences {"rule":"ops","duration_seconds":600} -> 403 message~only User:admin
                acme: DELETE alerts/rules?name=ops -> 403
                POST alerts/silences {"rule":"own","duration_seconds":600} -> 201 id>operators
                acme: DELETE alerts/silences?id=<operators> -> 403
                acme: POST alerts/silences {"rule":"own","duration_seconds":600} -> 201 id>own
                bob: DELETE alerts/silences?id=<own> -> 403
                bob: DELETE alerts/rules?name=own -> 403
                acme: DELETE alerts/silences?id=<own> -> 204
                DELETE alerts/rules?name=own -> 204
                """#)
        }
    }

    @Test("a quota of the brokers' principal does not delay probes")
    func probesWithQuota() throws {
        try APICluster.run(APICluster.inspection.merging(["apus.inspection.probe.interval.ms": "1000"]) { $1 }) { api in
            try api.play(
                #"""
                until GET reports/today -> 200 availability.percent~100
                PATCH quotas {"user":"node","values":{"producer_byte_rate":1,"consumer_byte_rate":1}} -> 204
                """#)
            api.pass(.seconds(20))
            try api.play("GET findings -> 200 data=[]\nGET reports/today -> 200 availability.percent~100")
        }
    }
}
