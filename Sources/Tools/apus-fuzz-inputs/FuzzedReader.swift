import Glibc
import InputReaders
import Wire

/// The reader that `APUS_READER` names.
enum FuzzedReader {
    /// More processor time than this for one input is a finding.
    private static let nanosecondsMax = 1_000_000_000

    static let reader: InputReader = {
        let name = getenv("APUS_READER").map { String(cString: $0) } ?? ""
        guard let reader = InputReader.named(name) else {
            preconditionFailure("APUS_READER names one of \(InputReader.all.map(\.name).joined(separator: ", "))")
        }
        return reader
    }()

    /// Ends the process where the reader does, or where it takes too long.
    static func read(_ bytes: UnsafeRawBufferPointer) {
        let reader = self.reader
        let start = self.processorTime
        reader.read(ByteSlice(copying: bytes))
        let duration = self.processorTime - start
        precondition(duration <= self.nanosecondsMax, "\(bytes.count) bytes took \(duration) ns of processor time")
    }

    private static var processorTime: Int {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return time.tv_sec * 1_000_000_000 + time.tv_nsec
    }
}

/// What libFuzzer calls with every input.
@_cdecl("LLVMFuzzerTestOneInput")
public func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    FuzzedReader.read(UnsafeRawBufferPointer(start: bytes, count: count))
    return 0
}
