package import Core

/// What the identity provider has confirmed about a user.
package struct SignOnGrant: Equatable, Sendable, CustomStringConvertible {
    /// The claim `sub`.
    package let subject: String
    /// The name of the principal.
    package let user: String
    package var groups: [String]
    /// The login ends then, unless the provider confirms it again.
    package var expiry: Timestamp
    /// Nil if the provider does not renew the login.
    package var refreshToken: String?

    package init(subject: String, user: String, groups: [String], expiry: Timestamp, refreshToken: String? = nil) {
        self.subject = subject
        self.user = user
        self.groups = groups
        self.expiry = expiry
        self.refreshToken = refreshToken
    }

    package var description: String { "SignOnGrant(\(self.user), \(self.groups), until \(self.expiry))" }

    /// Whether the login counts after an attempt to renew it. A refusal ends it at once, and an outage at its expiry.
    package func lasts(after failure: SignOnError?, now: Timestamp) -> Bool {
        failure?.code != SignOnError.Code.refused && now < self.expiry
    }

    /// The time until the next renewal; nil if there can be none. Half of the rest leaves time to try again.
    package func renewalDelay(every interval: Interval, now: Timestamp) -> Interval? {
        guard self.refreshToken != nil, now < self.expiry else { return nil }
        let half: Int64 = (self.expiry.rawValue - now.rawValue) / 2
        return Interval.milliseconds(max(1000, min(half, interval.milliseconds)))
    }

    /// The grant as a command line keeps it; nil if it is too long. It is signed, but not encrypted.
    package func renewal(signedWith key: SignOnKey) -> String? {
        let groups: [JSONValue] = self.groups.map { JSONValue.string($0) }
        let token: JSONValue = self.refreshToken.map { JSONValue.string($0) } ?? JSONValue.null
        let claims = JSONValue.object([
            "subject": .string(self.subject), "user": .string(self.user), "groups": .array(groups),
            "expiry": .integer(self.expiry.rawValue), "refresh_token": token,
        ])
        return key.token(claims, for: .renewal)
    }

    /// Nil unless `key` has signed `renewal`.
    package init?(renewal: String, key: SignOnKey) {
        guard let claims = key.claims(of: Array(renewal.utf8)[...], for: .renewal),
            let subject = claims["subject"]?.string, let user = claims["user"]?.string,
            let groups = claims["groups"]?.strings, let expiry = claims["expiry"]?.integer
        else { return nil }
        self.init(
            subject: subject, user: user, groups: groups, expiry: Timestamp(expiry),
            refreshToken: claims["refresh_token"]?.string)
    }
}

/// Why the identity provider has not confirmed a user.
package struct SignOnError: Error, Sendable {
    package enum Code: Equatable, Sendable {
        /// The login has failed or ended.
        case refused
        /// The provider gave no usable response. An existing login lasts until its expiry.
        case unavailable
        /// The user has not approved the device yet.
        case pending
        /// The same, and the device asks too often.
        case slowDown
    }

    package let code: Code
    /// For the client, which may be anyone.
    package let message: String
    /// For the log.
    package let details: String

    package init(_ code: Code, _ message: String, cause: String? = nil) {
        self.code = code
        self.message = message
        self.details = cause ?? message
    }
}
