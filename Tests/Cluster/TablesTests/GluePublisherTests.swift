import Core
import Testing
import Wire

@testable import Tables

@Suite("Tables in AWS Glue")
struct GluePublisherTests {
    private func publishing() throws -> TableBench {
        let bench = try TableBench()
        bench.context.glueDatabase = "lake"
        return bench
    }

    private func currentURL(_ bench: TableBench) -> String? {
        bench.summary.map { TableLocation.directory.url(of: $0.metadata) }
    }

    @Test("Glue gets the current metadata file with its columns, and only once")
    func commits() throws {
        let bench = try self.publishing()
        for _ in 0..<2 {
            try bench.commit()
            bench.wait(10)
            #expect(bench.glue.metadataURL(of: "orders") == self.currentURL(bench))
        }
        bench.wait(10)
        #expect(bench.glue.writes == ["CreateTable orders", "UpdateTable orders"])
        let columns: [JSONValue] = bench.glue.lastInput["StorageDescriptor"]?["Columns"]?.array ?? []
        let types: [String] = columns.prefix(6).compactMap { $0["Type"]?.string }
        #expect(types == ["int", "bigint", "int", "timestamp", "binary", "array<struct<key:string,value:binary>>"])
    }

    @Test("Glue keeps the former table until a rebuild has caught up")
    func rebuild() throws {
        let bench = try self.publishing()
        for _ in 0..<2 { try bench.commit() }
        bench.wait(10)
        let former = try #require(bench.glue.metadataURL(of: "orders"))
        _ = try bench.ask(.rebuild(ends: [0: TablePosition(offset: 20, epoch: .unknown)], acceptsLoss: false))
        try bench.commit()
        bench.wait(10)
        #expect(bench.glue.metadataURL(of: "orders") == former)
        try bench.commit()
        bench.wait(10)
        #expect(self.currentURL(bench) != former)
        #expect(bench.glue.metadataURL(of: "orders") == self.currentURL(bench))
    }

    @Test("the tables of other programs and clusters stay, and a taken name is reported")
    func foreignTables() throws {
        let bench = try self.publishing()
        let ofCluster = JSONValue.object([
            "apus.topic-id": JSONValue.string(KafkaUUID(high: 8, low: 8).hyphenated),
            "metadata_location": JSONValue.string("s3://other/tables/x"),
        ])
        bench.glue.tables["invoices"] = (ofCluster, 1)
        bench.glue.tables["orders"] = (JSONValue.null, 1)
        bench.wait(10)
        #expect(bench.glue.writes.isEmpty)
        #expect(bench.notedCause?.hasSuffix("delete that one, or use another database") == true)
        bench.glue.tables["orders"] = nil
        bench.wait(10)
        #expect(bench.glue.writes == ["CreateTable orders"])
        #expect(bench.notedCause == nil)
    }

    @Test("a new coordinator replaces the table of a deleted topic, but not one that it still loads")
    func deletedTopic() throws {
        let bench = try self.publishing()
        bench.wait(10)
        let objects = bench.objects
        // The table cannot be loaded without its manifest list.
        bench.objects = objects.filter { $0.key.hasSuffix(".metadata.json") }
        try bench.elect()
        #expect(bench.glue.writes == ["CreateTable orders"])
        try bench.deleteTopic()
        bench.topic = TopicID(KafkaUUID(high: 8, low: 8))
        try bench.create("orders", id: bench.topic)
        try bench.set("apus.table", "append")
        try bench.elect()
        bench.wait(10)
        #expect(bench.glue.writes == ["CreateTable orders", "DeleteTable orders", "CreateTable orders"])
    }

    @Test("a failure is reported until Glue works again", arguments: ["GetTables", "CreateTable"])
    func failure(action: String) throws {
        let bench = try self.publishing()
        bench.glue.denied = [action]
        bench.wait(10)
        try bench.commit()
        #expect(bench.notedCause == "AWS Glue does not get the table's commits, because it is denied")
        bench.glue.denied = []
        bench.wait(10)
        #expect(bench.notedCause == nil)
        #expect(bench.glue.metadataURL(of: "orders") == self.currentURL(bench))
    }

    @Test("commits continue while Glue hangs")
    func hang() throws {
        let bench = try self.publishing()
        bench.glue.hangs = true
        bench.wait(10)
        let file = try bench.commit()
        bench.wait(10)
        try bench.expect([file], upTo: 10)
    }
}
