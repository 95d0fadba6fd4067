package import Core

/// Decides when a silent request gets a further try on a new connection. The earlier tries go on, and the first response
/// counts, so a server that is merely slow loses no work.
///
/// Two rules keep further tries from overloading such a server. The patience grows with the usual silence before a response.
/// And beyond a small reserve, one request in ten may get a try that does not help.
package struct HedgePolicy: Equatable, Sendable {
    /// Amazon advises to repeat a small request after 2 seconds, and again after 4 more.
    private static let patienceMin = Interval.seconds(2)
    private static let tryCountMax = 3
    /// Bytes wait in socket buffers and at the server, where their progress cannot be seen.
    private static let bytesPerMillisecondMin = 2000
    /// A response earns a credit of 1.
    private static let creditPerTry = 10
    private static let creditMax = 16 * Self.creditPerTry

    private var credit = Self.creditMax
    /// A moving average.
    private var usualSilence = Interval.zero

    package init() {}

    /// How long all tries of a request may be silent before it gets another; nil if it gets none.
    ///
    /// - Parameter byteCount: the size of the request's body and of the response so far.
    package func patience(tryCount: Int, byteCount: Int) -> Interval? {
        guard tryCount < Self.tryCountMax, self.credit >= Self.creditPerTry else { return nil }
        return .milliseconds(self.firstPatience.milliseconds * Int64(tryCount)) + Self.allowance(for: byteCount)
    }

    package mutating func furtherTryBegan() { self.credit -= Self.creditPerTry }

    /// - Parameter silence: the longest time in which the try that got the response has moved no byte.
    package mutating func responseArrived(silence: Interval, byteCount: Int, isFurtherTry: Bool) {
        let silence = max(silence - Self.allowance(for: byteCount), .zero)
        let hasHelped = isFurtherTry && silence < Self.patienceMin
        self.credit = min(self.credit + (hasHelped ? Self.creditPerTry : 1), Self.creditMax)
        // One very late response must not delay the further tries of other requests.
        let sample = min(silence, self.firstPatience + self.firstPatience)
        self.usualSilence.nanoseconds += (sample - self.usualSilence).nanoseconds / 8
    }

    private var firstPatience: Interval { max(Self.patienceMin, self.usualSilence + self.usualSilence) }

    private static func allowance(for byteCount: Int) -> Interval {
        .milliseconds(Int64(byteCount / Self.bytesPerMillisecondMin))
    }
}
