/// Divides the memory of a node among everything that it keeps for clients. All budgets together take at most seven
/// eighths of it. The rest is for the program, the metadata and the connections.
///
/// The page cache has no share here, because the kernel takes it back when the process needs the memory.
package struct MemoryShares: Hashable, Sendable {
    package enum Budget: CaseIterable, Sendable {
        /// Large requests that the listeners of the broker, and those of the controller, are receiving.
        case brokerRequests, controllerRequests
        /// The receive buffers that all loops keep for reuse.
        case idleBuffers
        /// Appended records that wait for the writers of all log directories.
        case unwrittenRecords
        /// Records that a slow disk has read after their fetch was answered.
        case lateReads
        /// Records that wait until consumers read their sockets.
        case unsentRecords
        /// The keys of the compaction of local logs. The compaction in the object store gets as much.
        case compactionKeys
        /// Everything that is read from the object store for consumers.
        case storeReads
        /// Write-ahead objects that are being stored.
        case writeAheadObjects
        /// Write-ahead objects that a takeover has requested and not yet appended.
        case writeAheadReplay
        /// The segments that are being stored, for each of the three kinds of uploads.
        case uploads
        /// Parsed schemas in the cache. Those that requests keep get as much.
        case parsedSchemas
        /// The bodies of HTTP requests, and of large responses.
        case httpRequests, httpResponses
        /// What HTTP searches have fetched and not yet scanned. Other HTTP reads get as much.
        case httpFetches
        /// The records that HTTP reads have found.
        case httpMatches
        /// What the coordinator of tables knows about their files, and what their writers know about keys.
        case tableFiles, tableKeys

        /// The size in 256ths of the memory, the size beyond which more is of no use, and how many users get that much.
        fileprivate var share: (parts: Int, bytesMax: Int, users: Int) {
            switch self {
            case .brokerRequests: (32, .max, 1)
            case .controllerRequests: (2, .max, 1)
            case .idleBuffers: (6, .max, 1)
            case .unwrittenRecords: (16, .max, 1)
            case .lateReads: (4, 128 << 20, 1)
            case .unsentRecords: (4, 64 << 20, 1)
            case .compactionKeys: (4, 128 << 20, 2)
            case .storeReads: (12, 128 << 20, 1)
            case .writeAheadObjects: (12, 128 << 20, 1)
            case .writeAheadReplay: (4, 64 << 20, 1)
            case .uploads: (4, 128 << 20, 3)
            case .parsedSchemas: (8, 240 << 20, 2)
            case .httpRequests: (16, 128 << 20, 1)
            case .httpResponses: (16, 256 << 20, 1)
            case .httpFetches: (2, 256 << 20, 2)
            case .httpMatches: (8, 512 << 20, 1)
            case .tableFiles: (32, .max, 1)
            case .tableKeys: (16, .max, 1)
            }
        }
    }

    /// The limit of the node's control group, or the memory of its machine.
    package let totalBytes: Int

    /// So much memory that every budget with a largest useful size has it.
    package static let ample = MemoryShares(totalBytes: 32 << 30)

    package init(totalBytes: Int) {
        precondition(totalBytes >= 256, "each share needs a byte")
        self.totalBytes = totalBytes
    }

    /// The size of a budget in bytes.
    package subscript(budget: Budget) -> Int { min(self.totalBytes / 256 * budget.share.parts, budget.share.bytesMax) }

    /// What the budgets leave of the seven eighths. The jobs that write tables get it.
    package var remainingBytes: Int {
        Budget.allCases.reduce(self.totalBytes / 8 * 7) { $0 - self[$1] * $1.share.users }
    }
}
