package import Core

extension InspectionProgress {
    package enum DayClosing: Equatable, Sendable {
        /// Store the report of this day.
        case report(CivilDate)
        /// The days after this one were closed by a clock that was ahead.
        case reopen(after: CivilDate)
    }

    private static let historyDays = 100

    /// The next step towards a report for each day that is over; nil if there is none.
    package func nextClosing(_ calendar: ReportCalendar, pace: Pace, at now: Timestamp) -> DayClosing? {
        guard let origin = self.origins.cluster else { return nil }
        let today = calendar.date(at: now)
        if let last = self.lastReportedDay(before: today), last != self.reportedThrough { return .reopen(after: last) }
        let oldest = today.adding(days: -Self.historyDays)
        let date = max(oldest, calendar.date(at: origin), self.reportedThrough?.adding(days: 1) ?? oldest)
        // The last rounds of the day are still on their way at midnight.
        let isOver = now - calendar.start(of: date.adding(days: 1)) >= max(10_000, pace.minutes(2).milliseconds)
        return isOver ? .report(date) : nil
    }

    /// The last day that is over and reported. A clock that was ahead has closed days that are not over; they are reported
    /// again at their end.
    package func lastReportedDay(before today: CivilDate) -> CivilDate? {
        self.reportedThrough.map { min($0, today.adding(days: -1)) }
    }
}
