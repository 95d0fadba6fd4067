package import Core
package import Networking
package import Serving

/// Logins by the digest of the secret that proves them, until they are too old or were not used for too long.
package struct LoginTable: Sendable {
    private struct Entry {
        var login: WebLogin
        let account: Account
        let began: Instant
        var used: Instant
    }

    private let lifetime: Interval
    private let idleMax: Interval
    private var entries: [SecretDigest: Entry] = [:]

    /// More logins of an account replace the one that it has not used for longest, so that no account ends another's.
    package static let accountCountMax = 256
    /// About 3 MB.
    package static let countMax = 10_000

    /// The sessions of the console.
    package static let sessions = LoginTable(lifetime: .seconds(12 * 3600), idleMax: .seconds(30 * 60))
    /// Passwords and tokens that were checked, which takes longer than most requests.
    package static let credentials = LoginTable(lifetime: .seconds(60), idleMax: .seconds(60))

    private init(lifetime: Interval, idleMax: Interval) {
        self.lifetime = lifetime
        self.idleMax = idleMax
    }

    /// Returns false if the table is full.
    package mutating func add(_ login: WebLogin, for secret: SecretDigest, now: Instant) -> Bool {
        if self.entries.count >= Self.countMax { self.entries = self.entries.filter { self.lasts($0.value, at: now) } }
        let account = Account(of: login.principal.name)
        let own = self.entries.lazy.filter { $0.value.account == account }
        if own.count >= Self.accountCountMax, let oldest = own.min(by: { $0.value.used < $1.value.used }) {
            self.entries[oldest.key] = nil
        }
        guard self.entries.count < Self.countMax else { return false }
        self.entries[secret] = Entry(login: login, account: account, began: now, used: now)
        return true
    }

    /// The login of a secret, which counts as a use of it; nil if there is none or if it has ended.
    package mutating func use(_ secret: SecretDigest, now: Instant) -> WebLogin? {
        guard let entry = self.entries[secret], self.lasts(entry, at: now) else {
            self.remove(secret)
            return nil
        }
        self.entries[secret]?.used = now
        return entry.login
    }

    /// Whether the login of a secret lasts. This does not count as a use.
    package func contains(_ secret: SecretDigest, now: Instant) -> Bool {
        self.entries[secret].map { self.lasts($0, at: now) } ?? false
    }

    /// Replaces a login by a newer one of the same user. It neither counts as a use nor restores a removed login.
    package mutating func update(_ secret: SecretDigest, to login: WebLogin) { self.entries[secret]?.login = login }

    package mutating func remove(_ secret: SecretDigest) { self.entries[secret] = nil }

    private func lasts(_ entry: Entry, at now: Instant) -> Bool {
        now < entry.began + self.lifetime && now < entry.used + self.idleMax
    }
}
