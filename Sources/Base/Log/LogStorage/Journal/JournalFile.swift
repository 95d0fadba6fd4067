import System
import Wire

/// One of the two files of a `DiskJournal`: a sequence of commits, each in whole blocks. Not thread-safe.
///
/// Format of a block, big-endian: the CRC-32C of the rest of the block (4 bytes), the version (2), the size of the payload (2),
/// the generation (8), its own number (4), the number of its commit's first block (4), the number after its commit's last
/// block (4), and the payload.
///
/// A file is written again and again, each time in a higher generation, so that a commit allocates no space. Block 0 is an
/// empty commit that begins the generation. In place of a payload it has the number of the file's flushed blocks (4), which
/// reveals a file that was cut short. Records never stand at the start of a block, so none can pass for a commit.
struct JournalFile: ~Copyable {
    /// What a file holds.
    struct Contents {
        var generation: Int64
        /// The payloads of the complete commits, in order.
        var commits: [ByteSlice]
    }

    private struct Block {
        let generation: Int64
        let commit: Range<Int>
        let payload: ByteSlice
        /// The file has at least so many blocks. Only block 0 tells it.
        let fileBlockCount: Int
    }

    static let blockBytes = OpenFile.blockBytes
    private static let headerBytes = 28
    private static let payloadBytes = Self.blockBytes - Self.headerBytes
    private static let version: Int16 = 0
    /// A flush that extends a file also waits for the file system's own journal, so a file grows by up to so many blocks.
    private static let growthBlocksMax = 64

    private let file: OpenFile
    private(set) var generation: Int64 = 0
    /// The number of the next block.
    private var end = 0
    private var blockCount = 1
    private var buffer = ByteStorage(capacity: 0)

    private init(_ file: OpenFile) { self.file = file }

    /// Creates a file. It survives a power loss once its directory is synchronized.
    static func create(_ path: String, generation: Int64, _ fileSystem: FileSystemPort) throws(FileSystemError) -> Self
    {
        var created = JournalFile(try fileSystem.open(path, .createNew))
        created.file.bypassCache()
        try created.begin(generation)
        return created
    }

    /// The size of the commits of this generation.
    var byteCount: Int { self.end * Self.blockBytes }

    /// Gives up all commits. That survives a power loss when this returns.
    mutating func begin(_ generation: Int64) throws(FileSystemError) {
        precondition(generation > self.generation, "old blocks would pass for new ones")
        self.generation = generation
        self.end = 1
        try self.writeFirstBlock()
    }

    /// Appends a commit, which survives a power loss when this returns. A power loss during the call keeps or drops all of it.
    mutating func commit(_ payload: UnsafeRawBufferPointer) throws(FileSystemError) {
        let commit = self.end..<self.end + max(1, (payload.count + Self.payloadBytes - 1) / Self.payloadBytes)
        let growth = commit.upperBound > self.blockCount ? min(self.blockCount, Self.growthBlocksMax) : 0
        try self.write(payload, as: commit, growth: growth)
        self.end = commit.upperBound
        guard self.end > self.blockCount else { return }
        // Only after the flush, or a power loss could leave the file shorter than block 0 says.
        self.blockCount = self.end + growth
        try self.writeFirstBlock()
    }

    private mutating func writeFirstBlock() throws(FileSystemError) {
        try self.write(UnsafeRawBufferPointer(start: nil, count: 0), as: 0..<1, growth: 0)
    }

