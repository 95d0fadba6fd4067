package import Administration
import Client
import Configuration
package import Core

/// One report of `apus top`, as lines for a screen, as text or as JSON. Columns keep their width when numbers change.
package struct TopPage: Sendable {
    private let activity: ClusterActivity
    private let time: Timestamp

    /// A table. Its first column is a name, the others are aligned to the right.
    private struct Section {
        var name: String
        var columns: [(title: String, width: Int)]
        var count: Int
        /// Formats a row. Only the rows that are shown are formatted.
        var row: (Int) -> (name: String, cells: [String], style: ScreenLine.Style)
    }

    private static let nameWidthMin = 12
    /// In wider tables, the eye loses the row between a name and its numbers.
    private static let tableWidthMax = 96
    /// The rows of a table in a report that is not for a screen.
    private static let textRowsMax = 20

    package init(_ activity: ClusterActivity, at time: Timestamp) {
        self.activity = activity
        self.time = time
    }

    /// At most `height` lines. Sections share the rows, and the last columns give way in a narrow terminal.
    ///
    /// - Parameter error: why this page is out of date.
    package func lines(width: Int, height: Int, error: String? = nil) -> [ScreenLine] {
        var lines = self.heading(error: error)
        let sections = self.sections
        var rows = sections.map { _ in 0 }
        var free = height - lines.count - 2 * sections.count
        // The brokers come first, with up to half of the rows.
        rows[0] = max(min(sections[0].count, free / 2), 0)
        free -= rows[0]
        while free > 0,
            let index = rows.indices.filter({ rows[$0] < sections[$0].count }).min(by: { rows[$0] < rows[$1] })
        {
            rows[index] += 1
            free -= 1
        }
        for (section, count) in zip(sections, rows) { lines += Self.lines(of: section, rows: count, width: width) }
        return Array(lines.prefix(max(height, 0)))
    }

    /// All brokers, and the first topics, groups and moves. Names are not shortened to fit.
    package var text: String {
        let tables = self.sections.enumerated().flatMap { index, section in
            let rows = index == 0 ? section.count : min(section.count, Self.textRowsMax)
            return Self.lines(of: section, rows: rows, width: nil)
        }
        return (self.heading(error: nil) + tables).map { $0.text + "\n" }.joined()
    }

    /// The metadata shows a broker that hangs only when it is fenced.
    private var silentCount: Int {
        self.activity.sample.overview.brokers.count { !$0.isFenced && self.activity.brokers[$0.endpoint.node] == nil }
    }

    private var condition: ClusterOverview.Condition {
        let known = self.activity.sample.overview.condition
        return known == .healthy && self.silentCount > 0 ? .degraded : known
    }

    private func heading(error: String?) -> [ScreenLine] {
        let (overview, total) = (self.activity.sample.overview, self.activity.total)
        let clock = "\(UTCTime(self.time).clock) UTC"
        let nodes = overview.nodeSummary + (self.silentCount > 0 ? ", \(self.silentCount) silent" : "")
        let style: ScreenLine.Style =
            switch self.condition {
            case .healthy: .bold
            case .degraded: .warning
            case .impaired, .down: .alarm
            }
        var load = "In: \(self.records(total)) records/s"
        if let stored = total.storedBytes { load += ", \(self.bytes(total))/s   Stored: \(AdminOutput.size(stored))" }
        let first =
            error.map { ScreenLine("No update since \(clock): \($0)", .alarm) }
            ?? ScreenLine("\(clock)  \(self.condition.rawValue)  \(nodes)  \(overview.clusterID)", style)
        return [first, ScreenLine(overview.partitionSummary), ScreenLine(load)]
    }

    private var sections: [Section] {
        [self.brokers] + [self.topics, self.groups, self.moves].filter { $0.count > 0 }
    }

    private var brokers: Section {
        let brokers = self.activity.sample.overview.brokers
        let columns = [
            ("State", 6), ("Leaders", 7), ("Replicas", 8), ("Behind", 6), ("Records/s", 9), ("Bytes/s", 8),
            ("Stored", 8), ("Free", 8),
        ]
        return Section(name: "Broker", columns: columns, count: brokers.count) { index in
            let (broker, node) = (brokers[index], brokers[index].endpoint.node)
            let load = self.activity.brokers[node]
            let state = broker.isFenced ? "down" : load == nil ? "silent" : "up"
            let cells = [
                state, "\(broker.leaders)", "\(broker.replicas)", "\(broker.outOfSync)", self.records(load),
                self.bytes(load), Self.size(load?.storedBytes),
                Self.size(self.activity.sample.reports[node]?.disks?.freeBytes),
            ]
            let name = "\(node)" + (broker.endpoint.rack.map { " \($0)" } ?? "")
            return (name, cells, state != "up" ? .alarm : broker.outOfSync > 0 ? .warning : .plain)
        }
    }

    private var topics: Section {
        let topics = self.activity.topics
        let columns = [("Partitions", 10), ("Records/s", 9), ("Bytes/s", 8), ("Stored", 8)]
        return Section(name: "Topic", columns: columns, count: topics.count) { index in
            let (topic, load) = (topics[index], topics[index].load)
            let cells = ["\(topic.partitionCount)", self.records(load), self.bytes(load), Self.size(load.storedBytes)]
            return (topic.name, cells, .plain)
        }
    }

    private var groups: Section {
        let groups = self.activity.groups
        let columns = [("Lag", 10), ("Change/s", 9), ("Read/s", 8), ("State", 11)]
        return Section(name: "Group", columns: columns, count: groups.count) { index in
            let group = groups[index]
            let change = (group.lagPerSecond >= 0.5 ? "+" : "") + AdminOutput.number(group.lagPerSecond)
            let cells = [
                AdminOutput.number(Double(group.lag)), self.rate(change),
                self.rate(AdminOutput.number(group.recordsPerSecond)),
                group.state.hasSuffix("Rebalance") ? "Rebalancing" : group.state,
            ]
            return (group.id, cells, .plain)
        }
    }

    private var moves: Section {
        let moves = self.activity.moves
        let columns = [("Progress", 17), ("Size", 8), ("From", 9), ("To", 9)]
        return Section(name: "Moving", columns: columns, count: moves.count) { index in
            let move = moves[index]
            let cells = [
                move.bytes.map { AdminOutput.bar($0.copied, of: $0.total, width: 10) } ?? "-",
                Self.size(move.bytes?.total), AdminOutput.text(move.source), AdminOutput.text(move.target),
            ]
            return (move.partition.description, cells, .plain)
        }
    }

    /// An empty line, the titles and `rows` rows.
    ///
    /// - Parameter width: nil if there is no limit.
    private static func lines(of section: Section, rows: Int, width: Int?) -> [ScreenLine] {
        let shown = (0..<rows).map(section.row)
        let title = section.name + (rows < section.count ? " (\(rows) of \(section.count))" : "")
        var columns = section.columns
        func room(_ width: Int) -> Int { width - columns.reduce(0) { $0 + $1.width + 1 } }
        let least = max(Self.nameWidthMin, title.count)
        while let width, columns.count > 1, room(width) < least { columns.removeLast() }
        let nameWidth =
            width.map { max(room(min($0, Self.tableWidthMax)), least) }
            ?? (shown.map(\.name.printable.count) + [title.count]).max() ?? 0
        func line(_ name: String, _ cells: [String], _ style: ScreenLine.Style) -> ScreenLine {
            let whole = name.printable
            var text = whole.count > nameWidth ? "\(whole.prefix(nameWidth - 2)).." : whole
            text += String(repeating: " ", count: max(nameWidth - text.count, 0))
            for (column, cell) in zip(columns, cells) {
                text += String(repeating: " ", count: max(column.width - cell.count, 0) + 1) + cell
            }
            return ScreenLine(text, style)
        }
        return [ScreenLine(""), line(title, columns.map(\.title), .bold)]
            + shown.map { line($0.name, $0.cells, $0.style) }
    }

    private func rate(_ text: String) -> String { self.activity.span > .zero ? text : "-" }

    private func records(_ load: ClusterActivity.Load?) -> String {
        load.map { self.rate(AdminOutput.number($0.recordsPerSecond)) } ?? "-"
    }

    private func bytes(_ load: ClusterActivity.Load?) -> String {
        guard let load, load.storedBytes != nil else { return "-" }
        return self.rate(AdminOutput.size(load.bytesPerSecond))
    }

    private static func size(_ bytes: Int64?) -> String { bytes.map { AdminOutput.size($0) } ?? "-" }

    // MARK: JSON

    /// Everything. Unknown values are null.
    package var json: JSONValue {
        let activity = self.activity
        let topics = activity.topics.map { topic in
            let name = JSONValue.Member(name: "topic", value: .string(topic.name))
            let count = JSONValue.Member(name: "partitionCount", value: .integer(Int64(topic.partitionCount)))
            return JSONValue.object([name, count] + Self.members(topic.load))
        }
        let groups = activity.groups.map { group in
            JSONValue.object([
                "group": .string(group.id), "state": .string(group.state), "lag": .integer(group.lag),
                "lagPerSecond": .double(group.lagPerSecond), "recordsPerSecond": .double(group.recordsPerSecond),
            ])
        }
        let moves = ReassignReport(progress: ReassignmentProgress(activity.moves)).json["partitions"] ?? .null
        let overview = activity.sample.overview.members(condition: self.condition) { node in
            let free = AdminOutput.json(count: activity.sample.reports[node]?.disks?.freeBytes)
            return Self.members(activity.brokers[node]) + [.init(name: "freeBytes", value: free)]
        }
        let times: [JSONValue.Member] = [
            .init(name: "timeMs", value: .integer(self.time.rawValue)),
            .init(name: "spanMs", value: .integer(activity.span.milliseconds)),
        ]
        let lists: [JSONValue.Member] = [
            .init(name: "topics", value: .array(topics)), .init(name: "groups", value: .array(groups)),
            .init(name: "moves", value: moves),
        ]
        return .object(times + overview + Self.members(activity.total) + lists)
    }

    private static func members(_ load: ClusterActivity.Load?) -> [JSONValue.Member] {
        [
            .init(name: "recordsPerSecond", value: load.map { .double($0.recordsPerSecond) } ?? .null),
            .init(name: "bytesPerSecond", value: load?.storedBytes == nil ? .null : .double(load?.bytesPerSecond ?? 0)),
            .init(name: "storedBytes", value: AdminOutput.json(count: load?.storedBytes)),
        ]
    }
}
