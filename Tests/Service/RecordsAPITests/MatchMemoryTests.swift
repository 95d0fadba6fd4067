import Core
import RecordsAPI
import Testing

struct MatchMemoryTests {
    @Test("the reads of an account share half of the memory, and give it back when they end")
    func shares() {
        let memory = MatchMemory(capacity: 100)
        func fits(_ size: Int, _ user: String) -> Bool {
            MatchMemory.Claim(on: memory, for: Account(of: user)).grow(by: size)
        }
        do {
            let claim = MatchMemory.Claim(on: memory, for: Account(of: "acme"))
            #expect(claim.grow(by: 20))
            #expect(claim.grow(by: 30))
            #expect(!fits(1, "acme"))
            #expect(fits(25, "bob"))
            #expect(!claim.grow(by: 1))
        }
        #expect(fits(50, "acme"))
    }
}
