package import Core
import Synchronization

/// The distribution of values. Any thread may record values; this takes no lock.
///
/// The first value allocates the buckets, 8 KiB: a node has about a thousand histograms, and most of them stay empty.
///
/// Values are integers: nanoseconds if the unit is seconds, otherwise bytes or records.
package final class Histogram: Sendable {
    package enum Unit: Hashable, Sendable {
        /// Recorded in nanoseconds, shown in seconds.
        case seconds
        case bytes
        case count
    }

    private typealias Buckets = UnsafeMutablePointer<Atomic<UInt64>>

    package let unit: Unit
    private let sum = Atomic<UInt64>(0)
    // Unsafe: set once, freed in `deinit`, never moved, and accessed only with atomic operations.
    private nonisolated(unsafe) let buckets = Atomic<Buckets?>(nil)

    package init(unit: Unit) {
        self.unit = unit
    }

    deinit {
        self.buckets.load(ordering: .acquiring)?.deallocate()
    }

    package func record(_ value: UInt64) {
        let buckets = self.buckets.load(ordering: .acquiring) ?? self.allocateBuckets()
        buckets[HistogramScale.bucket(of: value)].wrappingAdd(1, ordering: .relaxed)
        self.sum.wrappingAdd(value, ordering: .relaxed)
    }

    /// Records a size. Negative values count as 0.
    package func record(_ value: Int) {
        self.record(UInt64(max(0, value)))
    }

    /// Records a duration. Negative values count as 0.
    package func record(_ interval: Interval) {
        precondition(self.unit == .seconds, "the unit of this histogram is not seconds")
        self.record(UInt64(max(0, interval.nanoseconds)))
    }

    /// The values recorded so far. Concurrently recorded values may be missing from the sum or from the buckets.
    package var snapshot: HistogramSnapshot {
        var counts: [UInt64] = []
        if let buckets = self.buckets.load(ordering: .acquiring) {
            counts = (0..<HistogramScale.bucketCount).map { buckets[$0].load(ordering: .relaxed) }
        }
        return HistogramSnapshot(unit: self.unit, counts: counts, sum: self.sum.load(ordering: .relaxed))
    }

    /// Threads that call this at the same time all get the buckets of the fastest thread.
    @inline(never)
    private func allocateBuckets() -> Buckets {
        let new = Buckets.allocate(capacity: HistogramScale.bucketCount)
        for index in 0..<HistogramScale.bucketCount { (new + index).initialize(to: Atomic<UInt64>(0)) }
        let exchange = self.buckets.compareExchange(expected: nil, desired: new, ordering: .acquiringAndReleasing)
        guard let existing = exchange.original else { return new }
        new.deallocate()
        return existing
    }
}

/// The buckets of a histogram: 16 of equal width for each power of two, so that the relative error is at most 1/16.
package enum HistogramScale {
    private static let subBits = 4
    private static let subCount = 1 << Self.subBits

    /// The number of buckets for 64-bit values.
    package static let bucketCount = (64 - Self.subBits + 1) * Self.subCount

    /// The bucket of `value`.
    package static func bucket(of value: UInt64) -> Int {
        if value < UInt64(Self.subCount) { return Int(value) }
        let exponent = 63 - value.leadingZeroBitCount
        let shift = exponent - Self.subBits
        return (shift + 1) * Self.subCount + Int((value >> UInt64(shift)) & UInt64(Self.subCount - 1))
    }

    /// The largest value of a bucket.
    package static func lastValue(of bucket: Int) -> UInt64 {
        if bucket < Self.subCount { return UInt64(bucket) }
        let shift = UInt64(bucket / Self.subCount - 1)
        let first = UInt64(Self.subCount + bucket % Self.subCount) << shift
        return first + ((1 << shift) - 1)
    }
}

/// The contents of a histogram at one time.
package struct HistogramSnapshot: Hashable, Sendable {
    package var unit: Histogram.Unit
    /// By bucket index of `HistogramScale`. Empty before the first value, so that a scrape passes unused histograms quickly.
    package var counts: [UInt64]
    package var sum: UInt64

    package var count: UInt64 { self.counts.reduce(0, &+) }

    /// The quantile for `fraction` (0...1), with a relative error of 1/16; nil if the histogram is empty.
    package func quantile(_ fraction: Double) -> UInt64? {
        precondition((0...1).contains(fraction), "a quantile must be between 0 and 1")
        let total = self.count
        guard total > 0 else { return nil }
        let rank = max(1, UInt64((Double(total) * fraction).rounded(.up)))
        var seen: UInt64 = 0
        for (bucket, count) in self.counts.enumerated() {
            seen += count
            if seen >= rank { return HistogramScale.lastValue(of: bucket) }
        }
        return nil
    }

    /// The number of values up to `limit`, with an error of 1/16 of the limit.
    package func count(upTo limit: UInt64) -> UInt64 {
        let last = HistogramScale.bucket(of: limit)
        return self.counts.prefix(last + 1).reduce(0, &+)
    }
}
