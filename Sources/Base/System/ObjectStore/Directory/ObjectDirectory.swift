import Core
import Glibc
import Synchronization

/// Objects as files below a directory that several processes share. All methods block; any thread may call them.
///
/// A put writes a file in `.incoming` and renames it. That folder is never removed, so if it vanishes, the volume was
/// unmounted, and what is left at the path is not the store.
package final class ObjectDirectory: Sendable {
    /// Logs that the file of an interrupted put was deleted.
    package typealias SweepReport = @Sendable (_ path: String, _ byteCount: Int64) -> Void

    private struct State {
        var hasSeenIncoming = false
        /// Folders whose own entries are known to be on the disk.
        var durableFolders: Set<String> = []
        var nextSweep: Instant?
    }

    private static let incoming = ".incoming"
    /// A file in `.incoming` of this age belongs to a dead process. If it does not, its put fails and is repeated.
    private static let abandonedAge = Interval.seconds(3600)
    /// The set is only a shortcut, and is emptied at this size.
    private static let durableFolderCountMax = 16_384
    /// A folder that is written all the time never gives two equal scans.
    private static let scanCountMax = 4

    private let root: String
    private let anchor: String?
    private let files: FileSystemPort
    private let clock: NodeClock
    private let swept: SweepReport?
    private let state = Mutex(State())

    /// - Parameters:
    ///   - anchor: a prefix with a slash at its end. Other keys cannot be put before one with this prefix, so that a
    ///     process that starts before the volume is mounted writes nothing below the mount point.
    ///   - swept: nil for a process without a log, which leaves the files of interrupted puts alone.
    package init(
        root: String, anchor: String? = nil, files: FileSystemPort, clock: NodeClock = .system,
        swept: SweepReport? = nil
    ) {
        self.swept = swept
        self.root = root
        self.anchor = anchor
        self.files = files
        self.clock = clock
    }

    /// Performs a request with valid keys, with the guarantees of `ObjectStore`.
    package func perform(_ request: ObjectRequest) -> Result<ObjectResponse, ObjectStoreError> {
        let key = request.subject
        do throws(FileSystemError) {
            var response: ObjectResponse? = ObjectResponse()
            switch request {
            case .put(_, let parts): try self.put(key, parts)
            case .get(_, let range): response = try self.get(key, range: range).map { ObjectResponse(bytes: $0) }
            case .list(_, let after, let countMin):
                response?.entries = try self.list(prefix: key, after: after ?? "", countMin: countMin)
            case .folders: response?.entries = try self.folders(prefix: key)
            case .delete(let keys): try self.delete(keys)
            }
            // Afterwards, so that an unmounted volume cannot pass for an empty store.
            _ = try self.requireMounted()
            return response.map { .success($0) } ?? .failure(.missing(key))
        } catch {
            if error.errno == ENOMEDIUM {
                let reason =
                    "the directory \(self.root) is missing or not mounted, or is not this cluster's store; "
                    + "mount or create it, or correct apus.cloud.store"
                return .failure(ObjectStoreError(.refused, key: key, reason))
            }
            let isLasting = [EACCES, EPERM, EROFS, ENOSPC, EDQUOT, EFBIG, ENOTDIR, EISDIR].contains(error.errno)
            return .failure(ObjectStoreError(isLasting ? .refused : .retriable, key: key, error.description))
        }
    }

    private func path(_ key: some StringProtocol) -> String { key.isEmpty ? self.root : "\(self.root)/\(key)" }

    /// The folder of a key or prefix without its last slash; empty for the root.
    private static func folder(of key: String) -> String { String(key[..<(key.lastIndex(of: "/") ?? key.startIndex)]) }

    /// - Returns: whether `.incoming` exists.
    private func requireMounted() throws(FileSystemError) -> Bool {
        let hadSeen = self.state.withLock { $0.hasSeenIncoming }
        if try self.files.attributes(self.path(Self.incoming)) != nil {
            self.state.withLock { $0.hasSeenIncoming = true }
            return true
        }
        guard !hadSeen, try self.files.attributes(self.root)?.isDirectory == true else {
            throw FileSystemError(.attributes, errno: ENOMEDIUM, path: self.root)
        }
        return false
    }

    // MARK: Writing

    private func put(_ key: String, _ parts: [ByteSlice]) throws(FileSystemError) {
        if let anchor = self.anchor, !key.hasPrefix(anchor), try self.files.attributes(self.path(anchor)) == nil {
            throw FileSystemError(.attributes, errno: ENOMEDIUM, path: self.root)
        }
        if try !self.requireMounted() { try self.createFolder(Self.incoming) }
        try self.sweepIfDue()
        let name = String(UInt64.random(in: .min ... .max), radix: 16)
        let temporary = self.path("\(Self.incoming)/\(name)")
        let file = try self.files.open(temporary, .createNew)
        do throws(FileSystemError) {
            var bytes = GatheredBytes()
            for part in parts { bytes.append(part) }
            try file.write(bytes, at: 0)
            withExtendedLifetime(parts) {}
            try file.synchronize()
            // The page cache is for the tails of logs.
            file.evict()
            try self.publish(temporary, as: key)
        } catch {
            try self.files.removeIfPresent(temporary)
            throw error
        }
    }

    private func publish(_ temporary: String, as key: String) throws(FileSystemError) {
        let folder = Self.folder(of: key)
        var isDurable = self.state.withLock { $0.durableFolders.contains(folder) }
        // A delete removes a folder when it is empty, so the folder can vanish between any two steps.
        for attemptsLeft in (0..<4).reversed() {
            do throws(FileSystemError) {
                if !isDurable { try self.createFolder(folder) }
                try self.files.rename(temporary, to: self.path(key))
                break
            } catch {
                guard error.errno == ENOENT, attemptsLeft > 0 else { throw error }
                isDurable = false
            }
        }
        try self.files.synchronizeDirectory(self.path(folder))
    }

    /// Creates a folder and its parents, and flushes their entries even if another process has created them.
    private func createFolder(_ folder: String) throws(FileSystemError) {
        var parent = self.root
        for part in folder.split(separator: "/") {
            _ = try Self.tolerating([EEXIST]) { () throws(FileSystemError) in
                try self.files.createDirectory("\(parent)/\(part)")
            }
            try self.files.synchronizeDirectory(parent)
            parent += "/\(part)"
        }
        self.state.withLock { state in
            if state.durableFolders.count >= Self.durableFolderCountMax { state.durableFolders = [] }
            state.durableFolders.insert(folder)
        }
    }

    /// Removes the files of puts that a crash has interrupted. They never were objects. Files with other names stay.
    private func sweepIfDue() throws(FileSystemError) {
        guard let swept = self.swept else { return }
        let now = self.clock.monotonic
        let isDue = self.state.withLock { state in
            if let next = state.nextSweep, now < next { return false }
            state.nextSweep = now + Self.abandonedAge
            return true
        }
        guard isDue else { return }
        let oldest = self.clock.wall.rawValue - Self.abandonedAge.milliseconds
        for entry in try self.files.list(self.path(Self.incoming)) {
            let path = self.path("\(Self.incoming)/\(entry.name)")
            guard UInt64(entry.name, radix: 16).map({ String($0, radix: 16) }) == entry.name,
                let file = try self.files.attributes(path), file.isRegularFile, file.modified < oldest
            else { continue }
            // Another process may be faster.
            let removal: Void? = try Self.tolerating([ENOENT]) { () throws(FileSystemError) in
                try self.files.remove(path)
            }
            if removal != nil { swept(path, file.size) }
        }
    }

    private func delete(_ keys: [String]) throws(FileSystemError) {
        for key in keys { try self.files.removeIfPresent(self.path(key)) }
        for var folder in Set(keys.map(Self.folder)).sorted() {
            _ = try Self.tolerating([ENOENT]) { () throws(FileSystemError) in
                try self.files.synchronizeDirectory(self.path(folder))
            }
            while !folder.isEmpty, try self.removeIfEmpty(folder) { folder = Self.folder(of: folder) }
        }
    }

    private func removeIfEmpty(_ folder: String) throws(FileSystemError) -> Bool {
        let removal: Void? = try Self.tolerating([ENOENT, ENOTEMPTY, EEXIST, EBUSY]) { () throws(FileSystemError) in
            try self.files.removeDirectory(self.path(folder))
        }
        if removal != nil { self.state.withLock { _ = $0.durableFolders.remove(folder) } }
        return removal != nil
    }

    // MARK: Reading

    private func get(_ key: String, range: Range<Int>?) throws(FileSystemError) -> ByteSlice? {
        // Opening a named pipe would block.
        guard try self.files.attributes(self.path(key))?.isRegularFile == true else { return nil }
        let opened = try Self.tolerating([ENOENT]) { () throws(FileSystemError) in
            try self.files.open(self.path(key), .readOnly)
        }
        guard let file = opened else { return nil }
        let whole = 0..<Int(try file.size())
        let wanted = range?.clamped(to: whole) ?? whole
        guard wanted.count <= ObjectStore.readBytesMax else {
            throw FileSystemError(.read, errno: EFBIG, path: file.path)
        }
        // Only whole blocks at an aligned address bypass the page cache.
        let block = OpenFile.blockBytes
        let skipped = wanted.lowerBound % block
        let length = (skipped + wanted.count + block - 1) / block * block
        let storage = ByteStorage(toFill: length + block)
        let start = block - Int(bitPattern: storage.base) % block
        let room = UnsafeMutableRawBufferPointer(start: storage.base + start, count: length)
        let count = try file.readUncached(into: room, at: Int64(wanted.lowerBound - skipped))
        file.evict()
        return ByteSlice(storage: storage, start: start + skipped, count: min(max(0, count - skipped), wanted.count))
    }

    /// A directory is not read in the order of its names, so one scan can miss both a key that is deleted and the higher
    /// key that was put before. The scan is repeated until two agree, and a key of any scan counts.
    private func list(prefix: String, after: String, countMin: Int) throws(FileSystemError) -> [ObjectEntry] {
        // A key that equals the prefix comes first, so the size of one object needs no scan.
        if countMin == 1, prefix > after, ObjectKey.isValid(prefix),
            let file = try self.files.attributes(self.path(prefix)), file.isRegularFile
        {
            return [ObjectEntry(key: prefix, size: Int(file.size))]
        }
        var found: Set<String> = []
        var previous: [String]?
        for _ in 0..<Self.scanCountMax {
            var keys: [String] = []
            try self.scan(Self.folder(of: prefix), prefix: prefix, after: after, into: &keys)
            if keys == previous { break }
            found.formUnion(keys)
            previous = keys
        }
        return try found.sorted().map { key throws(FileSystemError) in
            ObjectEntry(key: key, size: Int(try self.files.attributes(self.path(key))?.size ?? 0))
        }
    }

    private func scan(
        _ folder: String, prefix: String, after: String, into keys: inout [String]
    ) throws(FileSystemError) {
        for (key, isFolder) in try self.children(of: folder, prefix: prefix) {
            if isFolder {
                try self.scan(key, prefix: prefix, after: after, into: &keys)
            } else if key > after {
                keys.append(key)
            }
        }
    }

    private func folders(prefix: String) throws(FileSystemError) -> [ObjectEntry] {
        try self.children(of: Self.folder(of: prefix), prefix: prefix).filter(\.isFolder).map { $0.key + "/" }.sorted()
            .map { ObjectEntry(key: $0, size: 0) }
    }

    /// Files of other programs, such as `lost+found` and `.nfs0001`, are no objects.
    private func children(of folder: String, prefix: String) throws(FileSystemError) -> [(key: String, isFolder: Bool)]
    {
        let entries = try Self.tolerating([ENOENT, ENOTDIR]) { () throws(FileSystemError) in
            try self.files.list(self.path(folder))
        }
        return (entries ?? []).map { (folder.isEmpty ? $0.name : "\(folder)/\($0.name)", $0.isDirectory) }
            .filter { $0.0.utf8.starts(with: prefix.utf8) && ObjectKey.isValid($0.0) }
    }

    /// The result of `work`, or nil if it fails with one of `numbers`.
    private static func tolerating<Value>(
        _ numbers: [Int32], _ work: () throws(FileSystemError) -> Value
    ) throws(FileSystemError) -> Value? {
        do {
            return try work()
        } catch {
            guard numbers.contains(error.errno) else { throw error }
            return nil
        }
    }
}
