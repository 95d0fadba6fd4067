import Core

/// Charts over the points of a day, as SVG.
struct DayChart {
    struct Series {
        var name: String
        var color: String
        /// One for each point; nil leaves a gap.
        var values: [Double?]
    }

    let report: DailyReport
    let calendar: ReportCalendar

    private static let (width, left, right) = (860.0, 66.0, 14.0)

    private func x(_ point: Double) -> String {
        (Self.left + (Self.width - Self.left - Self.right) * point / Double(max(1, self.report.points.count))).text(
            places: 1)
    }

    private func svg(_ label: String, height: Int, _ shapes: [String]) -> String {
        let hours = self.report.points.indices.filter { $0 % 12 == 0 }.map { index in
            #"<text x="\#(self.x(Double(index)))" y="\#(height - 4)" text-anchor="middle">"#
                + "\(self.calendar.clock(at: self.report.points[index].time))</text>"
        }
        return #"<svg viewBox="0 0 \#(Int(Self.width)) \#(height)" role="img" aria-label="\#(label)">"#
            + (shapes + hours).joined() + "</svg>"
    }

    /// A bar for each point, in the color of its availability.
    var availability: String {
        let width = ((Self.width - Self.left - Self.right) / Double(max(1, self.report.points.count)) - 1.6).text(
            places: 1)
        let (all, most, few, unknown) = ("#2f9e6e", "#e5a11b", "#d6453d", "#e3e7ec")
        let bars = self.report.points.enumerated().map { index, point in
            let color =
                point.availability.percent.map { $0 == 100 ? all : $0 >= 95 ? most : few } ?? unknown
            return #"<rect x="\#(self.x(Double(index)))" y="2" width="\#(width)" height="34" rx="2" fill="\#(color)">"#
                + "<title>\(self.calendar.clock(at: point.time)): \(point.availability.text)</title></rect>"
        }
        let name = #"<text x="\#(Self.left - 8)" y="23" text-anchor="end">probes</text>"#
        return Self.legend([("100 %", all), ("95 % or more", most), ("Below 95 %", few), ("Not measured", unknown)])
            + self.svg("Availability in each quarter of an hour", height: 58, [name] + bars)
    }

    /// Lines with a common axis, and their legend.
    func lines(_ label: String, _ series: [Series], unit: (Double) -> String) -> String {
        let (top, bottom) = (10.0, 146.0)
        let limit = Self.roundedUp(series.flatMap(\.values).compactMap(\.self).max() ?? 0)
        func y(_ value: Double) -> String { (bottom - (bottom - top) * value / limit).text(places: 1) }
        var shapes = [0, limit / 2, limit].map { value in
            ##"<path d="M\##(Self.left) \##(y(value))H\##(Self.width - Self.right)" stroke="#e3e7ec"/>"##
                + #"<text x="\#(Self.left - 8)" y="\#(y(value))" dy="4" text-anchor="end">\#(unit(value))</text>"#
        }
        for line in series {
            for run in line.values.indices.split(whereSeparator: { line.values[$0] == nil }) {
                let places = run.map { "\(self.x(Double($0) + 0.5)) \(y(line.values[$0] ?? 0))" }
                // A single point is drawn as a short dash.
                let path = run.count > 1 ? places.joined(separator: "L") : "\(places[0])m-3 0h6"
                shapes.append(
                    #"<path d="M\#(path)V\#(bottom)H\#(self.x(Double(run.lowerBound) + 0.5))Z" fill="\#(line.color)" opacity=".08"/>"#
                )
                shapes.append(
                    #"<path d="M\#(path)" fill="none" stroke="\#(line.color)" stroke-width="2" stroke-linejoin="round" stroke-linecap="round"/>"#
                )
            }
        }
        return Self.legend(series.map { ($0.name, $0.color) }) + self.svg(label, height: 168, shapes)
    }

    private static func legend(_ entries: [(name: String, color: String)]) -> String {
        let spans = entries.map { #"<span><i style="background:\#($0.color)"></i>\#($0.name)</span>"# }
        return #"<p class="legend">\#(spans.joined())</p>"#
    }

    /// The next number that begins with 2, 4, 6 or 10, so that its half is round too.
    private static func roundedUp(_ value: Double) -> Double {
        var magnitude = 1.0
        while magnitude * 10 < value, magnitude < 1e18 { magnitude *= 10 }
        return [2, 4, 6].map { $0 * magnitude }.first { $0 >= value } ?? 10 * magnitude
    }
}
