import Core
import Testing
import Wire

@testable import Networking

@Suite("Reading files ahead for TLS")
struct FileTransferTests {
    @Test("reads little while a connection of the same account holds the share")
    func readAhead() throws {
        let file = try TestFile(count: 500_000)
        let share = SendMemory(capacity: 1_000_000).share(of: Account(of: "a"))
        func stagedOutput() -> OutputQueue {
            var writer = ByteWriter()
            writer.writeRecords(.file(file.region(0..<500_000)), compact: false)
            var output = OutputQueue()
            output.append(OutgoingMessage(writer))
            output.advance(by: output.unsentBytes - 500_000) { _ in }
            let transfer = FileTransfer(output, queue: nil, share: share, socket: nil)
            if case .read(let bytes, let memory) = transfer.perform() { output.stage(bytes, memory: memory) }
            return output
        }
        var stalled = stagedOutput()
        stalled.advance(by: 499_999) { _ in }
        #expect(stagedOutput().staged?.count == TLSSession.plainBytesMax)
        stalled.advance(by: 1) { _ in }
        #expect(stagedOutput().staged?.count == 500_000)
    }
}
