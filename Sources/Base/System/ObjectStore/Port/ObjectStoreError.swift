/// A failed request to an object store. Equality compares the code and the key.
package struct ObjectStoreError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// The store works and has no object with the key. Only a get fails in this way.
        case missing
        /// The store did not respond, or failed. The request may have taken effect, or take effect later.
        case retriable
        /// The store rejects the request until an operator acts: wrong credentials, no such bucket or directory.
        case refused
    }

    package var code: Code
    /// The key, the first of several keys, or the prefix of a listing.
    package var key: String
    /// The cause, and the remedy if one is known. It never contains a secret.
    package var reason: String

    package init(_ code: Code, key: String, _ reason: String) {
        self.code = code
        self.key = key
        self.reason = reason
    }

    package static func missing(_ key: String) -> ObjectStoreError {
        ObjectStoreError(.missing, key: key, "the store has no such object")
    }

    package static func == (lhs: ObjectStoreError, rhs: ObjectStoreError) -> Bool {
        lhs.code == rhs.code && lhs.key == rhs.key
    }

    package var description: String { self.key.isEmpty ? self.reason : "\(self.key): \(self.reason)" }
}
