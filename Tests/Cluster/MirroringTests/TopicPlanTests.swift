import Core
import Metadata
import Mirroring
import Testing

struct TopicPlanTests {
    @Test("a name with two underscores is copied if it is chosen and reserved, but never a broker's own topic")
    func reservedNames() {
        let names = [
            "__beat", "__unchosen", "__unreserved", "__marked", "__consumer_offsets", "__apus_next",
            "__aside.000000ab.orders", "orders",
        ]
        let source = names.map { SourceTopic(name: $0, id: .zero, isInternal: $0 == "__marked", partitionCount: 1) }
        let plan = TopicPlan(
            [], source: source, image: MetadataImage(),
            isReserved: { $0 != "__unreserved" }, isChosen: { $0 != "__unchosen" })
        #expect(plan.new.map(\.name) == ["__beat", "orders"])
        #expect(
            plan.omissions.map(\.name) == [
                "__apus_next", "__aside.000000ab.orders", "__consumer_offsets", "__marked", "__unreserved",
            ])
    }
}
