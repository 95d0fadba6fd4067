package import Core

/// A kind of store: a directory, an S3 bucket or a simulation. Only `ObjectStore` calls it.
package protocol ObjectStoreBackend: Sendable {
    /// - Parameter requestCount: the requests that were sent for it, with pages and repetitions. Clouds bill them.
    typealias Completion = @Sendable (Result<ObjectResponse, ObjectStoreError>, _ requestCount: Int) -> Void

    /// Begins a request with valid keys, without blocking. Any thread may call `completion`, once.
    func perform(_ request: ObjectRequest, lane: ObjectLane, completion: @escaping Completion)

    /// When a request that has not completed has last come closer to it, as by a page of a listing; nil if unknown.
    var lastProgress: Instant? { get }

    /// Drops the requests that have not begun. It does not wait for a store that hangs.
    func stop()
}

extension ObjectStoreBackend {
    package var lastProgress: Instant? { nil }
}

/// Requests wait only for others of their lane, because each lane has its own connections or threads.
package enum ObjectLane: Int, CaseIterable, Sendable {
    /// What producers wait for: write-ahead objects, notices and takeovers.
    case writeAhead
    /// Uploads, manifests and collection.
    case bulk
    /// What consumers wait for.
    case read
    /// Writing and merging the files of tables.
    case tables
    /// What readers of tables wait for.
    case tableReads
    /// The metadata of tables, which the commits of all brokers wait for.
    case tableCommits

    /// The most requests in flight. A takeover sends one for each partition and each write-ahead object at once.
    package var width: Int {
        switch self {
        case .writeAhead: 64
        case .bulk, .tableReads: 16
        case .read: 32
        case .tables, .tableCommits: 8
        }
    }

    /// Whether its threads give way to those that serve clients. Reading ahead copies as fast as the store delivers.
    package var isBackground: Bool { self != .writeAhead && self != .bulk && self != .tableCommits }
}

package enum ObjectRequest: Sendable {
    case put(key: String, parts: [ByteSlice])
    /// The range is not empty.
    case get(key: String, range: Range<Int>?)
    /// The response may end early once it has `countMin` entries.
    case list(prefix: String, after: String?, countMin: Int = .max)
    /// The response has the folders as entries of size 0.
    case folders(prefix: String)
    /// There is at least one key.
    case delete(keys: [String])

    package var operation: ObjectOperation {
        switch self {
        case .put: .put
        case .get: .get
        case .list, .folders: .list
        case .delete: .delete
        }
    }

    /// What an error names: the key, the first key or the prefix.
    package var subject: String {
        switch self {
        case .put(let key, _), .get(let key, _), .list(let key, _, _), .folders(let key): key
        case .delete(let keys): keys.first ?? ""
        }
    }
}

package enum ObjectOperation: String, CaseIterable, Sendable {
    case put, get, list, delete
}

/// The result of a request. What does not apply to the request is empty.
package struct ObjectResponse: Sendable {
    package var bytes: ByteSlice
    package var entries: [ObjectEntry]

    package init(bytes: ByteSlice = .empty, entries: [ObjectEntry] = []) {
        self.bytes = bytes
        self.entries = entries
    }
}

/// An object in a listing.
package struct ObjectEntry: Hashable, Sendable {
    package var key: String
    /// In bytes.
    package var size: Int

    package init(key: String, size: Int) {
        self.key = key
        self.size = size
    }
}
