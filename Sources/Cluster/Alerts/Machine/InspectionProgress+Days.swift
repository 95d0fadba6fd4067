package import ApusCore

extension InspectionProgress {
    /// The last day that is over and reported. A clock that was ahead has closed days that are not over; they are reported
    /// again at their end.
    package func lastReportedDay(before today: CivilDate) -> CivilDate? {
        self.reportedThrough.map { min($0, today.adding(days: -1)) }
    }
}
