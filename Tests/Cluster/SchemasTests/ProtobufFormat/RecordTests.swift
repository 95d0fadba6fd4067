import Core
import Testing
import Wire

@testable import Schemas

@Suite struct RecordTests {
    private static let order = Result { try ProtobufSchema(Samples.proto3) }

    @Test(
        "A payload and its JSON convert into each other",
        arguments: [
            ("", "{}"), ("08 ff ff ff ff ff ff ff ff ff 01 12 01 61", #"{"id":-1,"noteText":"a"}"#),
            ("1a 0a 0a 01 6b 12 05 0d 02 00 00 00", #"{"lines":{"k":{"count":2}}}"#),
            ("22 02 01 04 28 00 30 00", #"{"deltas":["-1","2"],"paid":false,"acct":"0"}"#),
            ("3a 02 fb ff 40 02", #"{"token":"+/8=","state":"DONE"}"#), ("40 09 4a 00", #"{"state":9,"next":{}}"#),
            ("55 cd cc cc 3d", #"{"weight":0.1}"#), ("55 00 00 80 ff", #"{"weight":"-Infinity"}"#),
            ("5a 0b 08 01 11 00 00 00 00 00 00 00 00", #"{"odds":{"true":0.0}}"#),
            ("62 0d 0a 0b 0a 01 61 12 06 32 04 0a 02 08 00", #"{"extra":{"a":[null]}}"#),
            ("6a 08 0a 03 78 2f 59 12 01 01", #"{"any":{"@type":"x/Y","value":"AQ=="}}"#),
            ("72 07 08 01 10 80 e5 9a 77", #"{"at":"1970-01-01T00:00:01.250Z"}"#),
            ("7a 0b 10 ff ff ff ff ff ff ff ff ff 01", #"{"wait":"-0.000000001s"}"#),
            ("82 01 00 8a 01 08 0a 03 61 5f 62 0a 01 63", #"{"count":"0","mask":"aB,c"}"#),
        ])
    func bothDirections(payload: String, json: String) throws {
        #expect(try Self.order.get().json(hex(payload)) == json)
        #expect(try Self.order.get().payload(json) == hex(payload))
    }

    @Test(
        "Occurrences are merged",
        arguments: [
            ("08 01 08 02", #"{"id":2}"#), ("08 01 08 00 12 00", "{}"), ("20 01 22 01 02", #"{"deltas":["-1","1"]}"#),
            ("4a 02 08 01 4a 02 28 01", #"{"next":{"id":1,"paid":true}}"#), ("3a 00 30 01", #"{"acct":"1"}"#),
            ("f8 01 01 fb 01 08 01 fc 01 0a 00", "{}"), ("1a 07 12 05 0d 02 00 00 00 1a 00", #"{"lines":{"":{}}}"#),
            ("20 01 08 01 20 02 08 02", #"{"id":2,"deltas":["-1","1"]}"#),
            ("30 01 08 03 3a 01 61", #"{"id":3,"token":"YQ=="}"#), ("30 01 3a 00 30 00", #"{"acct":"0"}"#),
        ])
    func occurrencesAreMerged(payload: String, json: String) throws {
        #expect(try Self.order.get().json(hex(payload)) == json)
    }

    @Test("A message in a oneof loses the parts before another field of the oneof")
    func replacedParts() throws {
        let schema = try ProtobufSchema(
            proto3: "message A { oneof o { A m = 1; int32 n = 2; } int32 x = 3; int32 y = 4; }")
        #expect(try schema.json(hex("0a 02 18 01 0a 02 20 01")) == #"{"m":{"x":1,"y":1}}"#)
        #expect(try schema.json(hex("0a 02 18 01 10 05 0a 02 20 01")) == #"{"m":{"y":1}}"#)
    }

    @Test("The records of a schema share one reader, unless a record has made it large")
    func sharedReader() throws {
        let schema = try Self.order.get()
        let spares = SpareReaders()
        func json(_ payload: [UInt8]) throws -> String {
            var writer = JSONWriter()
            try schema.decode(ByteSlice(payload), as: .first, style: .standard, reusing: spares, into: &writer)
            return String(decoding: writer.bytes, as: UTF8.self)
        }
        #expect(try json(hex("08 01 4a 02 28 01")) == #"{"id":1,"next":{"paid":true}}"#)
        let reader = try #require(spares.take())
        spares.keep(reader)
        #expect(throws: SchemaError.self) { try json(hex("08 05 12 05 61")) }
        #expect(try !schema.holds(FieldCondition("id == 5"), in: .empty, as: .first, reusing: spares))
        #expect(try json(hex("40 02")) == #"{"state":"DONE"}"#)
        #expect(spares.take() === reader)
        _ = try json((0..<1000).flatMap { _ in hex("20 01") })
        #expect(spares.take() == nil)
    }

    @Test(
        "Damaged payloads are refused",
        arguments: ["08", "00", "12 05 61", "12 01 ff", "22 01 80", "0c", "72 06 10 ff ff ff ff 07"])
    func damagedPayloadsAreRefused(payload: String) {
        #expect(failure { try Self.order.get().json(hex(payload)) }?.code == .invalidData)
    }

    @Test(
        "Other spellings are accepted",
        arguments: [
            (#"{"note_text":"a","id":"1.50e2","next":null}"#, #"{"id":150,"noteText":"a"}"#),
            (#"{"token":"-_8","state":2}"#, #"{"token":"+/8=","state":"DONE"}"#),
            (#"{"at":"0001-01-01T01:00:00.5+01:00"}"#, #"{"at":"0001-01-01T00:00:00.500Z"}"#),
            (#"{"any":{"id":1,"@type":"x/shop.Order"}}"#, #"{"any":{"@type":"x/shop.Order","id":1}}"#),
            (
                #"{"any":{"value":"1.0s","@type":"/google.protobuf.Duration"}}"#,
                #"{"any":{"@type":"/google.protobuf.Duration","value":"1s"}}"#
            ),
        ])
    func otherSpellingsAreAccepted(json: String, standard: String) throws {
        #expect(try Self.order.get().json(try Self.order.get().payload(json)) == standard)
    }

    @Test(
        "Errors name their path",
        arguments: [
            (#"{"lines":{"k":{"x":1}}}"#, "$.lines.k.x: shop.Order.Line has no such field"),
            (#"{"deltas":[1,1.5]}"#, "$.deltas[1]: expected a value of the type sint64"),
            (#"{"id":2147483648}"#, "$.id: expected a value of the type int32"),
            (#"{"id":1e999999999}"#, "$.id: expected a value of the type int32"),
            (#"{"weight":1e39}"#, "$.weight: expected a value of the type float"),
            (#"{"acct":1,"token":""}"#, "$.token: another member of the oneof 'payment' is set"),
            (#"{"acct":1,"account":1}"#, "$.account: the field is also set under its other name"),
            (#"{"state":"X"}"#, "$.state: expected a value of shop.Order.State"),
            ("[]", "$: expected an object for shop.Order"),
        ])
    func errorsNameTheirPath(json: String, message: String) {
        #expect(failure { try Self.order.get().payload(json) }?.message == message)
    }

    @Test("Proto2 has groups, extensions and required fields")
    func proto2HasGroupsExtensionsAndRequiredFields() throws {
        let schema = try ProtobufSchema(Samples.proto2)
        let json = #"{"id":0,"part":[{"raw":""}],"list":[1,2],"kind":"B","[old.tag]":"x"}"#
        let payload = hex("08 00 13 1a 00 14 20 01 20 02 28 02 a2 06 01 78")
        #expect(try schema.json(payload) == json)
        #expect(try schema.payload(json) == payload)
        #expect(failure { try schema.payload("{}") }?.message == "$.id: the required field is missing")
    }

    @Test("Unset fields of proto3 are shown unless they have presence", arguments: [RecordStyle.complete, .readable])
    func defaultsOfProto3(style: RecordStyle) throws {
        let expected = #"{"id":0,"noteText":"a","lines":{},"deltas":[],"state":"NEW","weight":0.0,"odds":{}}"#
        #expect(try Self.order.get().json(hex("12 01 61"), style: style) == expected)
    }

    @Test("Only the complete style shows the unset scalars of proto2")
    func defaultsOfProto2() throws {
        let schema = try ProtobufSchema(Samples.proto2)
        #expect(try schema.json([], style: .complete) == #"{"id":-16,"part":[],"list":[],"kind":"B"}"#)
        #expect(try schema.json([], style: .readable) == #"{"part":[],"list":[]}"#)
        let plain = try ProtobufSchema("message A { optional E e = 1; oneof o { E f = 2; } } enum E { X = 5; Y = 0; }")
        #expect(try plain.json([], style: .complete) == #"{"e":"X"}"#)
    }

    @Test(
        "The readable style shows decimals, dates and times as single values",
        arguments: [
            ("total", #"{"value":"MTI=","scale":2}"#, "125.94"), ("total", "{}", "0"), ("rate", "{}", "0"),
            ("rate", #"{"value":"+.50"}"#, "0.50"), ("rate", #"{"value":"-007.E+3"}"#, "-7E+3"),
            ("rate", #"{"value":"1e"}"#, #"{"value":"1e"}"#), ("rate", #"{"value":"1,2"}"#, #"{"value":"1,2"}"#),
            ("day", #"{"year":2027,"month":1,"day":4}"#, #""2027-01-04""#),
            ("day", #"{"month":1,"day":4}"#, #"{"year":0,"month":1,"day":4}"#),
            ("time", #"{"hours":9,"nanos":250000000}"#, #""09:00:00.250""#),
            ("time", #"{"nanos":-1}"#, #"{"hours":0,"minutes":0,"seconds":0,"nanos":-1}"#),
            ("due", #"{"year":1,"month":2,"day":3,"hours":4}"#, #""0001-02-03T04:00:00""#),
            ("due", #"{"year":1,"month":2,"day":3,"utcOffset":"-5400s"}"#, #""0001-02-03T00:00:00-01:30""#),
            ("due", #"{"year":1,"month":2,"day":3,"timeZone":{"id":"CET"}}"#, #""0001-02-03T00:00:00[CET]""#),
        ])
    func readableValues(field: String, standard: String, readable: String) throws {
        let schema = try ProtobufSchema(Samples.logical)
        let payload = try schema.payload(#"{"\#(field)":\#(standard)}"#)
        #expect(try schema.json(payload) == #"{"\#(field)":\#(standard)}"#)
        #expect(try schema.json(payload, style: .readable) == #"{"\#(field)":\#(readable)}"#)
    }
}
