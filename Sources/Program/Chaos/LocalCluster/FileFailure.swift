import FoundationEssentials
import Glibc

/// Puts the errors of Foundation's file functions into words.
package enum FileFailure {
    /// The system's words for the cause, such as "Permission denied". Other errors describe themselves.
    package static func reason(_ error: any Error) -> String {
        guard let failure = error as? CocoaError else { return "\(error)" }
        guard let cause = failure.userInfo["NSUnderlyingError"] as? POSIXError else {
            return "file error \(failure.code.rawValue)"
        }
        return String(cString: strerror(cause.code.rawValue))
    }
}
