import Glibc

/// Whether `APUS_THOROUGH` is 1. A slow test of a feature that has other tests runs only then.
package let isThorough = getenv("APUS_THOROUGH").map { String(cString: $0) } == "1"

/// Chooses how much a test repeats: `usual` by default, and `thorough` if `APUS_THOROUGH` is 1.
///
/// A seed that has found a bug belongs to both.
package func scaled<Amount>(_ usual: Amount, thorough: Amount) -> Amount {
    isThorough ? thorough : usual
}

/// The first `count` cases by default, and all of them in a thorough run.
package func usuallyFirst<Case>(_ count: Int, of cases: [Case]) -> [Case] {
    scaled(Array(cases.prefix(count)), thorough: cases)
}

/// Whether eight times the size takes less than 32 times the CPU time. Quadratic work takes 64 times as much.
///
/// Only a thorough run measures. Otherwise `work` runs once with a tenth of the size, for its own expectations.
///
/// - Parameter work: must run on the calling thread.
package func hasLinearCost(upTo size: Int, _ work: (_ size: Int) throws -> Void) rethrows -> Bool {
    guard isThorough else {
        try work(size / 10)
        return true
    }
    let start = threadTime()
    try work(size / 8)
    let middle = threadTime()
    try work(size)
    return threadTime() - middle < (middle - start) * 32
}

private func threadTime() -> Duration {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
}
