package import Core
package import Schemas
package import Wire

/// Decides which schemas must be copied before some records are.
///
/// Any bytes that begin with a zero look like an id. So the keys or the values of a topic pass unread for a minute once they have
/// named several schemas that the source does not have.
///
/// A source that comes back with an older disk hands out ids again. So connections to the source are numbered, and a comparison
/// holds only for the records of connections that were opened before it began.
package struct SchemaWatch: Sendable {
    /// A schema that the keys or the values of a topic name.
    package struct Need: Hashable, Sendable {
        package let name: SchemaFrame.Name
        fileprivate let field: Field

        /// The subject that chooses the context of an id.
        package var subject: String { self.field.topic + (self.field.isKey ? "-key" : "-value") }

        /// Whether more than a leading zero shows that it is a schema. A long of 2^24 or more looks like an id too.
        package func isCredible(in registry: Registry) -> Bool {
            if case .guid = self.name { return true }
            // A tenant can name a subject of its own context after any topic. An imported subject has no creator.
            let subject = registry.resolve(Subject(self.subject)) {
                $0.context == Subject.defaultContext || registry.creator(of: $0) == nil
            }
            return !registry.versions(of: subject).isEmpty
        }
    }

    fileprivate struct Field: Hashable {
        let topic: String
        let isKey: Bool
    }

    /// Collects the needs of one field. It holds the field's entries, so that no record costs a hash of the topic's name.
    private struct FieldScan {
        let field: Field
        let connection: Int
        let copied: [SchemaFrame.Name: Int]
        let absent: Set<SchemaFrame.Name>
        var needs: [Need] = []

        mutating func collect(from records: ByteSlice) {
            let header = SchemaFrame.headerName(isKey: self.field.isKey)
            var last: SchemaFrame.Name?
            RawRecord.forEach(in: records) { _, record in
                guard self.absent.count + self.needs.count < SchemaWatch.namesMax else { return false }
                guard let bytes = self.field.isKey ? record.key : record.value else { return true }
                let carrier = record.hasHeaders ? record.header(header) : nil
                guard let name = SchemaFrame.Name(carrier ?? bytes, isHeader: carrier != nil), name != last else {
                    return true
                }
                last = name
                if self.isNew(name) { self.needs.append(Need(name: name, field: self.field)) }
                return true
            }
        }

        private func isNew(_ name: SchemaFrame.Name) -> Bool {
            if case .id(let id) = name, id <= 0 { return false }
            if let compared = self.copied[name], compared >= self.connection { return false }
            return !self.absent.contains(name) && !self.needs.contains { $0.name == name }
        }
    }

    /// The schemas that mean the same on both sides, with the last connection for which that holds. Each context counts its
    /// own ids, so an id is compared again for each field.
    private var copied: [Field: [SchemaFrame.Name: Int]] = [:]
    private var copiedCount = 0
    private var absent: [Field: (names: Set<SchemaFrame.Name>, until: Instant)] = [:]

    /// Limits the questions to the source for a field: at a time, and in vain within `absence`.
    private static let namesMax = 8
    private static let absence = Interval.seconds(60)
    /// More than the keys and values of one topic can name in a full registry.
    private static let copiedMax = 1 << 19

    package init() {}

    /// Some of the schemas that `batches` wait for; none if they can be appended.
    package func needs(of batches: ByteSlice, in topic: String, connection: Int = 0, scratch: CompressionScratch)
        -> [Need]
    {
        var keys = self.scan(of: Field(topic: topic, isKey: true), connection: connection)
        var values = self.scan(of: Field(topic: topic, isKey: false), connection: connection)
        for batch in RecordBatchSequence(batches) where !batch.header.isControl {
            let records: ByteSlice
            do {
                records = try scratch.decompress(
                    batch.records, codec: batch.header.compression ?? .none, limit: MirroredBatches.batchBytesMax)
            } catch {
                // The periodic import brings the schemas of such a batch.
                continue
            }
            keys.collect(from: records)
            values.collect(from: records)
        }
        precondition(max(keys.needs.count, values.needs.count) <= Self.namesMax, "a field asks for too many schemas")
        return keys.needs + values.needs
    }

    private func scan(of field: Field, connection: Int) -> FieldScan {
        FieldScan(
            field: field, connection: connection, copied: self.copied[field] ?? [:],
            absent: self.absent[field]?.names ?? [])
    }

    /// The schema is in our registry now, or the source does not have it.
    ///
    /// - Parameter connection: the newest one when the source was asked.
    package mutating func settle(_ need: Need, isCopied: Bool, connection: Int = 0, now: Instant) {
        if isCopied {
            if self.copiedCount >= Self.copiedMax {
                self.copied = [:]
                self.copiedCount = 0
            }
            let former = self.copied[need.field, default: [:]].updateValue(connection, forKey: need.name)
            if former == nil { self.copiedCount += 1 }
        } else {
            self.absent[need.field] = ((self.absent[need.field]?.names ?? []).union([need.name]), now + Self.absence)
        }
    }

    /// Forgets old absences, because the source may hand out such an id later.
    package mutating func tick(now: Instant) { self.absent = self.absent.filter { $0.value.until > now } }
}
