import CXXHash

/// The 64-bit XXH3 hash with seed 0. Kafka 4.1 and later use it for the topic metadata hash of consumer groups.
package enum XXH3 {
    package static func hash(_ bytes: [UInt8]) -> UInt64 { XXH3_64bits(bytes, bytes.count) }
}
