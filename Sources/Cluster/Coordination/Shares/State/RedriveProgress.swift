package import Core
import Wire

/// What redrives have done in one partition of a dead-letter topic. It is the metadata of a committed offset.
///
/// Layout, as varlongs in Base64url: version 0 and the settled offsets; then optionally the producer id, the epoch, the
/// earliest offset and the letters of an attempt.
package struct RedriveProgress: Equatable, Sendable {
    /// A batch of jobs that may or may not be stored. No other batch has its producer id and epoch.
    package struct Attempt: Equatable, Sendable {
        package var producer: ProducerID
        package var epoch: ProducerEpoch
        /// The high watermark of the jobs' partition before the batch was first sent.
        package var earliest: Offset
        package var letters: OffsetRanges

        package init(producer: ProducerID, epoch: ProducerEpoch, earliest: Offset, letters: OffsetRanges) {
            self.producer = producer
            self.epoch = epoch
            self.earliest = earliest
            self.letters = letters
        }
    }

    /// Letters that were sent back or discarded, and offsets without a letter of the group.
    package var settled = OffsetRanges()
    package var attempt: Attempt?

    /// Of the usual 4 KiB of metadata, this leaves room for one more window, its attempt, and chosen letters.
    private static let passedBytesMax = 1536

    package init() {}

    /// Nil unless `text` has the layout above.
    package init?(text: String) {
        guard let bytes = Base64.decode(url: Array(text.utf8)) else { return nil }
        var reader = ByteReader(untrusted: ByteSlice(bytes))
        do throws(DecodeError) {
            guard try reader.readVarlong() == 0 else { return nil }
            self.settled = try OffsetRanges(from: &reader)
            guard reader.remaining > 0 else { return }
            let producer = ProducerID(try reader.readVarlong())
            guard let epoch = Int16(exactly: try reader.readVarlong()), epoch >= 0 else { return nil }
            let earliest = Offset(try reader.readVarlong())
            let letters = try OffsetRanges(from: &reader)
            self.attempt = Attempt(
                producer: producer, epoch: ProducerEpoch(epoch), earliest: earliest, letters: letters)
        } catch {
            return nil
        }
    }

    /// Whether a pass may leave more failed letters behind. In full metadata, no attempt could ever close a gap.
    package func hasRoom(toPass offset: Offset) -> Bool {
        var passed = RedriveProgress()
        passed.settled = OffsetRanges(self.settled.ranges.filter { $0.lowerBound < offset })
        return passed.text.utf8.count <= Self.passedBytesMax
    }

    package var text: String {
        var writer = ByteWriter()
        writer.writeVarlong(0)
        self.settled.write(to: &writer)
        if let attempt = self.attempt {
            writer.writeVarlong(attempt.producer.rawValue)
            writer.writeVarlong(Int64(attempt.epoch.rawValue))
            writer.writeVarlong(attempt.earliest.rawValue)
            attempt.letters.write(to: &writer)
        }
        return String(decoding: Base64.encode(url: writer.finish().array), as: UTF8.self)
    }
}

/// A set of offsets, none of them negative.
package struct OffsetRanges: Hashable, Sendable {
    /// In ascending order. None is empty, and no two touch.
    package private(set) var ranges: [Range<Offset>] = []

    package init(_ ranges: [Range<Offset>] = []) {
        for range in ranges { self.insert(range) }
    }

    /// The offset after the last one; 0 if the set is empty.
    package var end: Offset { self.ranges.last?.upperBound ?? 0 }

    package func contains(_ offset: Offset) -> Bool { self.ranges.contains { $0.contains(offset) } }

    /// Adds offsets, and joins the ranges that they touch.
    package mutating func insert(_ new: Range<Offset>) {
        precondition(new.lowerBound >= 0)
        guard !new.isEmpty else { return }
        let first = self.ranges.firstIndex { $0.upperBound >= new.lowerBound } ?? self.ranges.count
        let end = self.ranges.firstIndex { $0.lowerBound > new.upperBound } ?? self.ranges.count
        let lower: Offset = first < end ? min(self.ranges[first].lowerBound, new.lowerBound) : new.lowerBound
        let upper: Offset = first < end ? max(self.ranges[end - 1].upperBound, new.upperBound) : new.upperBound
        self.ranges.replaceSubrange(first..<end, with: [lower..<upper])
    }

    /// The offsets within `bounds` that the set lacks.
    package func gaps(in bounds: Range<Offset>) -> OffsetRanges {
        var gaps = OffsetRanges()
        var start = bounds.lowerBound
        for range in self.ranges where range.overlaps(bounds) {
            if start < range.lowerBound { gaps.ranges.append(start..<range.lowerBound) }
            start = range.upperBound
        }
        if start < bounds.upperBound { gaps.ranges.append(start..<bounds.upperBound) }
        return gaps
    }

    /// Layout: the number of ranges; then for each its distance from the previous range, and its length.
    fileprivate init(from reader: inout ByteReader) throws(DecodeError) {
        let count = try reader.readVarlong()
        while Int64(self.ranges.count) < count {
            let distance = try reader.readVarlong()
            let length = try reader.readVarlong()
            let lower: Offset = self.end + distance
            let upper: Offset = lower + length
            guard distance >= (self.ranges.isEmpty ? 0 : 1), lower < upper else { throw reader.failure(.invalidLength) }
            self.ranges.append(lower..<upper)
        }
    }

    fileprivate func write(to writer: inout ByteWriter) {
        writer.writeVarlong(Int64(self.ranges.count))
        var previous: Offset = 0
        for range in self.ranges {
            writer.writeVarlong(range.lowerBound - previous)
            writer.writeVarlong(range.upperBound - range.lowerBound)
            previous = range.upperBound
        }
    }
}
