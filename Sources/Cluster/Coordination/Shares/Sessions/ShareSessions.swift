package import Core

/// The share sessions of a broker: one for each group and member, with the partitions that it reads (KIP-932).
///
/// ShareFetch and ShareAcknowledge count one epoch. A session ends with epoch -1, or with the connection that opened it.
/// On a full broker, an account can take the newest session of the account that has the most.
///
/// Unlike in Kafka:
/// - A request that names a session of another connection gets SHARE_SESSION_NOT_FOUND.
/// - A session that closes also releases its locks in the partitions that the client has removed from it.
package struct ShareSessions: Sendable {
    package struct Key: Hashable, Sendable {
        package let group: ExactText
        package let member: ExactText

        package init(group: String, member: String) {
            self.group = ExactText(group)
            self.member = ExactText(member)
        }
    }

    /// The part of a request that concerns its session.
    package struct Request: Sendable {
        package var key: Key
        package var epoch: Int32
        package var connection: UInt64
        package var account: Account
        /// Whether it may acquire records.
        package var isFetch = false
        package var added: [TopicIDPartition] = []
        package var forgotten: [TopicIDPartition] = []

        package init(key: Key, epoch: Int32, connection: UInt64, account: Account) {
            self.account = account
            self.key = key
            self.epoch = epoch
            self.connection = connection
        }
    }

    /// A session, as a request has left it.
    package struct Turn: Hashable, Sendable {
        package let holder: ShareHolder
        /// They take turns at being first, one for each fetch.
        package let partitions: [TopicIDPartition]
        /// The session of another account that has ended to make room for this one.
        package var evicted: Ended?
    }

    /// A session whose records must be released.
    package struct Ended: Hashable, Sendable {
        package let key: Key
        package let holder: ShareHolder
    }

    private struct Session: Sendable {
        let holder: ShareHolder
        let connection: UInt64
        let account: Account
        var nextEpoch: Int32 = 1
        var partitions: [TopicIDPartition] = []
        var members: Set<TopicIDPartition> = []
    }

    package static let openingEpoch: Int32 = 0
    package static let closingEpoch: Int32 = -1
    /// A consumer has one. The limit keeps a single connection from taking the sessions of all others.
    package static let countMaxOfConnection = 32
    /// A request visits all of them on the loop of its connection.
    package static let partitionCountMax = 5000

    /// `group.share.max.share.sessions`
    private let countMax: Int
    private var sessions: [Key: Session] = [:]
    private var keys: [UInt64: [Key]] = [:]
    private var counts: [Account: Int] = [:]
    private var lastHolder: UInt64 = 0

    package init(countMax: Int) {
        self.countMax = countMax
    }

    package var count: Int { self.sessions.count }

    /// Nil if the member has no session.
    package func holder(of key: Key) -> ShareHolder? { self.sessions[key]?.holder }

    package func isOpen(_ key: Key, for holder: ShareHolder) -> Bool { self.holder(of: key) == holder }

    /// Opens, continues or closes a session. A refused request changes nothing.
    package mutating func handle(_ request: Request) throws(ShareRefusal) -> Turn {
        if request.epoch == Self.openingEpoch { return try self.open(request) }
        // A late request on an earlier connection must not change or close the session that has replaced its own.
        guard let index = self.sessions.index(forKey: request.key),
            self.sessions.values[index].connection == request.connection
        else {
            throw ShareRefusal(
                .shareSessionNotFound, "the member has no share session on this connection; open one with epoch 0")
        }
        let holder = self.sessions.values[index].holder
        let expected = self.sessions.values[index].nextEpoch
        guard request.epoch != Self.closingEpoch else {
            self.remove(request.key)
            return Turn(holder: holder, partitions: [])
        }
        guard request.epoch == expected else {
            throw ShareRefusal(.invalidShareSessionEpoch, "the share session expects epoch \(expected)")
        }
        try Self.update(&self.sessions.values[index], by: request)
        if request.isFetch, self.sessions.values[index].partitions.count > 1 {
            let first = self.sessions.values[index].partitions.removeFirst()
            self.sessions.values[index].partitions.append(first)
        }
        self.sessions.values[index].nextEpoch = expected == .max ? 1 : expected + 1
        return Turn(holder: holder, partitions: self.sessions.values[index].partitions)
    }

    /// Returns the sessions that have ended with the connection.
    package mutating func connectionClosed(_ connection: UInt64) -> [Ended] {
        (self.keys[connection] ?? []).compactMap { self.remove($0) }
    }

    /// A session that replaces another keeps its locks.
    private mutating func open(_ request: Request) throws(ShareRefusal) -> Turn {
        let replaced = self.sessions[request.key]
        let isFull = replaced == nil && self.sessions.count >= self.countMax
        let victim = isFull ? self.victim(for: request.account) : nil
        guard !isFull || victim != nil else {
            throw ShareRefusal(
                .shareSessionLimitReached,
                "the broker has \(self.countMax) share sessions; close consumers, or raise group.share.max.share.sessions"
            )
        }
        guard
            replaced?.connection == request.connection
                || self.keys[request.connection]?.count ?? 0 < Self.countMaxOfConnection
        else {
            throw ShareRefusal(
                .shareSessionLimitReached,
                "the connection has \(Self.countMaxOfConnection) share sessions; use a connection for each member")
        }
        self.lastHolder += 1
        var session = Session(
            holder: replaced?.holder ?? ShareHolder(rawValue: self.lastHolder), connection: request.connection,
            account: request.account)
        try Self.update(&session, by: request)
        self.remove(request.key)
        self.sessions[request.key] = session
        self.keys[request.connection, default: []].append(request.key)
        self.counts[request.account, default: 0] += 1
        let evicted = victim.flatMap { self.remove($0) }
        precondition(self.sessions.count <= self.countMax, "the broker has too many share sessions")
        return Turn(holder: session.holder, partitions: session.partitions, evicted: evicted)
    }

    /// The newest session of the accounts with the most, if they would still have no fewer than `account`.
    private func victim(for account: Account) -> Key? {
        guard let most = self.counts.values.max(), most > self.counts[account, default: 0] + 1 else { return nil }
        return self.sessions.filter { self.counts[$1.account] == most }.max { $0.value.holder < $1.value.holder }?.key
    }

    private static func update(_ session: inout Session, by request: Request) throws(ShareRefusal) {
        guard !request.forgotten.isEmpty || !request.added.allSatisfy(session.members.contains) else { return }
        let members = session.members.union(request.added).subtracting(request.forgotten)
        guard members.count <= Self.partitionCountMax else {
            throw ShareRefusal(
                .invalidRequest,
                "a share session can have \(Self.partitionCountMax) partitions of a broker; add members to the group")
        }
        var missing = members
        session.partitions = (session.partitions + request.added).filter { missing.remove($0) != nil }
        session.members = members
    }

    @discardableResult
    private mutating func remove(_ key: Key) -> Ended? {
        guard let session = self.sessions.removeValue(forKey: key) else { return nil }
        precondition(self.counts[session.account] != nil, "a session does not count for its account")
        self.keys[session.connection]?.removeAll { $0 == key }
        if self.keys[session.connection]?.isEmpty == true { self.keys[session.connection] = nil }
        self.counts[session.account] = self.counts[session.account].flatMap { $0 > 1 ? $0 - 1 : nil }
        return Ended(key: key, holder: session.holder)
    }
}
