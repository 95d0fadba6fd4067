import Configuration
import Core
import Synchronization
import Testing

@Suite("Names in the output of commands")
struct PrintableTests {
    private static let name = "a\u{1b}[2J\r\n\t\u{7f}\u{9b}\u{202e}\u{2028}é\\,"
    private static let escaped = #"a\u001b[2J\r\n\t\u007f\u009b\u202e\u2028é\,"#

    private func written(_ body: (Terminal) -> Void) -> String {
        let written = Mutex("")
        body(
            Terminal(
                isWatched: true,
                output: { bytes in written.withLock { $0 += String(decoding: bytes, as: UTF8.self) } },
                errors: { text in written.withLock { $0 += text } }))
        return written.withLock { $0 }
    }

    @Test("lines, errors and progress contain no control characters")
    func lines() {
        #expect(self.written { $0.line(Self.name) } == Self.escaped + "\n")
        #expect(self.written { $0.lines([Self.name, "b"]) } == Self.escaped + "\nb\n")
        #expect(self.written { $0.lines([]) } == "")
        #expect(self.written { $0.complain(Self.name) } == Self.escaped + "\n")
        #expect(self.written { $0.progress(Self.name) } == "\r\u{1b}[K" + Self.escaped)
        #expect(self.written { $0.write("a\u{1b}\nb\n") } == "a\\u001b\nb\n")
    }

    @Test("a row of a table is one line, and its columns are aligned")
    func table() {
        var table = TextTable([.init("Name"), .init("State")])
        table.add(["a\nb\u{7}", "x"])
        #expect(table.text == "Name        State\na\\nb\\u0007  x\n")
    }

    @Test("the bytes of records are unchanged")
    func records() {
        #expect(self.written { $0.write(Array(Self.name.utf8)) } == Self.name)
    }
}
