/// Combines the results of several runs of a scenario. No side effects.
package struct RunSeries: Equatable, Sendable {
    package private(set) var result: SeriesResult
    private var recoveries: [Double] = []
    private var recoveriesOfAll: [Double] = []

    package init(scenario: String, cluster: ClusterKind) {
        self.result = SeriesResult(scenario: scenario, cluster: cluster)
    }

    /// Adds a run.
    @discardableResult
    package mutating func add(_ run: RunResult) -> RunOutline {
        let longest = run.recoveries.map(\.longest)
        let outline = RunOutline(
            run: self.result.runs.count + 1, isGood: run.isGood, acknowledged: run.workload.acknowledged,
            lost: AnomalyWords.lost(run), duplicated: AnomalyWords.duplicated(run),
            reordered: AnomalyWords.reordered(run),
            clientErrors: run.workload.clientErrors, pauseMax: run.pauses.map(\.seconds).max() ?? 0,
            recoveryMax: longest.contains(nil) ? nil : longest.compactMap(\.self).max() ?? 0)
        self.result.runs.append(outline)
        self.recoveries += run.recoveries.flatMap(\.seconds).compactMap(\.self)
        self.recoveriesOfAll += longest.compactMap(\.self)
        self.result.recovery = Percentiles(self.recoveries)
        self.result.recoveryOfAll = Percentiles(self.recoveriesOfAll)
        return outline
    }
}
