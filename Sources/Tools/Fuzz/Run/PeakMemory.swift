import Chaos
import Foundation

/// How much resident memory a process takes for a moment, as the kernel notes it (proc(5), `clear_refs`).
struct PeakMemory {
    private let pid: Int32
    private var before = 0

    init(of process: NodeProcess) {
        self.pid = process.pid
        _ = self.growth()
    }

    /// The bytes by which the process has been larger since the last call than it was then.
    mutating func growth() -> Int {
        let growth = self.bytes("VmHWM:") - self.before
        // The peak begins anew with what is resident now.
        FileHandle(forWritingAtPath: "/proc/\(self.pid)/clear_refs")?.write(Data("5".utf8))
        self.before = self.bytes("VmHWM:")
        return growth
    }

    private func bytes(_ name: String) -> Int {
        let status = FileManager.default.contents(atPath: "/proc/\(self.pid)/status") ?? Data()
        let line = String(decoding: status, as: UTF8.self).split(separator: "\n").first { $0.hasPrefix(name) }
        return (line?.split(whereSeparator: \.isWhitespace).dropFirst().first.flatMap { Int($0) } ?? 0) << 10
    }
}
