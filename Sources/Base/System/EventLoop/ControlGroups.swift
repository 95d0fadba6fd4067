import Glibc

/// The limits of this process in its control groups, version 1 or 2. Each is the smallest one of its group and of the groups
/// above it.
///
/// Source: cgroups(7), proc_pid_mountinfo(5).
package struct ControlGroups {
    private let text: (_ path: String) -> String?

    /// - Parameter text: returns the text of a file, or nil.
    package init(text: @escaping (_ path: String) -> String?) { self.text = text }

    static var current: ControlGroups {
        ControlGroups { path in
            do throws(SystemError) {
                return String(decoding: try InputFile.contents(of: path, bytesMax: 16 << 20), as: UTF8.self)
            } catch {
                // A group without the controller has no such file.
                return nil
            }
        }
    }

    /// The memory of the host in bytes, or the limit of this process if that is lower.
    package static var usableMemory: Int {
        min(sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE)), self.current.memoryBytes ?? .max)
    }

    /// The CPU quota in processors, rounded up; nil if there is none.
    package var processors: Int? {
        self.words(of: "cpu", unified: ["cpu.max"], separate: ["cpu.cfs_quota_us", "cpu.cfs_period_us"]).compactMap {
            guard $0.count == 2, let quota = Int($0[0]), let period = Int($0[1]), quota > 0, period > 0 else {
                return nil
            }
            return (quota - 1) / period + 1
        }.min()
    }

    /// The limit of memory, in which the page cache counts; nil if there is none.
    package var memoryBytes: Int? {
        self.words(of: "memory", unified: ["memory.max", "memory.high"], separate: ["memory.limit_in_bytes"])
            .joined().compactMap { Int($0) }.filter { $0 > 0 }.min()
    }

    /// The words in some files of a controller, for each group.
    private func words(of controller: Substring, unified: [String], separate: [String]) -> [[Substring]] {
        func lines(_ path: String) -> [Substring] { self.text(path)?.split(separator: "\n") ?? [] }
        func words(_ path: String) -> [Substring] { self.text(path)?.split(whereSeparator: \.isWhitespace) ?? [] }
        let groups = lines("/proc/self/cgroup").map {
            $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        }.filter { $0.count == 3 }
        var found: [[Substring]] = []
        for fields in lines("/proc/self/mountinfo").map({ $0.split(separator: " ") }) {
            let kind = Array(fields.dropFirst(6).drop { $0 != "-" }.dropFirst())
            guard kind.count >= 3 else { continue }
            let isUnified = kind[0] == "cgroup2"
            guard isUnified || kind[0] == "cgroup" && kind[2].split(separator: ",").contains(controller),
                let group = groups.first(where: {
                    isUnified ? $0[1].isEmpty : $0[1].split(separator: ",").contains(controller)
                })
            else { continue }
            for folder in Self.folders(of: group[2], mounted: fields[3], at: fields[4]) {
                found.append((isUnified ? unified : separate).flatMap { words("\(folder)/\($0)") })
            }
        }
        return found
    }

    /// The directories of `group` and of its visible ancestors. In a container, `root` is usually the group itself.
    private static func folders(of group: Substring, mounted root: Substring, at point: Substring) -> [String] {
        let (path, top) = (group.split(separator: "/"), root.split(separator: "/"))
        let below = path.starts(with: top) && !path.contains("..") ? Array(path.dropFirst(top.count)) : []
        return (0...below.count).map { ([point] + below.prefix($0)).joined(separator: "/") }
    }
}
