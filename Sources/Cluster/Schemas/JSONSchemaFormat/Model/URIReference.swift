import Core

/// The value of `$id` or `$ref`. It serves only as a name.
///
/// Source: RFC 3986, section 5.
struct URIReference {
    /// With its colon, or empty.
    private var scheme: ArraySlice<UInt8> = []
    /// With its two slashes, or empty.
    private var authority: ArraySlice<UInt8> = []
    private var path: ArraySlice<UInt8>
    /// With its question mark, or empty.
    private var query: ArraySlice<UInt8>
    /// Without its sign, and with percent escapes decoded.
    let fragment: String

    private static let slash = UInt8(ascii: "/")

    init(_ text: String) {
        let bytes = Array(text.utf8)
        var rest = bytes.prefix { $0 != UInt8(ascii: "#") }
        self.fragment = String(partlyPercentEncoded: bytes.dropFirst(rest.count + 1))
        self.query = rest.drop { $0 != UInt8(ascii: "?") }
        rest = rest.dropLast(self.query.count)
        if let colon = rest.prefix(while: { $0 != Self.slash }).firstIndex(of: UInt8(ascii: ":")) {
            self.scheme = rest[...colon]
            rest = rest.dropFirst(self.scheme.count)
        }
        if rest.starts(with: "//".utf8) {
            self.authority = rest.prefix(2 + rest.dropFirst(2).prefix { $0 != Self.slash }.count)
        }
        self.path = rest.dropFirst(self.authority.count)
    }

    /// All but the fragment.
    var address: ExactText {
        ExactText(String(decoding: [self.scheme, self.authority, self.path, self.query].joined(), as: UTF8.self))
    }

    /// The address that this reference means in a document at `base`, which may itself be relative or empty.
    func address(relativeTo base: ExactText) -> ExactText {
        let base = URIReference(base.text)
        var target = self
        if self.scheme.isEmpty { target.scheme = base.scheme }
        if self.scheme.isEmpty, self.authority.isEmpty {
            target.authority = base.authority
            if self.path.isEmpty {
                target.path = base.path
                if self.query.isEmpty { target.query = base.query }
            } else if self.path.first != Self.slash {
                let root: ArraySlice<UInt8> = base.authority.isEmpty ? [] : [Self.slash]
                target.path = (base.path.lastIndex(of: Self.slash).map { base.path[...$0] } ?? root) + self.path
            }
        }
        target.path = Self.withoutDots(target.path)
        return target.address
    }

    private static func withoutDots(_ path: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        let segments = path.split(separator: Self.slash, omittingEmptySubsequences: false)
        var kept: [ArraySlice<UInt8>] = []
        for (index, segment) in segments.enumerated() {
            let isParent = segment.elementsEqual("..".utf8)
            if isParent, kept.isEmpty || kept.last == segment {
                // A relative name keeps its leading steps, so that `../a` and `a` stay different.
                kept.append(segment)
            } else if isParent || segment.elementsEqual(".".utf8) {
                if isParent, kept != [[]] { kept.removeLast() }
                if index == segments.count - 1 { kept.append([]) }
            } else {
                kept.append(segment)
            }
        }
        return ArraySlice(kept.joined(separator: [Self.slash]))
    }
}

extension ExactText {
    /// An address from its first colon on.
    var withoutScheme: ExactText {
        ExactText(String(decoding: self.text.utf8.drop { $0 != UInt8(ascii: ":") }, as: UTF8.self))
    }
}
