#if !LIBFUZZER
    import Foundation

    /// Without libFuzzer, which brings a `main` of its own: gives the files that are named to the reader, one by one.
    @main
    struct Replay {
        static func main() throws {
            for path in CommandLine.arguments.dropFirst() {
                let content = try Data(contentsOf: URL(fileURLWithPath: path))
                print("\(path): \(content.count) bytes")
                content.withUnsafeBytes { FuzzedReader.read($0) }
            }
        }
    }
#endif
