extension String {
    /// All names of Protobuf are. Comparing other text as a `String` can take quadratic time.
    var isASCII: Bool { self.utf8.allSatisfy { $0 < 0x80 } }
}
