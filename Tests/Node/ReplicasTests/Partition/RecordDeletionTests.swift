import Core
import Replicas
import SimulatedStorage
import Testing

@Suite struct RecordDeletionTests {
    @Test("deleting the records before offset 0 does not wait for the first fetch of a follower")
    func beforeFirstFetch() throws {
        let partition = try Partition.leader(on: SimulatedFileSystem(), time: 0, replicas: [1, 2])
        let reply = partition.deleteRecords(before: 0)
        #expect(reply.error == .noError)
        #expect(reply.lowWatermark == 0)
        #expect(reply.isDone)
    }
}
