import Core
import Foundation
import InputReaders
import Testing
import Wire

@Suite("Readers of what others wrote")
struct CorpusTests {
    /// The inputs of a reader: one a line, in Base64.
    private func inputs(of reader: InputReader) throws -> [ByteSlice] {
        let folder = try #require(Bundle.module.resourceURL).appending(path: "Corpus")
        let text = try String(contentsOf: folder.appending(path: "\(reader.name).txt"), encoding: .utf8)
        return try text.split(separator: "\n").map { ByteSlice([UInt8](try #require(Data(base64Encoded: String($0))))) }
    }

    @Test(
        "every input of the corpus is read or refused, and does no harm", arguments: InputReader.all.map(\.name))
    func corpus(name: String) throws {
        let reader = try #require(InputReader.named(name))
        let inputs = try self.inputs(of: reader)
        #expect(!inputs.isEmpty)
        for input in inputs { reader.read(input) }
    }
}
