import Core
import Schemas
import Tables
import Testing

struct ColumnTextTests {
    @Test("an excerpt shows nested values, nulls and times, and cuts what is long")
    func values() throws {
        let table = TestTable()
        let letters = String(repeating: "x", count: 80)
        try table.add(
            .avro,
            """
            {'type':'record','name':'R','fields':[
                {'name':'text','type':'string'},
                {'name':'numbers','type':{'type':'array','items':'int'}},
                {'name':'pairs','type':{'type':'map','values':'boolean'}},
                {'name':'inner','type':{'type':'record','name':'I','fields':[{'name':'a','type':'long'}]}}]}
            """,
            "{'text':'é','numbers':[1,2],'pairs':{},'inner':{'a':1}}",
            "{'text':'\(letters)y','numbers':[3],'pairs':{'k':true},'inner':{'a':2}}")
        let rows = try table.translate().0.rows
        func excerpts(of name: String) -> [String?] {
            let column: Column? = rows.columns.first { $0.field.name == name }
            return [column?.excerpt(at: 0), column?.excerpt(at: 1)]
        }
        #expect(excerpts(of: "text") == ["é", letters + "..."])
        #expect(excerpts(of: "numbers") == ["[1, 2]", "[3]"])
        #expect(excerpts(of: "pairs") == ["[]", "[k: true]"])
        #expect(excerpts(of: "inner") == ["{a: 1}", "{a: 2}"])
        #expect(excerpts(of: "_kafka_key") == ["k", "k"])
        #expect(excerpts(of: "_kafka_error") == [nil, nil])
        #expect(excerpts(of: "_kafka_timestamp")[0]?.hasPrefix("1970-01-01T00:00:00.005") == true)
    }
}
