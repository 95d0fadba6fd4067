import Core
import Inspection
import Testing

@Suite("When a broker inspects")
struct InspectionScheduleTests {
    private static func second(_ count: Int64) -> Instant { Instant(nanoseconds: count * 1_000_000_000) }

    /// An inspector whose first inspection has begun.
    private static func inspecting() -> InspectionSchedule {
        var schedule = InspectionSchedule(pace: Pace(interval: .seconds(60)))
        #expect(schedule.next(isInspector: false, now: Self.second(0)) == .standBy)
        #expect(schedule.next(isInspector: true, now: Self.second(0)) == .inspect(.whole))
        return schedule
    }

    @Test("once for an interval, and not again for one that has elapsed meanwhile")
    func intervals() {
        var schedule = Self.inspecting()
        schedule.intervalElapsed()
        schedule.ended(isCommitted: true, now: Self.second(1))
        #expect(schedule.next(isInspector: true, now: Self.second(1)) == .wait(until: nil))
        schedule.intervalElapsed()
        #expect(schedule.next(isInspector: true, now: Self.second(60)) == .inspect(.whole))
    }

    @Test("once for a burst of changes, and once more after it")
    func changes() {
        var schedule = Self.inspecting()
        for _ in 0..<100 { schedule.metadataChanged(now: Self.second(1)) }
        #expect(schedule.next(isInspector: true, now: Self.second(1)) == .wait(until: nil))
        for due in [Self.second(2), Self.second(13)] {
            schedule.ended(isCommitted: true, now: Self.second(1))
            #expect(schedule.next(isInspector: true, now: Self.second(1)) == .wait(until: due))
            #expect(schedule.next(isInspector: true, now: due) == .inspect(.nodes))
        }
        schedule.ended(isCommitted: true, now: Self.second(13))
        #expect(schedule.next(isInspector: true, now: Self.second(13)) == .wait(until: nil))
    }

    @Test("not after a failed commit, until the log works again")
    func outage() {
        var schedule = Self.inspecting()
        for time: Int64 in [5, 10] {
            schedule.ended(isCommitted: false, now: Self.second(time))
            schedule.intervalElapsed()
            #expect(schedule.next(isInspector: true, now: Self.second(time)) == .wait(until: Self.second(time + 1)))
            #expect(schedule.next(isInspector: true, now: Self.second(time + 1)) == .testLog)
        }
        schedule.ended(isCommitted: true, now: Self.second(12))
        #expect(schedule.next(isInspector: true, now: Self.second(12)) == .inspect(.whole))
    }
}
