/// SipHash-2-4 with a 128-bit result and a 128-bit secret.
///
/// Compaction treats keys with the same hash as the same key and removes the older record. With five million keys, a
/// random collision occurs once in 10^25 passes. Producers cannot create a collision, because they do not know the
/// secret, which is different in each pass. With MD5, collisions can be created in seconds.
///
/// Source: Aumasson and Bernstein, "SipHash: a fast short-input PRF", with the 128-bit output of its reference code.
package struct KeyHash: Sendable {
    package struct Value: Hashable, Sendable {
        package var low: UInt64
        package var high: UInt64

        /// Stands for a missing key.
        package static var zero: Value { Value(low: 0, high: 0) }
    }

    private let secret: (UInt64, UInt64)

    package init(secret: (UInt64, UInt64)) {
        self.secret = secret
    }

    package func value(of bytes: UnsafeRawBufferPointer) -> Value {
        var state = State(self.secret)
        var position = 0
        while position + 8 <= bytes.count {
            state.take(UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt64.self)))
            position += 8
        }
        var last = UInt64(truncatingIfNeeded: bytes.count) << 56
        var shift: UInt64 = 0
        while position < bytes.count {
            last |= UInt64(bytes[position]) << shift
            shift += 8
            position += 1
        }
        state.take(last)
        return state.finish()
    }

    private struct State {
        private var v0: UInt64
        private var v1: UInt64
        private var v2: UInt64
        private var v3: UInt64

        @inline(__always)
        init(_ secret: (UInt64, UInt64)) {
            self.v0 = secret.0 ^ 0x736f_6d65_7073_6575
            self.v1 = secret.1 ^ 0x646f_7261_6e64_6f6d ^ 0xee
            self.v2 = secret.0 ^ 0x6c79_6765_6e65_7261
            self.v3 = secret.1 ^ 0x7465_6462_7974_6573
        }

        @inline(__always)
        private mutating func round() {
            self.v0 &+= self.v1
            self.v1 = (self.v1 << 13 | self.v1 >> 51) ^ self.v0
            self.v0 = self.v0 << 32 | self.v0 >> 32
            self.v2 &+= self.v3
            self.v3 = (self.v3 << 16 | self.v3 >> 48) ^ self.v2
            self.v0 &+= self.v3
            self.v3 = (self.v3 << 21 | self.v3 >> 43) ^ self.v0
            self.v2 &+= self.v1
            self.v1 = (self.v1 << 17 | self.v1 >> 47) ^ self.v2
            self.v2 = self.v2 << 32 | self.v2 >> 32
        }

        @inline(__always)
        mutating func take(_ word: UInt64) {
            self.v3 ^= word
            self.round()
            self.round()
            self.v0 ^= word
        }

        @inline(__always)
        mutating func finish() -> Value {
            self.v2 ^= 0xee
            for _ in 0..<4 { self.round() }
            let low = self.v0 ^ self.v1 ^ self.v2 ^ self.v3
            self.v1 ^= 0xdd
            for _ in 0..<4 { self.round() }
            return Value(low: low, high: self.v0 ^ self.v1 ^ self.v2 ^ self.v3)
        }
    }
}
