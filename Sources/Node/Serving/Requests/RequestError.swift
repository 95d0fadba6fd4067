/// An invalid request that cannot be answered. Its connection is closed, and this error is logged.
package struct RequestError: Error, Equatable, CustomStringConvertible {
    package enum Code: Equatable, Sendable {
        /// The listener does not support the API or its version.
        case unsupportedAPI
        /// A field has an invalid value.
        case invalidField
    }

    package var code: Code
    package var message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    package static func == (lhs: RequestError, rhs: RequestError) -> Bool { lhs.code == rhs.code }

    package var description: String { self.message }
}
