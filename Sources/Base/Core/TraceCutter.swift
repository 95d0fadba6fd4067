/// Shortens the Java stack traces in a JSON text while it arrives, so that none makes it too large or unreadable.
///
/// A trace is the string of a member `trace`. It keeps its first lines and its last cause. A line that is too long ends
/// early with `mark`, and so does any line or other string that `JSONValue` would refuse.
package struct TraceCutter: Sendable {
    /// About the number of values so far.
    package private(set) var valueCount = 0
    private var output: [UInt8] = []
    private var isInString = false
    private var isEscaped = false
    private var isTrace = false
    /// The current line of a trace, or else the current string, with its escapes.
    private var line: [UInt8] = []
    /// Stands for the lines that the current trace has lost.
    private var tail: [UInt8] = []
    /// What is kept of the current trace, and of all traces.
    private var traceBytes = 0
    private var totalBytes = 0

    package static let mark = "…"
    private static let quote = UInt8(ascii: "\"")
    private static let backslash = UInt8(ascii: "\\")

    package init() {}

    /// After 4 MiB of traces, each further one keeps only the beginnings of its first line and of its last cause.
    private var traceBytesMax: Int { self.totalBytes < 4 << 20 ? 32 << 10 : 0 }

    /// The limit of other strings is above that of a connector's config.
    private var lineBytesMax: Int { !self.isTrace ? 4 << 20 : self.traceBytesMax > 0 ? 2000 : 200 }

    /// Takes the next part of the text, and returns the next part of the result.
    package mutating func take(_ bytes: [UInt8]) -> [UInt8] {
        var index = 0
        while index < bytes.count {
            let isText = self.isInString && !self.isEscaped
            let end = isText ? bytes.withUnsafeBytes { [index] in $0.plainText(from: index).end } : index
            if self.line.count <= self.lineBytesMax { self.line += bytes[index..<end] }
            if end < bytes.count { self.take(byte: bytes[end]) }
            index = end + 1
        }
        return exchange(&self.output, with: [])
    }

    private mutating func take(byte: UInt8) {
        if !self.isInString {
            self.output.append(byte)
            self.isInString = byte == Self.quote
            guard ",[{".utf8.contains(byte) else { return }
            self.valueCount += 1
            self.isTrace = false
        } else if exchange(&self.isEscaped, with: false) {
            if self.isTrace, byte == UInt8(ascii: "n") { return self.endLine() }
            if self.line.count <= self.lineBytesMax { self.line += [Self.backslash, byte] }
        } else if byte == Self.quote {
            let beginsTrace = !self.isTrace && self.line.elementsEqual("trace".utf8)
            self.endLine()
            self.output += exchange(&self.tail, with: [])
            self.output.append(byte)
            self.isInString = false
            self.isTrace = beginsTrace
            self.traceBytes = 0
        } else {
            self.isEscaped = byte == Self.backslash
        }
    }

    private mutating func endLine() {
        defer { self.line.removeAll(keepingCapacity: true) }
        guard self.traceBytes <= self.traceBytesMax else {
            let isCause = self.line.starts(with: "Caused by: ".utf8)
            if self.tail.isEmpty || isCause { self.tail = Array("\\n\(Self.mark)".utf8) }
            if isCause { self.tail += Array("\\n".utf8) + self.keptLine }
            return
        }
        let start = self.output.count
        if self.traceBytes > 0 { self.output += "\\n".utf8 }
        self.output += self.keptLine
        guard self.isTrace else { return }
        // An empty first line counts too, so that the next one follows a line break.
        self.traceBytes += self.output.count - start + 1
        self.totalBytes += self.output.count - start
    }

    /// A cut is before the first escape or character beyond ASCII, so it cannot split one.
    private var keptLine: [UInt8] {
        let plain = self.line.prefix(self.lineBytesMax).prefix(while: { $0 < 0x80 && $0 != Self.backslash })
        if plain.count == self.line.count { return self.line }
        let text: [UInt8] = [Self.quote] + self.line + [Self.quote]
        if self.line.count <= self.lineBytesMax, JSONValue(text) != nil { return self.line }
        return Array(plain) + Array(Self.mark.utf8)
    }
}
