import Core
import Testing

struct PercentEncodingTests {
    @Test("the caller chooses which characters stay")
    func encodes() {
        let text = "aZ9-._~ +%\né"
        let encoded = [
            text.percentEncoded(keeping: .unreservedPunctuation), text.percentEncoded(keeping: ""),
            text.percentEncoded(where: { $0 == "%" }),
        ]
        #expect(encoded == ["aZ9-._~%20%2B%25%0A%C3%A9", "aZ9%2D%2E%5F%7E%20%2B%25%0A%C3%A9", "aZ9-._~ +%25\né"])
    }

    /// The text, and what it means in a path, in a query, and if it is partly encoded.
    private static let decoded: [(String, [String?])] = [
        ("a+b%2b%C3%A9", ["a+b+é", "a b+é", "a+b+é"]), ("%2541", ["%41", "%41", "%41"]), ("100%", [nil, nil, "100%"]),
        ("%4", [nil, nil, "%4"]), ("%%41", [nil, nil, "%A"]), ("%+4", [nil, nil, "%+4"]),
        ("%FF", [nil, nil, "\u{FFFD}"]),
    ]

    @Test("a broken escape is refused, unless the text is partly encoded", arguments: Self.decoded)
    func decodes(text: String, expected: [String?]) {
        let strict = [false, true].map { String(percentEncoded: text.utf8, isQuery: $0) }
        #expect(strict + [String(partlyPercentEncoded: text.utf8)] == expected)
    }
}
