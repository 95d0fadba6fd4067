package import Core
import Glibc

/// The wall-clock time, for timestamps that are stored or sent to clients. It may jump, so never use it for timeouts.
package enum WallClock {
    package static func now() -> Timestamp {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Timestamp(Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000)
    }
}
