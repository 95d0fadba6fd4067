package import Core

/// Begins the tagged fields of a payload. They follow its last untagged byte, where the readers of all releases stop, so a type can
/// gain a field also if it is an element of an array.
///
/// After the marker, each field has its name, `TYPE.TAG`, and an array with a payload for each value of that type, in the
/// order of these values. A payload without tagged fields has no marker.
private let tagsMarker: UInt16 = 0xff00

/// Reads the payload of a `ReportPart`. Generated code calls the method that a schema names after `as`.
package struct PartReader {
    var bytes: ByteReader
    /// The values that each tagged field has left.
    var tags: [String: ArraySlice<ByteSlice>] = [:]

    package var isAtEnd: Bool { self.bytes.remaining == 0 }
    /// The error for a version or a case of a later release.
    package var unknownLayout: DecodeError { self.bytes.failure(.unsupportedVersion) }

    /// The length of an array; at most the number of bytes that are left.
    package mutating func count() throws(DecodeError) -> Int { try self.bytes.readArrayCount(compact: true) ?? 0 }

    /// A number in its full width.
    package mutating func fixed<Value: RawRepresentable>() throws(DecodeError) -> Value
    where Value.RawValue: FixedWidthInteger {
        guard let value = Value(rawValue: try self.bytes.readInteger(Value.RawValue.self)) else {
            throw self.unknownLayout
        }
        return value
    }

    /// A plain number in four bytes.
    package mutating func int32() throws(DecodeError) -> Int32 { try self.bytes.readInt32() }

    /// A value for each of some partitions. The count and the partition indexes have four bytes.
    package mutating func byPartition<Part: ReportPart>() throws(DecodeError) -> [TopicIDPartition: Part] {
        var parts: [TopicIDPartition: Part] = [:]
        for _ in 0..<(try self.bytes.readArrayCount(compact: false) ?? 0) {
            let id = TopicIDPartition(topicID: try TopicID(from: &self), partition: try self.fixed())
            parts[id] = try Part(from: &self)
        }
        return parts
    }

    /// Four bytes, so up to 71 minutes.
    package mutating func microseconds() throws(DecodeError) -> Interval {
        .microseconds(Int64(try self.bytes.readUInt32()))
    }

    /// The name of a case; nil if it is empty or unknown.
    package mutating func name<Value: RawRepresentable<String>>() throws(DecodeError) -> Value? {
        Value(rawValue: try String(from: &self))
    }

    /// An array with the bounds of a range in any order; nil if it is empty.
    package mutating func bounds() throws(DecodeError) -> ClosedRange<Timestamp>? {
        let times = try [Timestamp](from: &self)
        guard let first = times.min(), let last = times.max() else { return nil }
        return first...last
    }

    /// The next value of a tagged field, or `absent` if the writer did not know the field.
    package mutating func tagged<Part: ReportPart>(_ name: String, or absent: Part) throws(DecodeError) -> Part {
        guard let payload = self.tags[name]?.popFirst() else { return absent }
        return try Part(payload: payload)
    }

    /// Reads what follows the untagged fields. Bytes without the marker are ignored.
    mutating func readTags() throws(DecodeError) {
        guard self.bytes.remaining >= 2, try self.bytes.readUInt16() == tagsMarker else { return }
        for _ in 0..<(try self.count()) {
            let name = try String(from: &self)
            var values: ArraySlice<ByteSlice> = []
            for _ in 0..<(try self.count()) { values.append(try self.bytes.readBytes(compact: true)) }
            self.tags[name] = values
        }
    }
}

/// Writes what `PartReader` reads.
package struct PartWriter: ~Copyable {
    var bytes = ByteWriter()
    private var tags: [String: [ByteSlice]] = [:]

    package mutating func put(count: Int) { self.bytes.writeCount(count, compact: true) }

    package mutating func put(fixed value: some RawRepresentable<some FixedWidthInteger>) {
        self.bytes.writeInteger(value.rawValue)
    }

    package mutating func put(int32 value: Int32) { self.bytes.writeInt32(value) }

    package mutating func put(byPartition parts: [TopicIDPartition: some ReportPart]) {
        self.bytes.writeCount(parts.count, compact: false)
        for (id, part) in parts.sorted(by: { $0.key < $1.key }) {
            id.topicID.encode(into: &self)
            self.put(fixed: id.partition)
            part.encode(into: &self)
        }
    }

    package mutating func put(microseconds interval: Interval) {
        self.bytes.writeUInt32(UInt32(clamping: interval.nanoseconds / 1000))
    }

    package mutating func put(name value: (some RawRepresentable<String>)?) {
        self.bytes.writeLongString(value?.rawValue ?? "")
    }

    package mutating func put(bounds range: ClosedRange<Timestamp>?) {
        (range.map { [$0.lowerBound, $0.upperBound] } ?? []).encode(into: &self)
    }

    package mutating func put(_ part: some ReportPart, tagged name: String) {
        self.tags[name, default: []].append(part.payload)
    }

    consuming func finish() -> ByteSlice {
        if !self.tags.isEmpty {
            self.bytes.writeUInt16(tagsMarker)
            self.put(count: self.tags.count)
        }
        for (name, values) in self.tags.sorted(by: { $0.key < $1.key }) {
            self.bytes.writeLongString(name)
            self.put(count: values.count)
            for value in values { self.bytes.writeBytes(value, compact: true) }
        }
        return self.bytes.finish()
    }
}
