import Core
import Schemas
import Tables
import Testing

struct KeyValuesTests {
    private typealias Sample = (format: SchemaFormat, schema: String, value: String)

    /// Each sample has its own schema id. The result numbers the different keys in the order of their first occurrence.
    private func classes(_ samples: [Sample], others: [[UInt8]] = [], partitionCount: Int = 1) throws -> (
        numbers: [Int], forms: [KeyForm]
    ) {
        var schemas: [AnySchema] = []
        var keys: [[UInt8]] = []
        for sample in samples {
            let text = String(decoding: TestTable.quoted(sample.schema), as: UTF8.self)
            let schema = try AnySchema(sample.format, text, imports: [], isNew: true)
            let value = try ExactJSON(TestTable.quoted(sample.value), else: .invalidData)
            keys.append(try schema.encode(value, as: .first, id: Int32(schemas.count)))
            schemas.append(schema)
        }
        let known: [AnySchema] = schemas
        let values = KeyValues(partitionCount: partitionCount) { (name: SchemaFrame.Name) -> SchemaLookup in
            guard case .id(let id) = name, Int(id) < known.count else { return .bytes }
            return .schema(known[Int(id)])
        }
        var found: [[UInt8]] = []
        var numbers: [Int] = []
        for key in keys + others {
            let value: [UInt8] = key.withUnsafeBytes { bytes in values.withValue(of: bytes) { [UInt8]($0) } }
            if !found.contains(value) { found.append(value) }
            numbers.append(found.firstIndex(of: value) ?? -1)
        }
        return (numbers, values.forms)
    }

    @Test("a key stays the same in another width, type, format or name of its only field") func equal() throws {
        let decimal = "{'type':'bytes','logicalType':'decimal','precision':9,'scale':2}"
        let samples: [Sample] = [
            (.avro, avroRecord(["id": "'int'"]), "{'id':7}"),
            (.avro, avroRecord(["id": "['null','long']"]), "{'id':7}"),
            (.avro, avroRecord(["id": decimal]), "{'id':7.00}"),
            (.avro, avroRecord(["number": "'string'"]), "{'number':'7'}"),
            (.protobuf, "syntax='proto3'; message R { sint64 id=4; }", "{'id':7}"),
            (.json, "{'title':'R','properties':{'id':{'type':'integer'}}}", "{'id':7.0}"),
        ]
        let inline = "{'schema':{'type':'struct','fields':[{'type':'int32','field':'id'}],'name':'R'},'payload':"
        let found = try self.classes(samples, others: [TestTable.quoted(inline + "{'id':7}}")])
        #expect(found.numbers == [0, 0, 0, 0, 0, 0, 0])
        #expect(found.forms.count == 1)
    }

    @Test("a new schema gives keys another form if its id chooses the partition, or if their values cannot be compared")
    func forms() throws {
        func formCount(_ schemas: [String], _ values: [String], partitionCount: Int = 1) throws -> Int {
            let samples: [Sample] = zip(schemas, values).map { (schema: String, value: String) in (.avro, schema, value)
            }
            let forms: [KeyForm] = try self.classes(samples, partitionCount: partitionCount).forms
            #expect(Set(forms.map(\.type)).count == 1)
            return forms.count
        }
        let int = avroRecord(["id": "'int'"])
        let sevens = ["{'id':7}", "{'id':7}"]
        #expect(try formCount([int, avroRecord(["id": "'long'"])], sevens) == 1)
        #expect(try formCount([int, avroRecord(["id": "'long'"])], sevens, partitionCount: 2) == 2)
        #expect(try formCount([int, avroRecord(["id": "'double'"])], sevens) == 2)
        #expect(try formCount([int, avroRecord(["id": "'int'", "b": "'int'"])], ["{'id':7}", "{'id':7,'b':1}"]) == 2)
    }

    @Test("the forms that tables have stored stay the same") func storedForms() throws {
        let samples: [Sample] = [(.avro, avroRecord(["id": "'int'"]), "{'id':7}")]
        let forms: [KeyForm] = try self.classes(samples).forms + self.classes(samples, partitionCount: 2).forms
        #expect(forms.map(\.type) == [-5_808_500_798_060_870_858, -5_808_500_798_060_870_857])
        #expect(forms.map(\.shared) == [8_887_361_494_029_938_390, 3_324_180_253])
    }

    @Test("fields are compared by name, and types with other names have other keys") func different() throws {
        let samples: [Sample] = [
            (.avro, avroRecord(["a": "'int'", "b": "'int'"]), "{'a':1,'b':2}"),
            (.avro, avroRecord(["b": "'long'", "a": "'int'", "c": "['null','int']"]), "{'a':1,'b':2,'c':null}"),
            (.avro, avroRecord(["b": "'int'", "a": "'int'"]), "{'a':2,'b':1}"),
            (.avro, avroRecord(["a": "'int'", "b": "'int'"], named: "S"), "{'a':1,'b':2}"),
            (.json, "{'properties':{'a':{'type':'integer'}}}", "{'a':1}"),
            (.json, "{'properties':{'b':{'type':'integer'}}}", "{'b':1}"),
        ]
        #expect(try self.classes(samples).numbers == [0, 0, 1, 2, 3, 4])
    }

    @Test("keys stay apart if their columns would lose the difference, or if they do not decode") func lossy() throws {
        let time = "{'properties':{'t':{'type':'string','format':'date-time'}}}"
        let open = "{'properties':{'a':{'type':'integer'}}}"
        let samples: [Sample] = [
            (.json, time, "{'t':'2026-01-01T00:00:00.0000001Z'}"), (.json, time, "{'t':'2026-01-01T00:00:00Z'}"),
            (.json, open, "{'a':1,'b':1}"), (.json, open, "{'a':1,'b':2}"),
        ]
        let others: [[UInt8]] = [[0, 0, 0, 0, 2, 1], [0, 0, 0, 0, 2, 2], [0, 0, 0, 0, 9, 1], []]
        #expect(try self.classes(samples, others: others).numbers == [0, 1, 2, 3, 4, 5, 6, 7])
    }
}
