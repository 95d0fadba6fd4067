extension String {
    /// Valid names of Avro and Protobuf are ASCII. Comparing other text as a `String` can take quadratic time.
    var isASCII: Bool { self.utf8.allSatisfy { $0 < 0x80 } }

    /// The parts between the dots, with empty ones.
    var nameParts: [String] {
        self.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
    }

    var isIdentifier: Bool { self.utf8.first?.isLetter == true && self.utf8.allSatisfy { $0.isLetter || $0.isDigit } }
}

extension UInt8 {
    var isDigit: Bool { self &- 0x30 < 10 }

    var isLowercase: Bool { self &- 0x61 < 26 }

    var isUppercase: Bool { self &- 0x41 < 26 }

    /// Avro and Protobuf count the underscore as a letter.
    var isLetter: Bool { self.isLowercase || self.isUppercase || self == 0x5F }

    var isLineEnd: Bool { self == 0x0A || self == 0x0D }

    var isSpace: Bool { self == 0x20 || self &- 0x09 < 5 }
}
