/// The form of keys, which is safe as a path, in a URL and in XML.
///
/// A key has parts of letters, digits, `.`, `_` and `-` between slashes. No part is empty or begins with a dot.
package enum ObjectKey {
    /// S3 allows 1,024 bytes, including the prefix of the store.
    package static let bytesMax = 512

    package static func isValid(_ key: String) -> Bool {
        key.utf8.count <= Self.bytesMax
            && key.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).allSatisfy { part in
                !part.isEmpty && part.first != UInt8(ascii: ".") && part.allSatisfy(Self.isAllowed)
            }
    }

    /// Whether a key can begin with `prefix`.
    package static func isValid(prefix: String) -> Bool { Self.isValid(prefix + "x") }

    private static func isAllowed(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-": true
        default: false
        }
    }
}
