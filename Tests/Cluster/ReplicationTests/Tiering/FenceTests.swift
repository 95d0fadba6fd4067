import Core
import Testing
import Wire

@testable import Replication

struct FenceTests {
    private func fence(at offset: Offset) -> Fence {
        var fence = Fence()
        _ = fence.metadataApplied(offset)
        return fence
    }

    @Test("One notice serves all leaders of a publication, and a later election needs another")
    func announcements() {
        var fence = self.fence(at: 10)
        let effects = [
            fence.announce(1), fence.announce(2), fence.metadataApplied(11), fence.announce(3), fence.noticeWritten(10),
            fence.noticeWritten(11), fence.announce(4), fence.metadataApplied(12), fence.announce(5),
        ]
        let expected: [[Fence.Effect]] = [
            [.putNotice(10)], [], [], [], [.complete([1, 2]), .putNotice(11)], [.complete([3])], [.complete([4])],
            [], [.putNotice(12)],
        ]
        #expect(effects == expected)
    }

    @Test("A look waits until the replicas have applied the highest notice")
    func lookWaits() {
        var fence = self.fence(at: 10)
        let listing = Fence.Listing(first: nil, waiters: [1])
        let effects = [
            fence.look(1), fence.noticesListed(listing, newest: 12), fence.metadataApplied(11),
            fence.metadataApplied(12), fence.look(2),
        ]
        let expected: [[Fence.Effect]?] = [
            [.listNotices(listing)], [], [], [.complete([1])], [.listNotices(.init(first: 12, waiters: [2]))],
        ]
        #expect(effects == expected)
    }

    @Test("A look never shares a listing that began before it")
    func lookNeedsLaterListing() {
        var fence = self.fence(at: 10)
        for waiter in 0..<Fence.listingsMax + 2 { _ = fence.look(UInt64(waiter)) }
        let effects = fence.noticesListed(Fence.Listing(first: nil, waiters: [0]), newest: nil)
        #expect(effects == [.complete([0]), .listNotices(.init(first: nil, waiters: [8, 9]))])
    }

    @Test("A listing without the newest known notice confirms nothing")
    func lostNotices() {
        var fence = self.fence(at: 10)
        _ = (fence.announce(1), fence.noticeWritten(10), fence.look(2))
        let listing = Fence.Listing(first: 10, waiters: [2])
        let effects = [fence.noticesListed(listing, newest: nil), fence.noticesListed(listing, newest: 10)]
        #expect(effects == [nil, [.complete([2])]])
    }

    @Test("A store is accepted only with the recorded identity, and marked only if it is empty")
    func identity() {
        let (a, b) = (KafkaUUID(high: 1, low: 1), KafkaUUID(high: 2, low: 2))
        let (ownA, ownB) = (StoreIdentity(id: a, clusterID: "us"), StoreIdentity(id: b, clusterID: "us"))
        let foreign = StoreIdentity(id: b, clusterID: "them")
        typealias Row = (found: [StoreIdentity], isUsed: Bool, recorded: KafkaUUID?, accepted: KafkaUUID?, String)
        let rows: [Row] = [
            ([], false, nil, nil, "create"), ([ownB, ownA], false, nil, nil, "propose \(a)"),
            ([ownA, ownB], true, b, nil, "accept"), ([foreign], true, b, nil, "accept"),
            ([], false, a, nil, "lacks identity/\(a)"), ([ownB], true, a, a, "lacks identity/\(a)"),
            ([], false, nil, a, "lacks identity/\(a)"), ([ownA, ownB], true, nil, b, "propose \(b)"),
            ([foreign], true, a, nil, "belongs to the cluster them"),
            ([ownA, foreign], false, nil, nil, "belongs to the cluster them"),
            ([ownA], true, nil, nil, "was used by a cluster with the same id"),
        ]
        for (found, isUsed, recorded, accepted, expected) in rows {
            let text =
                switch IdentityVerdict(
                    found: found, isUsed: isUsed, recorded: recorded, accepted: accepted, clusterID: "us")
                {
                case .accept: "accept"
                case .create: "create"
                case .propose(let id): "propose \(id)"
                case .refuse(let reason): reason
                }
            #expect(text.hasPrefix(expected))
        }
    }
}
