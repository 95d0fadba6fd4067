import Core
import RecordsAPI
import Synchronization
import Testing

struct ConditionTimerTests {
    @Test("each record has its own time, and is given up only by a check")
    func records() {
        let clock = Mutex(Instant(nanoseconds: 0))
        let timer = ConditionTimer {
            clock.withLock { now in
                now = now + Interval.seconds(1)
                return now
            }
        }
        #expect([timer.check(), timer.check(), timer.check(), timer.reset()] == [false, false, true, true])
        #expect([timer.check(), timer.check(), timer.reset()] == [false, false, false])
    }
}
