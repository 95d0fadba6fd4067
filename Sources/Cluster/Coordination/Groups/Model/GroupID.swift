import Core

/// The id of a group: an arbitrary string chosen by clients, which may be empty.
///
/// Ids are compared byte by byte.
package struct GroupID: Hashable, Sendable, ExpressibleByStringLiteral, CustomStringConvertible {
    private let exact: ExactText

    package var text: String { self.exact.text }

    package init(_ text: String) {
        self.exact = ExactText(text)
    }

    package init(stringLiteral value: String) {
        self.init(value)
    }

    /// For messages. A long id is truncated.
    package var description: String {
        self.text.utf8.count <= 1000 ? self.text : String(decoding: self.text.utf8.prefix(1000), as: UTF8.self) + "..."
    }
}
