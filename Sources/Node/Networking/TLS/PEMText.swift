import COpenSSL

/// Normalizes PEM text from a configuration. It may be on a single line, because properties files join lines that end
/// with a backslash, or contain spaces. OpenSSL requires separate lines.
enum PEMText {
    private static let columns = 64

    /// The PEM blocks of `text` with correct line breaks. A block with headers, which old encrypted keys have, is
    /// unchanged.
    static func lines(of text: String) -> String {
        var result = ""
        var rest = Substring(text)
        while let begin = rest.firstRange(of: "-----BEGIN "),
            let label = rest[begin.upperBound...].firstRange(of: "-----"),
            let end = rest[label.upperBound...].firstRange(of: "-----END "),
            let last = rest[end.upperBound...].firstRange(of: "-----")
        {
            let body = rest[label.upperBound..<end.lowerBound]
            result += rest[begin.lowerBound..<label.upperBound] + "\n"
            if body.contains(":") {
                result += body.drop { $0.isNewline }
            } else {
                result += self.wrap(body.filter { !$0.isWhitespace })
            }
            result += rest[end.lowerBound..<last.upperBound] + "\n"
            rest = rest[last.upperBound...]
        }
        return result
    }

    /// A PEM block with these bytes of DER.
    static func block(_ label: String, _ bytes: [UInt8]) -> [UInt8] {
        var letters = [UInt8](repeating: 0, count: bytes.count / 3 * 4 + 5)
        let count = EVP_EncodeBlock(&letters, bytes, Int32(clamping: bytes.count))
        let body = self.wrap(String(decoding: letters.prefix(Int(count)), as: UTF8.self))
        return Array("-----BEGIN \(label)-----\n\(body)-----END \(label)-----\n".utf8)
    }

    private static func wrap(_ letters: String) -> String {
        var result = ""
        var rest = Substring(letters)
        while !rest.isEmpty {
            result += rest.prefix(self.columns) + "\n"
            rest = rest.dropFirst(self.columns)
        }
        return result
    }
}

extension Substring {
    /// The first occurrence of `pattern`, which must be ASCII.
    fileprivate func firstRange(of pattern: String) -> Range<Index>? {
        var start = self.startIndex
        while let index = self[start...].firstIndex(of: "-") {
            if self[index...].hasPrefix(pattern) {
                return index..<self.index(index, offsetBy: pattern.count)
            }
            start = self.index(after: index)
        }
        return nil
    }
}