    /// Writes and flushes the blocks of a commit, followed by `growth` empty ones.
    private mutating func write(_ payload: UnsafeRawBufferPointer, as commit: Range<Int>, growth: Int)
        throws(FileSystemError)
    {
        let blocks = self.room(for: commit.count + growth)
        blocks.initializeMemory(as: UInt8.self, repeating: 0)
        for (index, number) in commit.enumerated() {
            let block = UnsafeMutableRawBufferPointer(
                rebasing: blocks[(index * Self.blockBytes)...].prefix(Self.blockBytes))
            let part = UnsafeRawBufferPointer(
                rebasing: payload.dropFirst(index * Self.payloadBytes).prefix(Self.payloadBytes))
            block.storeBytes(of: Self.version.bigEndian, toByteOffset: 4, as: Int16.self)
            block.storeBytes(of: Int16(part.count).bigEndian, toByteOffset: 6, as: Int16.self)
            block.storeBytes(of: self.generation.bigEndian, toByteOffset: 8, as: Int64.self)
            block.storeBytes(of: Int32(number).bigEndian, toByteOffset: 16, as: Int32.self)
            block.storeBytes(of: Int32(commit.lowerBound).bigEndian, toByteOffset: 20, as: Int32.self)
            block.storeBytes(of: Int32(commit.upperBound).bigEndian, toByteOffset: 24, as: Int32.self)
            UnsafeMutableRawBufferPointer(rebasing: block[Self.headerBytes...]).copyMemory(from: part)
            if number == 0 {
                block.storeBytes(of: Int32(self.blockCount).bigEndian, toByteOffset: Self.headerBytes, as: Int32.self)
            }
            let checksum = CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: block[4...]))
            block.storeBytes(of: checksum.bigEndian, as: UInt32.self)
        }
        try self.file.write(UnsafeRawBufferPointer(blocks), at: Int64(commit.lowerBound * Self.blockBytes))
        try self.file.synchronize()
    }

    /// Memory for so many blocks, aligned as writes that bypass the page cache need it.
    private mutating func room(for blockCount: Int) -> UnsafeMutableRawBufferPointer {
        let count = blockCount * Self.blockBytes
        if self.buffer.capacity < count + Self.blockBytes {
            self.buffer = ByteStorage(capacity: count + Self.blockBytes)
        }
        let padding = -Int(bitPattern: self.buffer.base) & (Self.blockBytes - 1)
        return UnsafeMutableRawBufferPointer(start: self.buffer.base + padding, count: count)
    }

    // MARK: - Reading

    /// Reads a file, without its last commit if a crash has left that incomplete. Returns nil if the file has no generation.
    ///
    /// Throws `corruptFile` if the file is cut short or an earlier commit is damaged, because that may lose acknowledged records.
    static func read(_ path: String, _ fileSystem: FileSystemPort) throws(LogError) -> Contents? {
        let bytes = try LogError.storage { () throws(FileSystemError) in
            try fileSystem.contents(of: path, maxBytes: Int(Int32.max))
        }
        guard let bytes else { return nil }
        var blocks: [Block?] = []
        for number in 0..<bytes.count / Self.blockBytes { blocks.append(try Self.block(number, of: bytes, path: path)) }
        if let first = blocks.first, let count = first?.fileBlockCount, count > blocks.count {
            throw LogError(.corruptFile, "\(path) is cut short at byte \(bytes.count)")
        }
        // A power loss can tear block 0 while it is written again. The generation of block 1 is still complete then.
        guard let generation = blocks.prefix(2).lazy.compactMap({ $0?.generation }).first else {
            guard blocks.contains(where: { $0 != nil }) else { return nil }
            throw LogError(.corruptFile, "\(path) is damaged at byte 0")
        }
        blocks = blocks.map { $0?.generation == generation ? $0 : nil }
        var commits: [ByteSlice] = []
        var end = 1
        while end < blocks.count, let commit = blocks[end]?.commit, commit.lowerBound == end,
            commit.upperBound <= blocks.count, blocks[commit].allSatisfy({ $0?.commit == commit })
        {
            var payload = ByteWriter(capacity: commit.count * Self.payloadBytes)
            for case let block? in blocks[commit] { payload.writeRaw(block.payload) }
            commits.append(payload.finish())
            end = commit.upperBound
        }
        guard !blocks.contains(where: { ($0?.commit.lowerBound ?? 0) > end }) else {
            throw LogError(.corruptFile, "\(path) is damaged at byte \(end * Self.blockBytes)")
        }
        return Contents(generation: generation, commits: commits)
    }

    /// Nil unless the block is valid at its place. Throws `corruptFile` for a valid block of an unknown version.
    private static func block(_ number: Int, of file: ByteSlice, path: String) throws(LogError) -> Block? {
        let bytes = file[number * Self.blockBytes..<(number + 1) * Self.blockBytes]
        func field<Value: FixedWidthInteger & BitwiseCopyable>(_: Value.Type, at position: Int) -> Value {
            bytes.withUnsafeBytes { Value(bigEndian: $0.loadUnaligned(fromByteOffset: position, as: Value.self)) }
        }
        let checksum = bytes[4..<bytes.count].withUnsafeBytes { CRC32C.checksum(of: $0) }
        guard checksum == field(UInt32.self, at: 0) else { return nil }
        guard field(Int16.self, at: 4) == Self.version else {
            throw LogError(.corruptFile, "\(path) was written by a later release, which must replay it")
        }
        let count = Int(field(UInt16.self, at: 6))
        let first = Int(field(UInt32.self, at: 20))
        let end = Int(field(UInt32.self, at: 24))
        guard field(UInt32.self, at: 16) == number, first <= number, number < end, count <= Self.payloadBytes else {
            return nil
        }
        return Block(
            generation: field(Int64.self, at: 8), commit: first..<end,
            payload: bytes[Self.headerBytes..<Self.headerBytes + count],
            fileBlockCount: number == 0 ? Int(field(UInt32.self, at: Self.headerBytes)) : 0)
    }
}
