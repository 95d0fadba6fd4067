import Coordination
import Core
import Metadata
import Testing

struct TransactionGuardsTests {
    @Test("A marker invalidates earlier verifications, but not later ones")
    func marker() {
        var guards = TransactionGuards()
        let early = guards.hold(for: .of(7, 0))
        #expect(guards.isHeld(early))
        guards.markerAppended(8)
        #expect(guards.isHeld(early))
        guards.markerAppended(7)
        #expect(!guards.isHeld(early))
        let late = guards.hold(for: .of(7, 0))
        #expect(!guards.isHeld(early) && guards.isHeld(late))
        guards.release(early)
        #expect(guards.isHeld(late))
        guards.release(late)
        #expect(guards.isEmpty)
    }

    @Test("Verifications of the same producer share a guard until the last has ended")
    func sharing() {
        var guards = TransactionGuards()
        let tokens = [guards.hold(for: .of(7, 0)), guards.hold(for: .of(7, 0))]
        guards.release(tokens[0])
        #expect(guards.isHeld(tokens[1]))
        guards.release(tokens[1])
        #expect(guards.isEmpty)
        let old = guards.hold(for: .of(7, 0))
        _ = guards.hold(for: .of(7, 1))
        #expect(!guards.isHeld(old))
    }

    @Test("A fenced producer does not end the verification of its successor")
    func fencedProducer() {
        var guards = TransactionGuards()
        let present = guards.hold(for: .of(7, 1))
        let fenced = guards.hold(for: .of(7, 0))
        #expect(guards.isHeld(present) && guards.isHeld(for: .of(7, 1)))
        #expect(!guards.isHeld(fenced) && !guards.isHeld(for: .of(7, 0)))
        guards.release(fenced)
        #expect(guards.isHeld(present))
    }
}
