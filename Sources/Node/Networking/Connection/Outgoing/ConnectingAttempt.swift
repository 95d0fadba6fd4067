/// A connection attempt in progress.
protocol ConnectingAttempt: AnyObject {
    /// Cancels the attempt without a notification. Only on the loop.
    func cancel()
}

/// A new connection without an owner.
struct Connected {
    var wire: Wire
    var peer: SocketAddress
}
