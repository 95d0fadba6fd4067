import Core

/// An entry of an index file. Entries have a fixed size and are in ascending order. Offsets are relative to the
/// segment's base offset.
protocol IndexEntry: Hashable, Sendable {
    /// The size of an entry in bytes.
    static var size: Int { get }

    init(reading bytes: UnsafeRawPointer)

    func write(to bytes: UnsafeMutableRawPointer)

    /// Whether this entry may follow `previous`. False for the zeros that Kafka preallocates.
    func follows(_ previous: Self) -> Bool

    /// Whether this entry may be the first one. False for zeros.
    var mayBeFirst: Bool { get }
}

/// The position of a batch, by its last offset.
///
/// Layout: relative offset 4, position 4; both ascending.
struct OffsetIndexEntry: IndexEntry {
    var relativeOffset: Int32
    var position: Int32

    static var size: Int { 8 }

    init(relativeOffset: Int32, position: Int32) {
        self.relativeOffset = relativeOffset
        self.position = position
    }

    init(reading bytes: UnsafeRawPointer) {
        self.relativeOffset = Int32(bigEndian: bytes.loadUnaligned(as: Int32.self))
        self.position = Int32(bigEndian: bytes.loadUnaligned(fromByteOffset: 4, as: Int32.self))
    }

    func write(to bytes: UnsafeMutableRawPointer) {
        bytes.storeBytes(of: self.relativeOffset.bigEndian, as: Int32.self)
        bytes.storeBytes(of: self.position.bigEndian, toByteOffset: 4, as: Int32.self)
    }

    func follows(_ previous: OffsetIndexEntry) -> Bool {
        self.relativeOffset > previous.relativeOffset && self.position > previous.position
    }

    // The first entry is written after the first batch, so its position is never zero.
    var mayBeFirst: Bool { self.relativeOffset >= 0 && self.position > 0 }
}

/// The largest timestamp of all records up to an offset.
///
/// Layout: timestamp 8, relative offset 4. Timestamps are strictly ascending, offsets are ascending.
struct TimeIndexEntry: IndexEntry {
    var timestamp: Timestamp
    var relativeOffset: Int32

    static var size: Int { 12 }

    init(timestamp: Timestamp, relativeOffset: Int32) {
        self.timestamp = timestamp
        self.relativeOffset = relativeOffset
    }

    init(reading bytes: UnsafeRawPointer) {
        self.timestamp = Timestamp(Int64(bigEndian: bytes.loadUnaligned(as: Int64.self)))
        self.relativeOffset = Int32(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: Int32.self))
    }

    func write(to bytes: UnsafeMutableRawPointer) {
        bytes.storeBytes(of: self.timestamp.rawValue.bigEndian, as: Int64.self)
        bytes.storeBytes(of: self.relativeOffset.bigEndian, toByteOffset: 8, as: Int32.self)
    }

    func follows(_ previous: TimeIndexEntry) -> Bool {
        self.timestamp > previous.timestamp && self.relativeOffset >= previous.relativeOffset
    }

    var mayBeFirst: Bool { self.relativeOffset >= 0 && self.timestamp >= 0 && self != Self.zero }

    private static let zero = TimeIndexEntry(timestamp: 0, relativeOffset: 0)
}
