/// The CPU quota of this process in its control groups, version 1 or 2.
///
/// Source: cgroups(7), proc_pid_mountinfo(5).
package enum ProcessorQuota {
    /// The quota in processors, rounded up; nil if there is none.
    static var current: Int? {
        self.processors { path in
            do throws(SystemError) {
                return String(decoding: try InputFile.contents(of: path, bytesMax: 16 << 20), as: UTF8.self)
            } catch {
                // A group without the controller has no such file.
                return nil
            }
        }
    }

    /// The smallest quota of the process's group and of the groups above it.
    ///
    /// - Parameter text: returns the text of a file, or nil.
    package static func processors(text: (_ path: String) -> String?) -> Int? {
        func lines(_ path: String) -> [Substring] { text(path)?.split(separator: "\n") ?? [] }
        func words(_ path: String) -> [Substring] { text(path)?.split(whereSeparator: \.isWhitespace) ?? [] }
        let groups = lines("/proc/self/cgroup").map {
            $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        }.filter { $0.count == 3 }
        var quotas: [Int] = []
        for fields in lines("/proc/self/mountinfo").map({ $0.split(separator: " ") }) {
            let kind = Array(fields.dropFirst(6).drop { $0 != "-" }.dropFirst())
            guard kind.count >= 3 else { continue }
            let isUnified = kind[0] == "cgroup2"
            guard isUnified || kind[0] == "cgroup" && kind[2].split(separator: ",").contains("cpu"),
                let group = groups.first(where: {
                    isUnified ? $0[1].isEmpty : $0[1].split(separator: ",").contains("cpu")
                })
            else { continue }
            for folder in self.folders(of: group[2], mounted: fields[3], at: fields[4]) {
                let limit =
                    isUnified
                    ? words("\(folder)/cpu.max")
                    : words("\(folder)/cpu.cfs_quota_us") + words("\(folder)/cpu.cfs_period_us")
                guard limit.count == 2, let quota = Int(limit[0]), let period = Int(limit[1]), quota > 0, period > 0
                else { continue }
                quotas.append((quota - 1) / period + 1)
            }
        }
        return quotas.min()
    }

    /// The directories of `group` and of its visible ancestors. In a container, `root` is usually the group itself.
    private static func folders(of group: Substring, mounted root: Substring, at point: Substring) -> [String] {
        let (path, top) = (group.split(separator: "/"), root.split(separator: "/"))
        let below = path.starts(with: top) && !path.contains("..") ? Array(path.dropFirst(top.count)) : []
        return (0...below.count).map { ([point] + below.prefix($0)).joined(separator: "/") }
    }
}
