/// The offsets of a zone in every year, from a text such as `CET-1CEST,M3.5.0,M10.5.0/3`.
///
/// Source: RFC 9636, section 3.3.
struct YearlyRule: Hashable, Sendable {
    /// Seconds east of UTC.
    let standardOffset: Int64
    private var summer: Summer?

    private struct Summer: Hashable, Sendable {
        var offset: Int64
        var start: Change
        var end: Change
    }

    private struct Change: Hashable, Sendable {
        var day: Day
        /// The local time before the change, in seconds since midnight. It may lie in another day.
        var second: Int64
    }

    private enum Day: Hashable, Sendable {
        /// Week 5 is the last one, and weekday 0 is Sunday.
        case ofMonth(Int, week: Int, weekday: Int)
        /// From 1 to 365, without February 29.
        case ofCommonYear(Int)
        /// From 0 to 365.
        case ofYear(Int)

        func date(in year: Int) -> CivilDate {
            switch self {
            case .ofMonth(let month, let week, let weekday):
                let first = CivilDate.first(of: month, year)
                let date = first.adding(days: (weekday + 13 - first.weekday) % 7 + (week - 1) * 7)
                return date.parts.month == month ? date : date.adding(days: -7)
            case .ofCommonYear(let day) where day >= 60: return CivilDate.first(of: 3, year).adding(days: day - 60)
            case .ofCommonYear(let day): return CivilDate.first(of: 1, year).adding(days: day - 1)
            case .ofYear(let day): return CivilDate.first(of: 1, year).adding(days: day)
            }
        }
    }

    init?(_ text: ArraySlice<UInt8>) {
        var scanner = Scanner(rest: text)
        guard scanner.name(), let west = scanner.time() else { return nil }
        self.standardOffset = -west
        guard !scanner.rest.isEmpty else { return }
        guard scanner.name() else { return nil }
        let summerWest = scanner.time() ?? west - 3600
        guard let start = scanner.change(), let end = scanner.change(), scanner.rest.isEmpty else { return nil }
        self.summer = Summer(offset: -summerWest, start: start, end: end)
    }

    func offset(at seconds: Int64) -> Int64 {
        guard let summer else { return self.standardOffset }
        let year = CivilDate(seconds: seconds).parts.year
        var latest = (at: Int64.min, offset: self.standardOffset)
        for year in year - 1...year + 1 {
            // If the summer lasts all year, it ends when the next one starts.
            let changes = [
                (summer.end.day.date(in: year).seconds + summer.end.second - summer.offset, self.standardOffset),
                (summer.start.day.date(in: year).seconds + summer.start.second - self.standardOffset, summer.offset),
            ]
            for change in changes where (latest.at...max(latest.at, seconds)).contains(change.0) { latest = change }
        }
        return latest.offset
    }

    private struct Scanner {
        var rest: ArraySlice<UInt8>

        mutating func take(_ character: Unicode.Scalar) -> Bool {
            guard self.rest.first == UInt8(ascii: character) else { return false }
            self.rest.removeFirst()
            return true
        }

        mutating func take(while matches: (UInt8) -> Bool) -> ArraySlice<UInt8> {
            let taken = self.rest.prefix(while: matches)
            self.rest.removeFirst(taken.count)
            return taken
        }

        /// `CET` or `<+03>`
        mutating func name() -> Bool {
            guard self.take("<") else { return !self.take { (97...122).contains($0 | 32) }.isEmpty }
            return !self.take { $0 != UInt8(ascii: ">") }.isEmpty && self.take(">")
        }

        mutating func number(_ range: ClosedRange<Int>) -> Int? {
            Int(digits: self.take { (48...57).contains($0) }).flatMap { range.contains($0) ? $0 : nil }
        }

        /// `-1` or `2:30:00`, in seconds.
        mutating func time() -> Int64? {
            let sign = !self.take("+") && self.take("-") ? -1 : 1
            guard let hours = self.number(0...167), let minutes = self.take(":") ? self.number(0...59) : 0,
                let seconds = self.take(":") ? self.number(0...59) : 0
            else { return nil }
            return Int64(sign * (hours * 3600 + minutes * 60 + seconds))
        }

        /// `,M10.5.0/3`
        mutating func change() -> Change? {
            guard self.take(","), let day = self.day(), let second = self.take("/") ? self.time() : 7200 else {
                return nil
            }
            return Change(day: day, second: second)
        }

        private mutating func day() -> Day? {
            if self.take("J") { return self.number(1...365).map { .ofCommonYear($0) } }
            guard self.take("M") else { return self.number(0...365).map { .ofYear($0) } }
            guard let month = self.number(1...12), self.take("."), let week = self.number(1...5), self.take("."),
                let weekday = self.number(0...6)
            else { return nil }
            return .ofMonth(month, week: week, weekday: weekday)
        }
    }
}
