import Core
import Messages
import Metadata
import Testing
import Wire

struct TurnedLinkTests {
    private let plain = MirrorLink(name: "l", id: 1, file: "f")

    @Test("A stored link has digits of either case, and no other character")
    func digits() {
        let link = MirrorLink(name: "jklmno", id: 1, file: "f")
        #expect(MirrorLink(hexadecimal: link.hexadecimal.uppercased()) == link)
        for other in ["/", ":", "@", "G", "`", "g", "é"] {
            #expect(MirrorLink(hexadecimal: link.hexadecimal + other) == nil)
        }
    }

    @Test("Only an extended link is stored with a prefix")
    func storage() throws {
        var extended = self.plain
        extended.start = .time(5)
        extended.formerIDs = [7]
        extended.reversal = MirrorLink.Reversal(id: 2, file: "g", phase: .undoing)
        #expect(MirrorLink(hexadecimal: self.plain.record.value ?? "") == self.plain)
        #expect(MirrorLink(hexadecimal: extended.record.value ?? "") == nil)
        var image = MetadataImage()
        try image.apply(.config(extended.record), at: 0, epoch: 0)
        #expect(image.mirrorLinks == [extended])
        let change = MirrorChange.replace(self.plain, by: extended)
        #expect(try MirrorChange(payload: change.payload) == change)
    }

    @Test("A producer matches its copy by a former link in both directions, and not the same id of the other cluster")
    func producers() {
        var turned = MirrorLink(name: "l", id: 200, file: "f")
        let mirrored = self.plain.producerID(of: 9)
        #expect(!turned.isSameProducer(9, mirrored))
        turned.formerIDs = [self.plain.id]
        #expect(turned.isSameProducer(9, mirrored))
        #expect(turned.isSameProducer(mirrored, 9))
        #expect(turned.isSameProducer(-1, -1))
        #expect(!turned.isSameProducer(9, 9))
        #expect(!turned.isSameProducer(-1, 9))
    }

    @Test("Long topics get distinct aside topics with legal names")
    func asideNames() {
        #expect(AsideTopic.name(of: "orders", link: 0xab) == "__aside.000000ab.orders")
        let stem = String(repeating: "t", count: 248)
        let one = AsideTopic.name(of: stem + "a", link: -1)
        #expect(one.count == 249)
        #expect(one != AsideTopic.name(of: stem + "b", link: -1))
    }

    @Test("An origin is two offsets")
    func origins() {
        #expect(AsideTopic.Origin(text: "3:7") == AsideTopic.Origin(from: 3, offset: 7))
        for text in ["", "3", "7:-3", "-1:3", "3::7", "3:x"] { #expect(AsideTopic.Origin(text: text) == nil) }
    }
}
