import Configuration
import Core
import Testing

@Suite("Output")
struct OutputTests {
    @Test("columns have the width of their widest cell, and numbers are right-aligned")
    func table() {
        var table = TextTable([.init("TOPIC"), .init("LAG", .right), .init("HOST")])
        table.add(["orders", "5", "a"])
        table.add(["x", "12345", ""])
        #expect(table.text == "TOPIC     LAG  HOST\norders      5  a\nx       12345\n")
    }
}
