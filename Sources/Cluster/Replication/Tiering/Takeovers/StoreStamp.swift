package import Core

/// A number that a broker counts up: first in the store, as an empty object, and then on its disks. A store whose number is
/// lower than that of the disks is an older copy.
package struct StoreStamp: Equatable, Sendable {
    /// The identity of the store.
    package let store: KafkaUUID
    package let number: Int64

    package static let prefix = "stamps/"
    /// Larger numbers are damaged, and could not be counted up.
    private static let numbers: Range<Int64> = 1..<1 << 60

    package init(store: KafkaUUID, number: Int64) {
        self.store = store
        self.number = number
    }

    /// Nil if the text is damaged or of another version.
    package init?(text: String) {
        let words = text.split(whereSeparator: \.isWhitespace)
        guard words.count == 3, words[0] == "0", let store = KafkaUUID(String(words[1])),
            let number = Self.number(of: String(words[2]))
        else { return nil }
        self.init(store: store, number: number)
    }

    /// The file on a disk: the version, the store and the number.
    package var text: String { "0 \(self.store) \(self.number)\n" }

    package static func folder(of broker: NodeID) -> String { "\(Self.prefix)\(broker)/" }

    package func key(of broker: NodeID) -> String { Self.folder(of: broker) + self.number.padded(to: 20) }

    /// Nil for a key that is not a stamp.
    package static func number(of key: String) -> Int64? {
        key.split(separator: "/").last.flatMap { Int64($0) }.flatMap { Self.numbers.contains($0) ? $0 : nil }
    }
}
