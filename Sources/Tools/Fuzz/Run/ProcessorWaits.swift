import Chaos
import Foundation

/// How long the threads of a process were ready and had no processor (`/proc/PID/task/TID/schedstat`).
///
/// What a machine does besides must not look like a slow node: a wait counts without this part of it.
struct ProcessorWaits {
    private let folder: String
    private var noted: [String: Double] = [:]
    private var notedAt = ContinuousClock.now

    /// Notes are renewed this often, for each takes some files' reading.
    private static let interval = Duration.milliseconds(250)

    init(of process: NodeProcess) {
        self.folder = "/proc/\(process.pid)/task"
        self.noted = self.waits()
    }

    /// Begins anew, if it was not done just now.
    mutating func note() {
        guard ContinuousClock.now - self.notedAt > Self.interval else { return }
        self.noted = self.waits()
        self.notedAt = .now
    }

    /// The longest that one of the threads has waited since the last note, in seconds.
    var longest: Double {
        self.waits().map { thread, wait in wait - self.noted[thread, default: 0] }.max() ?? 0
    }

    private func waits() -> [String: Double] {
        var waits: [String: Double] = [:]
        do {
            for thread in try FileManager.default.contentsOfDirectory(atPath: self.folder) {
                let text = FileManager.default.contents(atPath: "\(self.folder)/\(thread)/schedstat") ?? Data()
                let fields = String(decoding: text, as: UTF8.self).split(separator: " ")
                // Time on a processor, time without one, and turns; in nanoseconds.
                if fields.count == 3, let wait = Double(fields[1]) { waits[thread] = wait / 1e9 }
            }
        } catch {
            // The process has ended, which its owner notices.
        }
        return waits
    }
}
