import Core
import Testing

@testable import Inspection

@Suite("The progress of the reports")
struct InspectionProgressTests {
    @Test("does not count the days that a clock which was ahead has closed")
    func closedEarly() throws {
        let today = try #require(CivilDate("2026-03-01"))
        let days = [nil, "2026-02-20", "2026-03-01", "2027-01-01"].map { (through: String?) in
            var progress = InspectionProgress()
            progress.reportedThrough = through.flatMap { CivilDate($0) }
            return progress.lastReportedDay(before: today)?.description
        }
        #expect(days == [nil, "2026-02-20", "2026-02-28", "2026-02-28"])
    }
}
