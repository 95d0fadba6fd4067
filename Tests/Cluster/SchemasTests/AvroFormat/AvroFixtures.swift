import Core
import Wire

@testable import Schemas

// The tests write JSON with single quotes.

func json(_ text: String) -> String { String(decoding: text.utf8.map { $0 == 0x27 ? 0x22 : $0 }, as: UTF8.self) }

func schema(_ text: String, imports: [AvroSchema] = [], isNew: Bool = true) throws(SchemaError) -> AvroSchema {
    try AvroSchema(json(text), imports: imports.map { SchemaImport(name: "any", schema: $0) }, isNew: isNew)
}

/// A field is its name, a colon, its type and any further members.
func record(_ name: String, _ fields: String...) -> String { record(name, fields: fields) }

func record(_ name: String, fields: [String]) -> String {
    let fields = fields.map { $0.split(separator: ":", maxSplits: 1) }.map { "{'name':'\($0[0])','type':\($0[1])}" }
    return "{'type':'record','name':'\(name)','fields':[\(fields.joined(separator: ","))]}"
}

func array(_ items: String) -> String { "{'type':'array','items':\(items)}" }

func map(_ values: String) -> String { "{'type':'map','values':\(values)}" }

func fixed(_ name: String, _ size: Int) -> String { "{'type':'fixed','name':'\(name)','size':\(size)}" }

func enumeration(_ symbols: String) -> String { "{'type':'enum','name':'E','symbols':\(symbols)}" }

let invalidSchema = SchemaError(.invalidSchema, "")
let invalidData = SchemaError(.invalidData, "")
let ambiguous = SchemaError(.ambiguous, "")
let tooLarge = SchemaError(.tooLarge, "")

let linkedList = record("L", "v:'int'", "next:['null','L']")

/// A schema with all kinds of types, and a value of it.
let order = record(
    "Order", "id:'long'", "paid:'boolean'", "state:\(enumeration("['NEW','SENT']"))", "hash:\(fixed("H", 2))",
    "items:\(array(record("Item", "price:'double'", "weight:'float'", "tags:\(array("'string'"))")))",
    "counts:\(map("['int','null']"))", "blob:'bytes'", "parent:['null','Order']", "note:['null','string']")
let orderValue = """
    {'id':42,'paid':true,'state':'SENT','hash':'aé','items':[{'price':1.5,'weight':0.1,'tags':['x']},\
    {'price':20.0,'weight':2.0,'tags':['y','zü']}],'counts':{'a':{'int':1},'b':null},'blob':'ÿ','parent':null,\
    'note':{'string':'fragile'}}
    """

extension AvroSchema {
    func decoded(_ payload: [UInt8], style: RecordStyle = .standard) throws(SchemaError) -> String {
        var writer = JSONWriter()
        try self.decode(ByteSlice(payload), as: .first, style: style, into: &writer)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    func encoded(_ text: String) throws(SchemaError) -> [UInt8] {
        try self.encode(ExactJSON(Array(json(text).utf8), else: .invalidData), as: .first)
    }

    func conflicts(_ writer: AvroSchema) throws(SchemaError) -> [String] {
        var budget = Budget.steps
        return try self.conflicts(reading: writer, &budget)
    }

    func finds(_ test: String, in payload: [UInt8]) throws(SchemaError) -> Bool {
        let search = self.search(for: try FieldTest(json(test)))
        return payload.withUnsafeBytes { search.holds(in: $0) }
    }
}
