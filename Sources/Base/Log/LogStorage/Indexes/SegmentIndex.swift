import Glibc
import System
import Wire

/// An index file. The newest entries are in memory while its segment is active; others are read from the file.
///
/// New entries are written in groups, so that most appends need no additional system call. If the process is killed,
/// the last group is lost, but recovery rebuilds the indexes of unflushed segments anyway.
///
/// States: appending -> closed (`close`), closed -> appending (`reopen`, when a log is opened and after a truncation).
struct SegmentIndex<Entry: IndexEntry>: Sendable {
    /// The number of entries that are written together.
    private static var unwrittenMax: Int { 64 }

    /// The minimum number of entries in memory; the maximum is twice as many. Enough for reads near the end.
    private static var inMemoryMin: Int { 1024 }

    let slot: FileSlot
    /// The entries from `memoryStart` on; empty in a closed index.
    private var entries: [Entry]
    /// Earlier entries are only in the file.
    private var memoryStart: Int
    private var isClosed: Bool
    /// The number of entries in the file.
    private var writtenCount: Int
    private(set) var count: Int
    /// Whether the file has all entries and nothing else.
    private var isExact = false
    /// Nil if there are no entries, or if this is only a view of the file.
    private(set) var last: Entry?

    /// Creates an empty index. The file is created when the first entries are written.
    init(empty slot: FileSlot) {
        self.slot = slot
        self.entries = []
        self.memoryStart = 0
        self.isClosed = false
        self.writtenCount = 0
        self.count = 0
        self.last = nil
    }

    /// Creates an empty index and truncates an existing file.
    init(emptying slot: FileSlot) throws(FileSystemError) {
        self.init(empty: slot)
        try slot.create().truncate(to: 0)
    }

    /// Opens the index in a file of `fileSize` bytes as closed.
    ///
    /// Entries that are out of order are ignored, such as the zeros that Kafka preallocates.
    init(closed slot: FileSlot, fileSize: Int64) throws(FileSystemError) {
        self.init(empty: slot)
        self.isClosed = true
        self.memoryStart = .max
        self.count = Int(fileSize) / Entry.size
        guard self.count > 0 else {
            self.memoryStart = 0
            self.isExact = fileSize == 0
            return
        }
        let last = try self.entry(at: self.count - 1)
        let before = self.count > 1 ? try self.entry(at: self.count - 2) : nil
        // An entry with a negative number may follow another.
        if last.mayBeFirst, before.map({ last.follows($0) }) ?? true {
            self.last = last
        } else {
            let valid = try self.readAll()
            self.count = valid.count
            self.last = valid.last
        }
        self.writtenCount = self.count
        self.memoryStart = self.count
        self.isExact = Int64(self.count * Entry.size) == fileSize
    }

    /// The entry at `index`, from memory or from the file.
    private func entry(at index: Int) throws(FileSystemError) -> Entry {
        if index >= self.memoryStart { return self.entries[index - self.memoryStart] }
        let file = try self.slot.file()
        // Large enough for both kinds of entries.
        var bytes: (UInt64, UInt64) = (0, 0)
        return try SegmentIndex.read(file, index: index, into: &bytes)
    }

    private static func read(
        _ file: OpenFile, index: Int, into bytes: inout (UInt64, UInt64)
    ) throws(FileSystemError) -> Entry {
        let outcome = withUnsafeMutableBytes(of: &bytes) { buffer -> Result<Entry, FileSystemError> in
            let piece = UnsafeMutableRawBufferPointer(rebasing: buffer[0..<Entry.size])
            do throws(FileSystemError) {
                let length = try file.read(into: piece, at: Int64(index * Entry.size))
                guard length == Entry.size, let start = piece.baseAddress else {
                    return .failure(FileSystemError(.read, errno: EIO, path: file.path))
                }
                return .success(Entry(reading: start))
            } catch {
                return .failure(error)
            }
        }
        return try outcome.get()
    }

    /// The valid entries of the file.
    private func readAll() throws(FileSystemError) -> [Entry] {
        let bytes = try self.slot.file().readSlice(at: 0, count: self.count * Entry.size)
        var entries: [Entry] = []
        for index in 0..<bytes.count / Entry.size {
            let entry = Entry(reading: bytes.pointer + index * Entry.size)
            guard entries.last.map({ entry.follows($0) }) ?? entry.mayBeFirst else { break }
            entries.append(entry)
        }
        return entries
    }

    /// The last entry for which `isNotAfter` is true. It must be true for a prefix of the entries.
    func lastEntry(where isNotAfter: (Entry) -> Bool) throws(FileSystemError) -> (index: Int, entry: Entry)? {
        if let known = self.lastEntryInMemory(where: isNotAfter) { return known.entry.map { (known.index, $0) } }
        return try self.search(isNotAfter) { (index) throws(FileSystemError) in try self.entry(at: index) }
    }

