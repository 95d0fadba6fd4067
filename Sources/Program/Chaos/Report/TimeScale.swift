/// Converts times of a run to positions in the picture, from 0 % at the start to 100 % at `end`. No side effects.
package struct TimeScale: Equatable {
    /// The last time in the picture, in seconds since the start of the workload; above 0.
    package let end: Double

    package init(end: Double) {
        self.end = max(0.001, end)
    }

    /// The position of a time in percent, limited to the picture.
    package func percent(_ moment: Double) -> Double {
        min(100, max(0, moment / self.end * 100))
    }

    /// The CSS properties `left` and `width` of a period.
    package func style(from begin: Double, to end: Double) -> String {
        let left = self.percent(begin)
        return "left:\(Figures.decimal(left, 3))%;width:\(Figures.decimal(max(0, self.percent(end) - left), 3))%"
    }

    /// 4 to 10 round times in seconds for the axis.
    package var ticks: [Double] {
        let steps: [Double] = [0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300]
        let step = steps.first { self.end / $0 <= 10 } ?? 600
        return Array(stride(from: 0, through: self.end, by: step))
    }
}
