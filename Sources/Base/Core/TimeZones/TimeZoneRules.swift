/// The offsets from UTC that a place had and will have. All times are in seconds since 1970.
package struct TimeZoneRules: Hashable, Sendable {
    /// Ascending. The first one is at the beginning of time.
    private var changes: [Change]
    /// Applies from the last change on.
    private var yearly: YearlyRule?

    private struct Change: Hashable, Sendable {
        var at: Int64
        var offset: Int64
    }

    /// The bytes are not a time zone file of version 2 or later.
    package struct Damaged: Error {}

    package static let utc = TimeZoneRules(changes: [Change(at: .min, offset: 0)])
    /// The largest real file has 4 KiB.
    package static let fileBytesMax = 1 << 16

    private init(changes: [Change]) { self.changes = changes }

    /// Where the system has the rules for a name such as `Europe/Berlin`; nil if a zone cannot have this name.
    package static func path(of name: String) -> String? {
        let parts = name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        let isWellFormed = parts.allSatisfy { part in
            // Capitals exclude `localtime`, which differs between machines, and `right/`, which counts leap seconds.
            (65...90).contains(part.first ?? 0)
                && part.allSatisfy { (97...122).contains($0 | 32) || "0123456789_+-".utf8.contains($0) }
        }
        return isWellFormed && name.utf8.count <= 64 ? "/usr/share/zoneinfo/\(name)" : nil
    }

    /// Reads the TZif format. Source: RFC 9636, section 3.
    package init(file: [UInt8]) throws(Damaged) {
        var reader = Reader(rest: file[...])
        let old = try reader.header()
        _ = try reader.take(old.changeCount * 5 + old.typeCount * 6 + old.otherBytes + old.leapCount * 8)
        let header = try reader.header()
        var times = Reader(rest: try reader.take(header.changeCount * 8))
        let types = try reader.take(header.changeCount)
        var offsets: [Int64] = []
        for _ in 0..<header.typeCount {
            offsets.append(Int64(Int32(truncatingIfNeeded: try reader.number(bytes: 4))))
            _ = try reader.take(2)
        }
        _ = try reader.take(header.otherBytes + header.leapCount * 12)
        guard let first = offsets.first, offsets.allSatisfy({ abs($0) < 26 * 3600 }) else { throw Damaged() }
        self.changes = [Change(at: .min, offset: first)]
        for type in types {
            let at = Int64(bitPattern: try times.number(bytes: 8))
            guard Int(type) < offsets.count, at > self.changes[self.changes.count - 1].at else { throw Damaged() }
            self.changes.append(Change(at: at, offset: offsets[Int(type)]))
        }
        guard reader.rest.count >= 2, reader.rest.first == 10, reader.rest.last == 10 else { throw Damaged() }
        let footer = reader.rest.dropFirst().dropLast()
        self.yearly = YearlyRule(footer)
        guard footer.isEmpty || self.yearly != nil else { throw Damaged() }
    }

    /// Seconds east of UTC.
    package func offset(at seconds: Int64) -> Int64 {
        let index = self.changes.lastIndex { $0.at <= seconds } ?? 0
        guard let yearly, index == self.changes.count - 1 else { return self.changes[index].offset }
        return yearly.offset(at: seconds)
    }

    /// The local date.
    package func date(at seconds: Int64) -> CivilDate {
        let (local, overflow) = seconds.addingReportingOverflow(self.offset(at: seconds))
        return CivilDate(seconds: overflow ? seconds : local)
    }

    /// When the clocks show `second` seconds after the midnight of `date`. A time that they skip moves forward by the
    /// gap, and one that they show twice means the first.
    package func instant(of date: CivilDate, second: Int32 = 0) -> Int64 {
        let local = date.seconds + Int64(second)
        let before = self.offset(at: local - CivilDate.secondsPerDay)
        let after = self.offset(at: local + CivilDate.secondsPerDay)
        return local - ([before, after].first { self.offset(at: local - $0) == $0 } ?? before)
    }

    private struct Reader {
        var rest: ArraySlice<UInt8>

        mutating func take(_ count: Int) throws(Damaged) -> ArraySlice<UInt8> {
            guard count <= self.rest.count else { throw Damaged() }
            defer { self.rest.removeFirst(count) }
            return self.rest.prefix(count)
        }

        mutating func number(bytes: Int) throws(Damaged) -> UInt64 {
            try self.take(bytes).reduce(0) { $0 << 8 | UInt64($1) }
        }

        mutating func header() throws(Damaged) -> (changeCount: Int, typeCount: Int, leapCount: Int, otherBytes: Int) {
            guard try self.take(4).elementsEqual("TZif".utf8), try self.number(bytes: 1) >= UInt8(ascii: "2") else {
                throw Damaged()
            }
            _ = try self.take(15)
            var counts: [Int] = []
            for _ in 0..<6 { counts.append(Int(try self.number(bytes: 4))) }
            return (counts[3], counts[4], counts[2], counts[0] + counts[1] + counts[5])
        }
    }
}
