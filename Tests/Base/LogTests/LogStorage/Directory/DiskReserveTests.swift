import Log
import Testing

@Suite("The reserve of a disk")
struct DiskReserveTests {
    @Test("is a hundredth of the volume, from 256 MiB to 1 GiB, but at most a quarter")
    func size() {
        let volumes: [Int64] = [400 << 20, 10 << 30, 50 << 30, 4 << 40]
        #expect(volumes.map { DiskReserve(volumeBytes: $0).byteCount >> 20 } == [100, 256, 512, 1024])
    }

    @Test("stops leaders before followers, and clients before coordinators")
    func floors() {
        let reserve = DiskReserve(volumeBytes: 10 << 30)
        #expect(DiskReserve.Use.allCases.map { reserve.floor(for: $0) >> 20 } == [320, 256, 192, 128])
    }
}
