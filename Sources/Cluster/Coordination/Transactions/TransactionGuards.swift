package import Core
package import Metadata

/// Prevents late records from being appended after the end of their transaction (KIP-890).
///
/// Before the first batch of a transaction is appended to a partition, the leader verifies with the coordinator that
/// the transaction contains the partition. The transaction may end before the response arrives. Its marker then removes
/// the guard, and the batch is rejected. A new leader has no guards and verifies again.
package struct TransactionGuards: Sendable {
    /// A guard that one or more verifications of a producer share.
    package struct Token: Hashable, Sendable {
        package let producer: TransactionalProducer
        fileprivate let number: UInt64
    }

    private struct Guard: Sendable {
        var token: Token
        var questionCount: Int
    }

    private var guards: [ProducerID: Guard] = [:]
    private var nextNumber: UInt64 = 0

    package init() {}

    package var isEmpty: Bool { self.guards.isEmpty }

    /// Starts a verification, which `release` ends. A verification with an outdated epoch gets no valid guard and does
    /// not affect that of the newer epoch.
    package mutating func hold(for producer: TransactionalProducer) -> Token {
        let known = self.guards[producer.id]?.token
        if let known, known.producer == producer {
            self.guards[producer.id]?.questionCount += 1
            return known
        }
        let token = Token(producer: producer, number: self.nextNumber)
        self.nextNumber += 1
        if let known, known.producer.epoch > producer.epoch { return token }
        self.guards[producer.id] = Guard(token: token, questionCount: 1)
        return token
    }

    /// Whether no marker was appended since the verification started.
    package func isHeld(_ token: Token) -> Bool { self.guards[token.producer.id]?.token == token }

    /// Whether a verification for the producer is in progress and no marker was appended since it started.
    package func isHeld(for producer: TransactionalProducer) -> Bool {
        self.guards[producer.id]?.token.producer == producer
    }

    /// Ends a verification, regardless of its result.
    package mutating func release(_ token: Token) {
        guard let held = self.guards[token.producer.id], held.token == token else { return }
        precondition(held.questionCount > 0, "a guard has outlived its verifications")
        if held.questionCount == 1 {
            self.guards[token.producer.id] = nil
        } else {
            self.guards[token.producer.id]?.questionCount -= 1
        }
    }

    /// A marker of the producer was appended.
    package mutating func markerAppended(_ producer: ProducerID) { self.guards[producer] = nil }

    /// This replica is no longer leader.
    package mutating func removeAll() { self.guards.removeAll() }
}
