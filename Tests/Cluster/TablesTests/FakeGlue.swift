import Core
import Testing

@testable import Tables

/// A database of AWS Glue in memory. A page of its list has one table.
struct FakeGlue {
    var tables: [String: (parameters: JSONValue, version: Int)] = [:]
    /// The actions that fail.
    var denied: Set<String> = []
    var hangs = false
    private(set) var writes: [String] = []
    private(set) var lastInput = JSONValue.null

    func metadataURL(of name: String) -> String? { self.tables[name]?.parameters["metadata_location"]?.string }

    /// Nil if the request hangs.
    mutating func respond(to action: String, _ body: JSONValue) -> TableCoordinator.Event? {
        #expect(body["DatabaseName"]?.string == "lake")
        guard !self.hangs else { return nil }
        guard !self.denied.contains(action) else { return .glueResponded(ByteSlice.empty, failure: "it is denied") }
        guard action != "GetTables" else {
            let page: JSONValue = self.page(after: body["NextToken"]?.string ?? "")
            return .glueResponded(ByteSlice(Array(page.text.utf8)), failure: nil)
        }
        let input: JSONValue = body["TableInput"] ?? body
        let name: String = input["Name"]?.string ?? ""
        let version: Int? = self.tables[name]?.version
        let expected: String? = version.map { String($0) }
        #expect((version == nil) == (action == "CreateTable"))
        if action == "UpdateTable" { #expect(body["VersionId"]?.string == expected) }
        self.tables[name] = nil
        if let parameters = input["Parameters"] { self.tables[name] = (parameters, (version ?? 0) + 1) }
        self.writes.append("\(action) \(name)")
        self.lastInput = input
        return .glueResponded(ByteSlice.empty, failure: nil)
    }

    private func page(after token: String) -> JSONValue {
        guard let name = self.tables.keys.filter({ $0 > token }).min(), let table = self.tables[name] else {
            return JSONValue.object(["TableList": JSONValue.array([])])
        }
        let entry = JSONValue.object([
            "Name": .string(name), "Parameters": table.parameters, "VersionId": .string(String(table.version)),
        ])
        return JSONValue.object(["TableList": JSONValue.array([entry]), "NextToken": JSONValue.string(name)])
    }
}
