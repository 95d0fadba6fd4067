/// The recently written logs of a disk, with the memory that each kept after its latest write.
struct KeepingLogs<Log: Hashable & Sendable>: Sendable {
    private var logs: [Log: (byteCount: Int, isIdle: Bool)] = [:]
    private(set) var byteCount = 0

    mutating func written(_ log: Log, keeping byteCount: Int) {
        let before = self.logs.updateValue((byteCount, false), forKey: log)
        self.byteCount += byteCount - (before?.byteCount ?? 0)
    }

    /// Removes the logs that were not written since the previous call, and returns them in no order.
    mutating func removeIdle() -> [Log] {
        let idle = self.logs.filter(\.value.isIdle).map(\.key)
        for log in idle { self.byteCount -= self.logs.removeValue(forKey: log)?.byteCount ?? 0 }
        self.logs = self.logs.mapValues { ($0.byteCount, true) }
        return idle
    }

    /// Returns the removed logs in no order.
    mutating func removeAll() -> [Log] { Array(exchange(&self, with: KeepingLogs()).logs.keys) }
}
