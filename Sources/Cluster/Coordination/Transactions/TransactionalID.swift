import Core

/// A transactional id as the key of a table: an arbitrary string chosen by clients.
///
/// Ids are compared byte by byte. Otherwise the producers of equivalent ids would fence each other.
package struct TransactionalID: Hashable, Sendable {
    private let exact: ExactText

    package var text: String { self.exact.text }

    package init(_ text: String) {
        self.exact = ExactText(text)
    }
}

extension Dictionary where Key == TransactionalID {
    /// The value of a transactional id, mutable in place.
    subscript(id: String) -> Value? {
        get { self[TransactionalID(id)] }
        _modify {
            yield &self[TransactionalID(id)]
        }
    }
}
