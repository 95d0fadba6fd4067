import Wire

/// Puts the right checksums into what is read, so that what lies behind their check is reached.
enum RepairedChecksums {
    private static let checksumSize = 4
    /// Where a batch, and a message of the formats before, have their checksum.
    private static let batchPosition = 17
    private static let messagePosition = 12
    /// Where a producer snapshot has it.
    private static let snapshotPosition = 2

    /// A copy of a piece of a log in which every whole entry has the checksum of its bytes.
    static func ofLog(_ log: ByteSlice) -> ByteSlice {
        let copy = ByteSlice(log.array)
        var scanner = LogEntryScanner(copy)
        do {
            while let entry = try scanner.next() {
                let start = copy.storage.base + (scanner.position - entry.sizeInBytes)
                let bytes = UnsafeRawBufferPointer(start: start, count: entry.sizeInBytes)
                switch entry {
                case .batch(let batch):
                    self.put(batch.computedChecksum(), at: start + self.batchPosition)
                case .legacy:
                    let covered = UnsafeRawBufferPointer(
                        rebasing: bytes[(self.messagePosition + self.checksumSize)...])
                    self.put(CRC32.checksum(of: covered), at: start + self.messagePosition)
                }
            }
        } catch {
            // What follows the damage stays as it is.
        }
        return copy
    }

    /// A copy of a producer snapshot with the checksum of its bytes.
    static func ofProducerSnapshot(_ snapshot: ByteSlice) -> ByteSlice {
        let copy = ByteSlice(snapshot.array)
        let coveredStart = self.snapshotPosition + self.checksumSize
        guard copy.count >= coveredStart else { return copy }
        let checksum = copy.withUnsafeBytes {
            CRC32C.checksum(of: UnsafeRawBufferPointer(rebasing: $0[coveredStart...]))
        }
        self.put(checksum, at: copy.storage.base + self.snapshotPosition)
        return copy
    }

    /// A Parquet file with the checksums of its schema and of each page whose field is long enough for it.
    static func ofParquet(_ file: [UInt8]) -> ByteSlice {
        var copy = file
        var reader = ByteReader(ByteSlice(file).dropping(4))
        do {
            while true {
                // A header reads as varints. The sixth is the compressed size, and the eighth is the checksum.
                for _ in 0..<5 { _ = try reader.readVarint() }
                let size = Int(try reader.readVarint())
                _ = try reader.readVarint()
                let start = file.count - reader.remaining
                _ = try reader.readVarint()
                let end = file.count - reader.remaining
                for _ in 0..<11 { _ = try reader.readVarint() }
                let page = try reader.readSlice(count: size)
                let checksum = Int32(bitPattern: page.withUnsafeBytes { CRC32.checksum(of: $0) })
                var rest = UInt32(bitPattern: (checksum << 1) ^ (checksum >> 31))
                for index in start..<end {
                    copy[index] = (file[index] & 0x80) | UInt8(rest & 0x7F)
                    rest >>= 7
                }
                // The footer begins with the version 1, and a page with its type 0.
                guard file.dropFirst(file.count - reader.remaining).starts(with: [0x15, 0]) else { break }
            }
        } catch {
            // What follows the damage stays as it is.
        }
        return ByteSlice(self.withSchemaChecksum(copy))
    }

    private static func withSchemaChecksum(_ file: [UInt8]) -> [UInt8] {
        let end = file.count - 8
        guard end >= 0 else { return file }
        let size: UInt32 = file.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: end, as: UInt32.self) }
        guard size >= 3, Int(size) <= end else { return file }
        let start = end - Int(size)
        func position(after bytes: [UInt8]) -> Int? {
            let found: Int? = ((start + 3)..<end).first { file[$0..<end].starts(with: bytes) }
            return found.map { $0 + bytes.count }
        }
        // The schema follows the version, and ends before the first field of 64 bits. The checksum is a length and digits.
        guard let rowCount = position(after: [0, 0x16]),
            let length = position(after: Array("apus.schema.checksum\u{18}".utf8)), length + Int(file[length]) < end
        else { return file }
        var schema: [UInt8] = [0x29]
        schema += file[(start + 3)..<(rowCount - 1)]
        schema.append(0)
        let checksum = schema.withUnsafeBytes { CRC32.checksum(of: $0) }
        let digits = Array(String(checksum).utf8)
        let rest: Int = length + 1 + Int(file[length])
        var copy = Array(file[..<length])
        copy.append(UInt8(digits.count))
        copy += digits
        copy += file[rest..<end]
        let newSize: [UInt8] = withUnsafeBytes(of: UInt32(copy.count - start)) { Array($0) }
        copy += newSize
        copy += file.suffix(4)
        return copy
    }

    /// A manifest or a manifest list whose two sync markers end with the checksum of all other bytes.
    static func ofManifest(_ file: [UInt8]) -> ByteSlice {
        let copy = ByteSlice(file)
        let last = file.count - 16
        guard let first = file.indices.first(where: { file[$0...].starts(with: "apus-table-1".utf8) }),
            first + 16 <= last
        else { return copy }
        let covered: [UInt8] = Array(file[..<first]) + Array(file[(first + 16)..<last])
        let checksum = covered.withUnsafeBytes { CRC32C.checksum(of: $0) }
        for marker in [first, last] { self.put(checksum, at: copy.storage.base + marker + 12) }
        return copy
    }

    private static func put(_ checksum: UInt32, at position: UnsafeMutableRawPointer) {
        position.storeBytes(of: checksum.bigEndian, as: UInt32.self)
    }
}
