import Core
import Messages
import Metadata
import Tables
import Testing
import Wire

struct BinnedTableTests {
    @Test(
        "a table waits in the bin, also for a new coordinator, and then comes back or is erased at once",
        arguments: [true, false])
    func bin(comesBack: Bool) throws {
        let bench = try TableBench()
        bench.context.strayDelay = nil
        let file = try bench.commit()
        let topic = try #require(bench.context.image.topic(id: bench.topic))
        let entry = BinEntry(of: topic, isCloud: false, offset: 0, time: 0, expiry: 0, user: "")
        let resource = BinEntry.resource(of: topic.id)
        try bench.apply(.config(resource.record(key: BinEntry.key, value: entry.hexadecimal)))
        try bench.deleteTopic()
        bench.wait(2000)
        try bench.elect()
        bench.wait(2000)
        #expect(bench.has(file))
        if comesBack {
            try bench.create("orders", id: topic.id)
            try bench.set("apus.table", "append")
        }
        try bench.apply(.config(resource.record(key: BinEntry.key, value: nil)))
        bench.wait(0)
        if comesBack { try bench.expect([file, bench.commit()], upTo: 20) } else { #expect(bench.objects.isEmpty) }
    }
}
