import Core
import Glibc

/// Metrics of the process, with the names that Prometheus clients use.
package enum ProcessMetrics {
    /// Registers memory, CPU time, open files and start time.
    package static func register(in registry: MetricRegistry) {
        registry.gauge("process_resident_memory_bytes", "Resident memory.") {
            Double(Self.residentBytes)
        }
        registry.counter("process_cpu_seconds_total", "CPU time of all threads.") {
            var time = timespec()
            clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
            return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
        }
        registry.gauge("process_open_fds", "Open file descriptors.") { Double(Self.openDescriptors()) }
        let start = Double(LogSink.now().rawValue) / 1000
        registry.gauge("process_start_time_seconds", "Start time of the process in seconds since 1970.") { start }
    }

    /// The resident memory of this process; 0 if the kernel does not report it.
    package static var residentBytes: Int { self.residentPages() * Int(sysconf(Int32(_SC_PAGESIZE))) }

    private static func residentPages() -> Int {
        guard let file = fopen("/proc/self/statm", "r") else { return 0 }
        defer { fclose(file) }
        var line = [CChar](repeating: 0, count: 128)
        guard fgets(&line, Int32(line.count), file) != nil else { return 0 }
        let fields = line.prefix { $0 != 0 }.split(separator: CChar(UInt8(ascii: " ")))
        guard fields.count > 1 else { return 0 }
        return Int(String(decoding: fields[1].map { UInt8(bitPattern: $0) }, as: UTF8.self)) ?? 0
    }

    private static func openDescriptors() -> Int {
        guard let directory = opendir("/proc/self/fd") else { return 0 }
        defer { closedir(directory) }
        var count = 0
        while readdir(directory) != nil { count += 1 }
        // Do not count ".", ".." and the descriptor of this directory.
        return max(0, count - 3)
    }
}
