import Core

/// The result of processing a client's token.
package enum ServerStep: Hashable, Sendable {
    /// The client must respond to this challenge.
    case challenge([UInt8])
    /// The client is authenticated. The token completes the exchange; nil if the client expects none.
    case success(LoggedIn, [UInt8]?)
    case failure(LoginFailure)
}
