import Metadata
import Schemas
import Tables
import Testing

struct UnchangedValuesTests {
    @Test("a custom placeholder replaces the default", arguments: ["n/a", "hex:6e2F61"])
    func custom(placeholder: String) throws {
        let table = TestTable()
        table.mode = .upsert
        table.placeholder = placeholder
        let schema = avroRecord(["id": "'int'", "s": "'string'", "u": "{'type':'array','items':'string'}"])
        let kept = "{'id':2,'s':'__debezium_unavailable_value','u':['a']}"
        try table.add(.avro, schema, "{'id':1,'s':'n/a','u':['274b6819-2b05-3e26-8f12-8ff63bfcd4a4']}", kept)
        try table.expect(["{'id':1}", kept], with: [])
    }
}
