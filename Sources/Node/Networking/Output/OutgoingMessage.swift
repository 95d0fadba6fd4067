package import Wire

/// A message to be sent: its length field, the bytes of a writer, and the file regions between them.
package struct OutgoingMessage: Sendable {
    let body: ByteSlice
    let splices: [ByteWriter.Splice]
    /// The length field in network byte order.
    let prefix: UInt32
    /// The total size including the length field.
    package let count: Int
    /// Identifies the message for the sender.
    let tag: UInt64

    package init(_ writer: consuming ByteWriter, tag: UInt64 = 0) {
        let splices = writer.splices
        self.init(writer.finish(), splices: splices, tag: tag)
    }

    init(_ body: ByteSlice, splices: [ByteWriter.Splice] = [], tag: UInt64) {
        let length = splices.reduce(body.count) { $0 + $1.region.count }
        precondition(length <= Int(Int32.max), "the frame is larger than 2 GiB")
        self.prefix = UInt32(length).bigEndian
        self.count = length + FrameScan.prefixBytes
        self.splices = splices
        self.tag = tag
        self.body = body
    }

    /// A message without a length field.
    init(unframed body: ByteSlice) {
        self.prefix = 0
        self.count = body.count
        self.splices = []
        self.tag = 0
        self.body = body
    }

    /// A contiguous part of a message.
    package enum Piece: Sendable {
        /// The length field, starting with byte `skip`.
        case prefix(UInt32, skip: Int)
        case bytes(ByteSlice)
        case file(FileRegion)

        package var count: Int {
            switch self {
            case .prefix(_, let skip): FrameScan.prefixBytes - skip
            case .bytes(let slice): slice.count
            case .file(let region): region.count
            }
        }
    }

    /// The number of pieces: the length field, then alternately bytes and file regions. The bytes between two file
    /// regions may be empty.
    var pieceCount: Int { 2 + self.splices.count * 2 }

    /// The piece at `index` without its first `skip` bytes.
    func piece(at index: Int, skip: Int) -> Piece {
        guard index > 0 else {
            let isFramed = self.count > self.body.count
            return .prefix(self.prefix, skip: isFramed ? skip : FrameScan.prefixBytes)
        }
        let splice = (index - 1) / 2
        guard index % 2 == 1 else {
            let region = self.splices[splice].region
            return .file(
                FileRegion(
                    owner: region.owner, descriptor: region.descriptor, offset: region.offset + Int64(skip),
                    count: region.count - skip))
        }
        let lower = splice == 0 ? 0 : self.splices[splice - 1].position
        let upper = splice == self.splices.count ? self.body.count : self.splices[splice].position
        return .bytes(self.body[(lower + skip)..<upper])
    }
}
