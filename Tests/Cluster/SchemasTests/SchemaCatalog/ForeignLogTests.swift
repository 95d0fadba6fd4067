import Core
import Schemas
import Testing

@Suite("The topic of another registry")
struct ForeignLogTests {
    private func fold(_ records: [(key: String, value: String?)]) -> ForeignLog {
        var log = ForeignLog()
        for (offset, record) in records.enumerated() {
            log.add(key: Array(record.key.utf8), value: record.value.map { Array($0.utf8) }, at: Offset(Int64(offset)))
        }
        return log
    }

    private func version(_ number: Int, id: Int, _ text: String = #"\"int\""#) -> (key: String, value: String?) {
        (
            #"{"keytype":"SCHEMA","subject":"s","version":\#(number),"magic":1}"#,
            #"{"subject":"s","version":\#(number),"id":\#(id),"schema":"\#(text)","deleted":false}"#
        )
    }

    @Test("A tombstone counts although its key has another order and magic, and its id stays reserved")
    func tombstone() {
        let log = self.fold([
            self.version(1, id: 7), (#"{"magic":0,"version":1,"subject":"s","keytype":"SCHEMA"}"#, nil),
        ])
        #expect(log.versions.isEmpty && log.highestIDs == [Subject.defaultContext: 7])
    }

    @Test("A deletion of a subject affects the versions that exist at that point, and may have none")
    func deletions() {
        let deletion = (
            #"{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}"#, Optional(#"{"subject":"s","version":2}"#)
        )
        let records = [deletion, self.version(1, id: 1), deletion, self.version(2, id: 2)]
        #expect(self.fold(records).documents.map(\.version.isDeleted) == [true, false])
        let cleared = self.fold(
            records + [(#"{"keytype":"CLEAR_SUBJECT","subject":"s","magic":0}"#, #"{"subject":"s"}"#)])
        #expect(cleared.documents.map(\.version.id) == [2] && cleared.omissions.isEmpty)
    }

    @Test("Of two texts for one id the first counts, and one that cannot be parsed is imported as it is")
    func texts() throws {
        let log = self.fold([self.version(1, id: 1, "no schema "), self.version(2, id: 1), ("not JSON", "")])
        let imported = try SchemaCatalog().identified(log.documents, after: Registry())
        #expect(imported.map(\.schema.text) == ["no schema ", "no schema "] && log.omissions.count == 1)
    }

    @Test("An id that is used again after its permanent deletion has the new text, as after compaction")
    func reusedID() {
        let old = self.version(1, id: 1)
        let new = self.version(1, id: 1, #"\"long\""#)
        let log = self.fold([old, (old.key, nil), new])
        #expect(log.documents == self.fold([new]).documents)
    }

    @Test("An export is read back as the same state")
    func export() {
        let config = (#"{"keytype":"CONFIG","subject":null,"magic":0}"#, Optional(#"{"compatibilityLevel":"FULL"}"#))
        let log = self.fold([self.version(1, id: 3), self.version(4, id: 2, #"\"long\""#), config])
        let again = self.fold(log.records.map { ($0.key, $0.value) })
        #expect(again.documents == log.documents && again.documents.count == 2)
        #expect(again.configs[Subject("")]?.level == .full)
    }
}
