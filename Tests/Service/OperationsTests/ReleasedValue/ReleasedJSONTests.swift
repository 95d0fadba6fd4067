import Core
import Inspection
import Operations
import Testing

struct ReleasedJSONTests {
    @Test("The values of 0.2.0 and 0.3.0 are read, and written with the same members") func released() {
        self.check(
            DailyReport.self,
            """
            {"date":"2026-01-02","zone":"z","cluster":"c","start":1,"end":2,"complete":true,"target":{"edition":"e",
            "ppm":3},"availability":[4,5,6],"zones":[{"name":"a","availability":[1,2,3]}],"points":[{"time":1,
            "availability":[1,2,3],"ms":1.5,"max":2,"in":2.5,"out":null}],"traffic":{"in":7,"out":8},"findings":[],
            "omitted":9,"outlook":{"disks":[{"broker":1,"path":"p","total":3,"usable":2,"left":4}],
            "lags":[{"group":"g","records":5}],"advice":[{"kind":"k","text":"x","topics":["t"]}]}}
            """)
        self.check(
            HelpCall.Memory.self,
            """
            {"inspected":1,"finding":{"observation":{"check":"c","subject":"s","severity":"warning","value":"v",
            "cause":"a","remedy":"r","after":2,"since":3,"consequences":["q"],"rule":"u","witness":4,"group":"g",
            "topics":["t"],"tenant":"n"},"since":5,"resolved":6,"peak":"critical","announced":"warning",
            "announcements":7,"receivers":["r"]},"called":8,"unsent":[{"receiver":"r","findings":[],"created":9,
            "regraded":["i"]}]}
            """)
        self.check(
            InspectorState.self,
            """
            {"inspector":1,"progress":{"inspected":2,"origins":{"cluster":3,"zones":{"a":4}},"reported":"2026-01-02",
            "others":[5]},"findings":[],"resolved":[],"rules":[{"name":"n","owner":{"principal":"p","host":[127,0,0,
            1]},"group":"g","prefix":true,"topic":"t","measure":"bytes","threshold":6,"for":7,"severity":"critical",
            "receivers":["r"],"defaults":true}],"silences":[{"id":"i","owner":{"principal":"p","host":[127,0,0,1]},
            "check":"c","rule":"r","subject":"s","comment":"m","ends":8}],"queues":[{"receiver":"r","length":9,
            "error":"e"}],"recovering":["i"],"pending":[]}
            """)
        self.check(
            BrokerHealth.self,
            """
            {"time":1,"observations":[],"unknown":["u"],"disks":[],"advice":[],"bytes":2,"probed":3,"inspected":4,
            "waiting":5}
            """)
        self.check(
            StoredNote.self,
            """
            {"topic":"AAAAAAAAAAEAAAAAAAAAAg","note":{"remark":"r","tags":{"a":"b"}},"existed":1}
            """)
        self.check(RoundSummary.self, #"{"zone":"a","interval":1,"partitions":3,"failed":[2],"ms":5,"max":4}"#)
        self.check(InspectorError.self, #"{"code":"denied","message":"m","field":"f"}"#)
    }

    @Test(
        "Calls to the inspector are read, and written with the members that 0.2.0 and 0.3.0 read",
        arguments: [
            (#"{"call":"state","value":null,"operator":false}"#, #"{"call":"state"}"#),
            (#"{"call":"notes","value":null,"operator":false}"#, #"{"call":"notes","value":null}"#),
            (#"{"call":"notes","value":[],"operator":false}"#, #"{"call":"notes","value":[]}"#),
            (#"{"call":"remove-silence","value":"i","operator":false}"#, #"{"call":"remove-silence","value":"i"}"#),
        ])
    func calls(released: String, written: String) throws {
        let call = try #require(InspectorCall(stored: [0] + released.utf8))
        #expect(call.json == JSONValue(Array(written.utf8)))
    }

    @Test("A call keeps the rights of an operator") func operatorCall() {
        self.check(
            InspectorCall.self,
            """
            {"call":"add-silence","value":{"id":"i","owner":{"principal":"p","host":[]},"check":"c","rule":null,
            "subject":null,"comment":"","ends":8},"operator":true}
            """)
    }

    @Test("Numbers stay within their bounds, and other versions are refused") func bounds() {
        for text in ["[2,1,0]", "[-1,1,0]", "[0,1099511627776,0]", "[1,2]"] {
            #expect(Availability(stored: [0] + text.utf8) == nil)
        }
        #expect(RoundSummary(stored: [0] + #"{"interval":1,"partitions":0}"#.utf8) == nil)
        #expect(RoundSummary(stored: [0] + #"{"interval":1,"partitions":2,"failed":[-1,1,2]}"#.utf8)?.failed == [1])
        #expect(TrafficSample(stored: [0] + #"{"in":-1,"out":2}"#.utf8) == TrafficSample(bytesIn: 0, bytesOut: 2))
        #expect(TrafficSample(stored: [0] + #"{"layout":1,"in":1,"out":2}"#.utf8) == nil)
    }

    private func check<Value: StoredValue>(_: Value.Type, _ released: String) {
        let owner = #/"principal":"p",\s*"host":\[[^\]]*\]/#
        let withGroups: String = released.replacing(owner) { String($0.output) + #","groups":[]"# }
        let withLaterMembers = withGroups.replacing(
            #""tenant":"n""#, with: #""tenant":"n","volume":null,"stopsReplicas":false"#)
        #expect(Value(stored: [0] + released.utf8)?.json == JSONValue(Array(withLaterMembers.utf8)) ?? .null)
    }
}
