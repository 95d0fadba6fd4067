/// Why the inspector did not do what a caller asked for.
package struct InspectorError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: String, Sendable {
        /// There is no inspector, or it cannot commit. A change may still take effect.
        case unavailable
        case invalid
        case notFound
        case conflict
        case denied
    }

    package var code: Code
    package var message: String
    /// The field of the caller's input that is the cause.
    package var field: String?

    package init(_ code: Code, _ message: String, field: String? = nil) {
        self.code = code
        self.message = message
        self.field = field
    }

    package static func invalid(_ field: String, _ reason: String) -> InspectorError {
        InspectorError(.invalid, reason, field: field)
    }

    package var description: String { self.field.map { "\($0): \(self.message)" } ?? self.message }
}
