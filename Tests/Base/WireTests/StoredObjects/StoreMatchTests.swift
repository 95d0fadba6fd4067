import Core
import Testing
import Wire

@Test("two identities show another store only if both are set")
func storeMatches() {
    var random = SeededRandom(seed: 1)
    let (one, two) = (KafkaUUID.random(using: &random), KafkaUUID.random(using: &random))
    let pairs: [(KafkaUUID, KafkaUUID)] = [(one, one), (.zero, .zero), (one, two), (.zero, two), (one, .zero)]
    let matches = pairs.map { StoreMatch(log: $0, cluster: $1) }
    #expect(matches == [.same, .same, .other, .logHasNone, .clusterHasNone])
}
