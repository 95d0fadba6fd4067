import CSystem

/// A failed system call.
package struct SystemError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The errno, positive.
    package var number: Int32
    /// The name of the call, for error messages.
    package var operation: String

    package init(number: Int32, operation: String) {
        self.number = number
        self.operation = operation
    }

    /// Returns `result` if it is not negative, otherwise throws the error for `-errno`.
    package static func check(_ result: Int32, _ operation: String) throws(SystemError) -> Int32 {
        guard result >= 0 else { throw SystemError(number: -result, operation: operation) }
        return result
    }

    /// The system's message for an errno.
    package static func text(of number: Int32) -> String {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 256) { buffer in
            guard let base = buffer.baseAddress else { return "error \(number)" }
            return String(cString: apus_error_text(number, base, buffer.count))
        }
    }

    package var description: String { "\(self.operation): \(Self.text(of: self.number))" }
}
