/// A connection attempt in progress.
protocol ConnectingAttempt: AnyObject {
    /// Cancels the attempt without a notification. Only on the loop.
    func cancel()
}

/// A new connection without an owner.
struct Connected {
    var wire: StreamEnd
    var peer: SocketAddress
}
