/// The 64-bit XXH3 hash with seed 0. Kafka 4.1 and later use it for the topic metadata hash of consumer groups.
///
/// Source: the xxHash specification, version 0.8. Additions and multiplications wrap around.
package enum XXH3 {
    private static let prime32 = (
        first: 0x9e37_79b1 as UInt64, second: 0x85eb_ca77 as UInt64, third: 0xc2b2_ae3d as UInt64
    )
    private static let prime64: [UInt64] = [
        0x9e37_79b1_85eb_ca87, 0xc2b2_ae3d_27d4_eb4f, 0x1656_67b1_9e37_79f9, 0x85eb_ca77_c2b2_ae63,
        0x27d4_eb2f_1656_67c5,
    ]
    private static let mixer: UInt64 = 0x9fb2_1c65_1e98_df25

    /// The default secret.
    private static let secret: [UInt8] = [
        0xbe4b_a423_396c_feb8, 0x1cad_21f7_2c81_017c, 0xdb97_9083_e96d_d4de, 0x1f67_b3b7_a4a4_4072,
        0x78e5_c0cc_4ee6_79cb, 0x2172_ffcc_7dd0_5a82, 0x8e24_43f7_7446_08b8, 0x4c26_3a81_e690_35e0,
        0xcb00_c391_bb52_283c, 0xa32e_531b_8b65_d088, 0x4ef9_0da2_9748_6471, 0xd8ac_dea9_46ef_1938,
        0x3f34_9ce3_3f76_faa8, 0x1d4f_0bc7_c7bb_dcf9, 0x3159_b4cd_4be0_518a, 0x6473_78d9_c97e_9fc8,
        0xc3eb_d334_83ac_c5ea, 0xeb63_13fa_ffa0_81c5, 0x49da_f0b7_51dd_0d17, 0x9e68_d429_2655_16d3,
        0xfca1_477d_58be_162b, 0xce31_d07a_d1b8_f88f, 0x2804_1695_8f3a_cb45, 0x7e40_4bbb_cafb_d7af,
    ].flatMap { (word: UInt64) in (0..<8).map { UInt8(truncatingIfNeeded: word >> (8 * $0)) } }

    package static func hash(_ input: [UInt8]) -> UInt64 {
        switch input.count {
        case 0...16: self.hashTiny(input)
        case 17...128: self.hashShort(input)
        case 129...240: self.hashMiddle(input)
        default: self.hashLong(input)
        }
    }

    private static func word(_ bytes: [UInt8], _ position: Int) -> UInt64 {
        bytes.withUnsafeBytes { UInt64(littleEndian: $0.loadUnaligned(fromByteOffset: position, as: UInt64.self)) }
    }

    private static func halfWord(_ bytes: [UInt8], _ position: Int) -> UInt64 {
        bytes.withUnsafeBytes {
            UInt64(UInt32(littleEndian: $0.loadUnaligned(fromByteOffset: position, as: UInt32.self)))
        }
    }

    private static func key(_ first: Int, _ second: Int) -> UInt64 {
        self.word(self.secret, first) ^ self.word(self.secret, second)
    }

    private static func fold(_ lhs: UInt64, _ rhs: UInt64) -> UInt64 {
        let product = lhs.multipliedFullWidth(by: rhs)
        return product.high ^ product.low
    }

    private static func rotate(_ value: UInt64, _ count: UInt64) -> UInt64 { value << count | value >> (64 - count) }

    private static func avalanche(_ hash: UInt64) -> UInt64 {
        let mixed = (hash ^ hash >> 37) &* 0x1656_6791_9e37_79f9
        return mixed ^ mixed >> 32
    }

    private static func oldAvalanche(_ hash: UInt64) -> UInt64 {
        var mixed = (hash ^ hash >> 33) &* self.prime64[1]
        mixed = (mixed ^ mixed >> 29) &* self.prime64[2]
        return mixed ^ mixed >> 32
    }

    private static func hashTiny(_ input: [UInt8]) -> UInt64 {
        let count = input.count
        let size = UInt64(count)
        switch count {
        case 0: return self.oldAvalanche(self.key(56, 64))
        case 1...3:
            let combined =
                UInt64(input[0]) << 16 | UInt64(input[count >> 1]) << 24 | UInt64(input[count - 1]) | size << 8
            return self.oldAvalanche(combined ^ self.halfWord(self.secret, 0) ^ self.halfWord(self.secret, 4))
        case 4...8:
            var mixed = (self.halfWord(input, count - 4) &+ self.halfWord(input, 0) << 32) ^ self.key(8, 16)
            mixed = (mixed ^ self.rotate(mixed, 49) ^ self.rotate(mixed, 24)) &* self.mixer
            mixed = (mixed ^ (mixed >> 35 &+ size)) &* self.mixer
            return mixed ^ mixed >> 28
        default:
            let low = self.word(input, 0) ^ self.key(24, 32)
            let high = self.word(input, count - 8) ^ self.key(40, 48)
            return self.avalanche(size &+ low.byteSwapped &+ high &+ self.fold(low, high))
        }
    }

    private static func mix(_ input: [UInt8], _ position: Int, _ secretPosition: Int) -> UInt64 {
        self.fold(
            self.word(input, position) ^ self.word(self.secret, secretPosition),
            self.word(input, position + 8) ^ self.word(self.secret, secretPosition + 8))
    }

    private static func hashShort(_ input: [UInt8]) -> UInt64 {
        var sum = UInt64(input.count) &* self.prime64[0]
        // Pairs from both ends towards the middle.
        for pair in 0...(input.count - 1) / 32 {
            sum &+= self.mix(input, 16 * pair, 32 * pair)
            sum &+= self.mix(input, input.count - 16 * (pair + 1), 32 * pair + 16)
        }
        return self.avalanche(sum)
    }

    private static func hashMiddle(_ input: [UInt8]) -> UInt64 {
        var sum = UInt64(input.count) &* self.prime64[0]
        for round in 0..<8 { sum &+= self.mix(input, 16 * round, 16 * round) }
        sum = self.avalanche(sum)
        for round in 8..<input.count / 16 { sum &+= self.mix(input, 16 * round, 16 * (round - 8) + 3) }
        return self.avalanche(sum &+ self.mix(input, input.count - 16, 119))
    }

    private static func hashLong(_ input: [UInt8]) -> UInt64 {
        var lanes = [
            self.prime32.third, self.prime64[0], self.prime64[1], self.prime64[2], self.prime64[3],
            self.prime32.second, self.prime64[4], self.prime32.first,
        ]
        func accumulate(_ position: Int, _ secretPosition: Int) {
            for lane in 0..<8 {
                let value = self.word(input, position + 8 * lane)
                let keyed = value ^ self.word(self.secret, secretPosition + 8 * lane)
                lanes[lane ^ 1] &+= value
                lanes[lane] &+= (keyed & 0xffff_ffff) &* (keyed >> 32)
            }
        }
        // Stripes of 64 bytes, 16 to a block; the last stripe ends with the input.
        for stripe in 0..<(input.count - 1) / 64 {
            accumulate(64 * stripe, 8 * (stripe % 16))
            guard stripe % 16 == 15 else { continue }
            for lane in 0..<8 {
                let mixed = lanes[lane] ^ lanes[lane] >> 47 ^ self.word(self.secret, 128 + 8 * lane)
                lanes[lane] = mixed &* self.prime32.first
            }
        }
        accumulate(input.count - 64, 121)
        var sum = UInt64(input.count) &* self.prime64[0]
        for pair in 0..<4 {
            sum &+= self.fold(
                lanes[2 * pair] ^ self.word(self.secret, 11 + 16 * pair),
                lanes[2 * pair + 1] ^ self.word(self.secret, 19 + 16 * pair))
        }
        return self.avalanche(sum)
    }
}
