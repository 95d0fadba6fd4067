package import Core
import Wire

/// What a broker does with the object of a trial, for itself or for a peer. The reply is a `Finding`.
package struct TrialStep: Equatable, Sendable {
    /// The raw values are stored with the breaches.
    package enum Finding: Int8, Sendable {
        /// The object was put, or it is listed and has its bytes.
        case whole = 0
        case unlisted = 1
        case unreadable = 2
        case altered = 3

        package static let sendsVersion = false
    }

    /// Otherwise the broker lists and reads the object.
    package var isPut = false
    /// The identity of the initiator's store. A broker without it has no part in the trial.
    package let store: KafkaUUID
    let initiator: NodeID
    let writer: NodeID
    /// Random, and the same in both directions of a trial.
    let token: KafkaUUID

    package static let prefix = "trials/"
    private static let contentVersion: UInt8 = 0

    package init(store: KafkaUUID, initiator: NodeID, writer: NodeID, token: KafkaUUID) {
        self.store = store
        self.initiator = initiator
        self.writer = writer
        self.token = token
    }

    /// Each writer has its own, because a put of the reader could refresh its cache of the folder.
    package var folder: String { "\(Self.folder(of: self.initiator))\(self.writer)/" }

    package var key: String { "\(self.folder)\(self.token)" }

    package var content: ByteSlice { ByteSlice([Self.contentVersion] + Array(self.key.utf8)) }

    /// The objects that a broker deletes when its trials have ended.
    package static func folder(of initiator: NodeID) -> String { "\(Self.prefix)\(initiator)/" }

    /// Nil for a key that no trial has written.
    package static func token(of key: String) -> KafkaUUID? {
        key.split(separator: "/").last.flatMap { KafkaUUID(String($0)) }
    }

    /// Judges a listing and a read, which give nil if they lack the object.
    package func finding(listedSize: Int?, bytes: ByteSlice?) -> Finding {
        guard let listedSize else { return .unlisted }
        guard let bytes else { return .unreadable }
        return bytes == self.content && listedSize == bytes.count ? .whole : .altered
    }
}

/// A broker has not found an object whose put had completed.
package struct ContractBreach: Equatable, Sendable, CustomStringConvertible {
    let finding: TrialStep.Finding
    let writer: NodeID
    let reader: NodeID
    private let symptom: String

    /// Nil if the reader has found the whole object.
    package init?(_ finding: TrialStep.Finding, writer: NodeID, reader: NodeID) {
        switch finding {
        case .whole: return nil
        case .unlisted: self.symptom = "does not list"
        case .unreadable: self.symptom = "cannot read"
        case .altered: self.symptom = "gets other bytes or another size for"
        }
        self.finding = finding
        self.writer = writer
        self.reader = reader
    }

    package var description: String {
        "broker \(self.reader) \(self.symptom) an object that broker \(self.writer) has just put"
    }
}
