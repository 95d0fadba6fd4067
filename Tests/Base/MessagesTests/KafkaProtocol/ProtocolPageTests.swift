import Foundation
import Messages
import TestSupport
import Testing

@Suite("docs/reference/protocol.md")
struct ProtocolPageTests {
    @Test("has a row with the known versions of every API")
    func rows() throws {
        let page = try String(
            contentsOf: Repository.root.appending(path: "docs/reference/protocol.md"), encoding: .utf8)
        let rows = page.split(separator: "\n").compactMap { line -> [String]? in
            let cells = line.split(separator: "|", omittingEmptySubsequences: false).dropFirst().dropLast().map {
                $0.trimmingCharacters(in: .whitespaces)
            }
            guard cells.count == 6, Int16(cells[0]) != nil else { return nil }
            return Array(cells.prefix(5))
        }
        #expect(rows == APITable.all.map(Self.row))
    }

    private static func row(_ api: APIDescription) -> [String] {
        let (low, high) = (api.versions.lowerBound, api.versions.upperBound)
        let versions = low == high ? "\(low)" : "\(low)-\(high)"
        let listeners = [
            api.listeners.contains(.broker) ? "broker" : nil, api.listeners.contains(.controller) ? "controller" : nil,
        ].compactMap { $0 }
        return [
            "\(api.key.rawValue)", api.name, versions + (api.unstableVersion == nil ? "" : " (newest unstable)"),
            api.flexibleFrom.map(String.init) ?? "-", listeners.joined(separator: ", "),
        ]
    }
}
