import Configuration
import Foundation
import TestSupport
import Testing

struct ConfigurationPageTests {
    @Test("docs/reference/configuration.md matches the declarations")
    func page() throws {
        let file = Repository.root.appendingPathComponent("docs/reference/configuration.md")
        let written = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        let made = ConfigurationPage.text.split(separator: "\n")
        let changed = made.filter { !written.contains($0) } + written.filter { !made.contains($0) }
        #expect(
            written == made,
            "swift run apus settings > docs/reference/configuration.md; it differs in:\n\(changed.joined(separator: "\n"))"
        )
    }
}
