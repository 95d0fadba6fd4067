import Core
import Inspection
import System

/// Makes the reports of days that have no stored one, from the history. Runs on the service loop.
final class ReportMaker: @unchecked Sendable {
    // Unchecked: mutable state is accessed on the service loop only.

    /// The figures of a day so far, and where further ones will be.
    private final class Day {
        var figures: DayFigures
        var next: HistoryLog.Start
        var askedAt: Instant

        init(_ figures: DayFigures, now: Instant) {
            self.figures = figures
            self.next = .time(figures.span.lowerBound)
            self.askedAt = now
        }
    }

    let calendar: ReportCalendar
    private let history: HistoryLog
    private let loop: EventLoop
    private let clusterID: String
    private let probeInterval: Interval
    /// Today, while it is asked for, so that each report reads only what is new.
    private var today: Day?

    private static let idleMax = Interval.seconds(600)

    init(calendar: ReportCalendar, history: HistoryLog, loop: EventLoop, clusterID: String, probeInterval: Interval) {
        self.calendar = calendar
        self.history = history
        self.loop = loop
        self.clusterID = clusterID
        self.probeInterval = probeInterval
    }

    func forgetIfIdle() {
        if let today = self.today, self.loop.now - today.askedAt > Self.idleMax { self.today = nil }
    }

    func make(
        _ date: CivilDate, state: InspectorState, target: AvailabilityTarget?,
        completion: @escaping HistoryLog.Completion<DailyReport>
    ) {
        let now = self.loop.clock.wall
        let known = self.today.flatMap { $0.figures.date == date ? $0 : nil }
        let day = known ?? Day(DayFigures(date, in: self.calendar, interval: self.probeInterval), now: self.loop.now)
        let span = day.figures.span
        day.askedAt = self.loop.now
        if span.contains(now) { self.today = day }
        self.history.read(HistoryKind.round.partition, from: day.next) { _, time in
            span.contains(time)
        } visit: {
            day.figures.add($0)
        } completion: { result in
            switch result {
            case .success(let next): day.next = next
            case .failure(let error): return completion(.failure(error))
            }
            self.history.scan(.finding, span.lowerBound..<Timestamp(.max)) { result in
                completion(
                    result.map { records in
                        day.figures.report(
                            clusterID: self.clusterID, origins: state.progress.origins, target: target,
                            findings: records.compactMap { Finding(json: $0.value) } + state.resolved + state.findings,
                            at: now)
                    })
            }
        }
    }
}
