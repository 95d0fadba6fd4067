package import Configuration
import Core
package import Replication
package import System

extension ThroughputPlan {
    /// Reads the time zones of the schedules, so it blocks on the disk.
    package init(_ configuration: ThroughputConfiguration, zonesIn files: FileSystemPort) {
        var zones: [String: TimeZoneRules] = [:]
        for name in Set(configuration.schedules.map(\.zone)).subtracting(["UTC"]).sorted() {
            guard let systemPath = TimeZoneRules.path(of: name) else { continue }
            let path = BundledFiles.fallback(for: systemPath) ?? systemPath
            do {
                guard let file = try files.contents(of: path, maxBytes: TimeZoneRules.fileBytesMax) else { continue }
                zones[name] = try TimeZoneRules(file: file.array)
            } catch {
                // `ignoredSchedules` reports it.
                continue
            }
        }
        self.init(configuration, zones: zones)
    }
}