    /// Like `lastEntry`, but returns nil if it would have to read the file.
    func lastEntryInMemory(where isNotAfter: (Entry) -> Bool) -> (index: Int, entry: Entry?)? {
        if self.count == 0 { return (-1, nil) }
        if let last = self.last, isNotAfter(last) { return (self.count - 1, last) }
        guard self.memoryStart == 0 || self.entries.first.map(isNotAfter) ?? false else { return nil }
        let found = self.search(isNotAfter, from: self.memoryStart) { self.entries[$0 - self.memoryStart] }
        return (found?.index ?? -1, found?.entry)
    }

    /// A view of the entries in the file.
    var inFile: SegmentIndex {
        var index = self
        index.entries = []
        index.isClosed = true
        index.count = self.memoryStart
        index.last = nil
        return index
    }

    private func search<Failure: Error>(
        _ isNotAfter: (Entry) -> Bool, from start: Int = 0, _ entry: (Int) throws(Failure) -> Entry
    ) throws(Failure) -> (index: Int, entry: Entry)? {
        var low = start
        var high = self.count
        var found: Entry?
        while low < high {
            let middle = (low + high) / 2
            let candidate = try entry(middle)
            if isNotAfter(candidate) {
                found = candidate
                low = middle + 1
            } else {
                high = middle
            }
        }
        return found.map { (low - 1, $0) }
    }

    /// The entry after the one at `index`, or nil at the end.
    func entry(after index: Int) throws(FileSystemError) -> Entry? {
        index + 1 < self.count ? try self.entry(at: index + 1) : nil
    }
}

// MARK: Changes

extension SegmentIndex {
    /// Adds an entry, which must follow the last one.
    ///
    /// The entry is only in memory when this returns. Entries are written to the page cache in groups.
    mutating func append(_ entry: Entry, through changes: FileChanges = .immediate) throws(FileSystemError) {
        precondition(!self.isClosed, "the index is closed")
        precondition(
            self.last.map { entry.follows($0) } ?? entry.mayBeFirst, "index entries must be in ascending order")
        self.entries.append(entry)
        self.count += 1
        self.last = entry
        if self.count - self.writtenCount >= Self.unwrittenMax { try self.write(through: changes) }
        if self.entries.count >= 2 * Self.inMemoryMin {
            self.entries.removeFirst(Self.inMemoryMin)
            self.memoryStart += Self.inMemoryMin
        }
    }

    /// Writes all entries to the page cache. They survive `kill -9` once `changes` are settled, and a power loss after the file
    /// was synchronized.
    mutating func write(through changes: FileChanges = .immediate) throws(FileSystemError) {
        guard !self.isClosed else { return }
        try changes.create(self.slot)
        guard self.writtenCount < self.count else { return }
        let bytes = ByteStorage(capacity: (self.count - self.writtenCount) * Entry.size)
        for index in self.writtenCount..<self.count {
            self.entries[index - self.memoryStart].write(to: bytes.base + (index - self.writtenCount) * Entry.size)
        }
        try changes.write(
            [ByteSlice(storage: bytes, start: 0, count: bytes.capacity)], to: self.slot,
            at: self.writtenCount * Entry.size)
        self.writtenCount = self.count
    }

    /// Writes all entries, truncates the file to them and releases the memory. Has the same durability as `write`.
    mutating func close(through changes: FileChanges = .immediate) throws(FileSystemError) {
        guard !self.isClosed else { return }
        try self.write(through: changes)
        let (slot, size) = (self.slot, Int64(self.count * Entry.size))
        try changes.add(to: [slot]) { () throws(FileSystemError) in try slot.file().truncate(to: size) }
        self.entries = []
        self.memoryStart = self.count
        self.isClosed = true
        self.isExact = true
    }

    /// Reopens a closed index for appending. Truncates the file to its valid entries.
    mutating func reopen() throws(FileSystemError) {
        guard self.isClosed else { return }
        self.isClosed = false
        if self.isExact { return }
        try self.slot.create().truncate(to: Int64(self.count * Entry.size))
    }

    /// Removes the entries for which `isKept` is false. It must be true for a prefix of the entries.
    mutating func truncate(keeping isKept: (Entry) -> Bool) throws(FileSystemError) {
        try self.reopen()
        let kept = try self.lastEntry(where: isKept)
        self.count = kept.map { $0.index + 1 } ?? 0
        self.last = kept?.entry
        self.memoryStart = min(self.memoryStart, self.count)
        self.entries.removeLast(min(self.entries.count, self.memoryStart + self.entries.count - self.count))
        self.writtenCount = min(self.writtenCount, self.count)
        try self.slot.create().truncate(to: Int64(self.writtenCount * Entry.size))
    }
}
