package import Core

/// How far a table lags behind the partitions that one broker leads.
package struct TableReport: Equatable, Sendable {
    package var topic: TopicID
    package var lagRecords: Int64
    package var lagNanoseconds: Int64
    /// Why the broker waits.
    package var cause: String?

    package var lag: Interval { Interval(nanoseconds: self.lagNanoseconds) }

    package init(topic: TopicID, lagRecords: Int64, lag: Interval, cause: String?) {
        self.topic = topic
        self.lagRecords = lagRecords
        self.lagNanoseconds = lag.nanoseconds
        self.cause = cause
    }
}

/// A key with which a broker signs the logins of table readers. Only brokers may see it.
package struct CatalogKey: Sendable {
    package var id: String
    package var secret: String
    package var expiry: Timestamp

    package init(id: String, secret: String, expiry: Timestamp) {
        self.id = id
        self.secret = secret
        self.expiry = expiry
    }
}
