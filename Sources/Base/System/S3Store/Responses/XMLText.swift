import Core
import Glibc

/// Reads the flat documents of S3 and STS, in which no element contains another of its name.
struct XMLText {
    private let bytes: ArraySlice<UInt8>

    init(_ response: WebResponse) { self.bytes = response.body.array[...] }

    private init(bytes: ArraySlice<UInt8>) { self.bytes = bytes }

    /// The contents of the complete elements with this name, at any depth.
    func elements(_ name: String) -> [XMLText] {
        let (opening, closing) = (Array("<\(name)".utf8), Array("</\(name)>".utf8))
        var found: [XMLText] = []
        var rest = self.bytes
        while let start = Self.position(of: opening, in: rest) {
            rest = rest[(start + opening.count)...]
            guard let next = rest.first, next == UInt8(ascii: ">") || next <= UInt8(ascii: " ") else { continue }
            guard let tagEnd = rest.firstIndex(of: UInt8(ascii: ">")),
                let end = Self.position(of: closing, in: rest[(tagEnd + 1)...])
            else { break }
            found.append(XMLText(bytes: rest[(tagEnd + 1)..<end]))
            rest = rest[end...]
        }
        return found
    }

    /// The text of the first element with this name.
    subscript(name: String) -> String? { self.elements(name).first?.text }

    /// The first `Code`, if it is a plain word. Messages are never shown, because they may repeat a token.
    var errorCode: String? {
        self["Code"].flatMap { code in
            code.utf8.count <= 64 && code.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) } ? code : nil
        }
    }

    private var text: String {
        let parts = self.bytes.split(separator: UInt8(ascii: "&"), omittingEmptySubsequences: false)
        return String(decoding: parts[0], as: UTF8.self)
            + parts.dropFirst().map { part in
                let name = part.prefix { $0 != UInt8(ascii: ";") }
                return Self.entity(String(decoding: name, as: UTF8.self))
                    + String(decoding: part.dropFirst(name.count + 1), as: UTF8.self)
            }.joined()
    }

    private static func entity(_ name: String) -> String {
        if let known = ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"][name] { return known }
        let number = name.hasPrefix("#x") ? UInt32(name.dropFirst(2), radix: 16) : UInt32(name.dropFirst())
        return String(number.flatMap(Unicode.Scalar.init) ?? "\u{fffd}")
    }

    private static func position(of tag: [UInt8], in bytes: ArraySlice<UInt8>) -> Int? {
        bytes.withUnsafeBytes { buffer -> Int? in
            guard let base = buffer.baseAddress else { return nil }
            var start = 0
            while start < buffer.count, let found = memchr(base + start, Int32(tag[0]), buffer.count - start) {
                start = UnsafeRawPointer(found) - base
                if buffer.count - start >= tag.count, memcmp(found, tag, tag.count) == 0 {
                    return bytes.startIndex + start
                }
                start += 1
            }
            return nil
        }
    }
}
