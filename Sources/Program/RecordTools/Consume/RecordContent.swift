import ApusCore
import KafkaClient
import KafkaPrimitives
import KafkaRecords
package import SchemaCatalog
import SchemaFormats
package import SchemaLanguage

/// Which records `apus consume` prints, and whether it decodes them.
package struct RecordContent {
    /// The schemas of the cluster.
    package struct Schemas {
        let decoder: RecordDecoder
        let outage: () -> String?

        /// - Parameter outage: tells why a schema could not be fetched that may exist.
        package init(decoder: RecordDecoder, outage: @escaping () -> String?) {
            self.decoder = decoder
            self.outage = outage
        }
    }

    private let schemas: Schemas?
    private let conditions: RecordDecoder.Conditions?
    private let key: [UInt8]?
    /// Each is reported once.
    private var problems: Set<String> = []

    private static let problemsMax = 20

    package init(schemas: Schemas? = nil, tests: [FieldTest] = [], key: String? = nil) {
        self.schemas = schemas
        self.conditions = tests.isEmpty ? nil : RecordDecoder.Conditions(tests)
        self.key = key.map { Array($0.utf8) }
    }

    /// The record as it is printed; nil if it is left out. What cannot be decoded stays as it is.
    ///
    /// - Throws: if the registry does not answer, because the record might match.
    mutating func shown(_ record: Record, report: (String) -> Void) throws(ClientError) -> Record? {
        let decoder = self.schemas?.decoder
        let isWanted =
            self.key.map { record.hasKey($0, decoder) } != false
            && self.conditions?.hold(in: record, isKey: false, decoder) != false
        var shown = record
        for isKey in [true, false] {
            guard let decoder, isWanted || !isKey && self.conditions != nil, let frame = record.frame(isKey: isKey)
            else { continue }
            do throws(SchemaError) {
                if !isWanted {
                    try decoder.requireSchema(of: frame)
                } else if isKey {
                    shown.key = ByteSlice(try decoder.decode(frame).json.get())
                } else {
                    shown.value = ByteSlice(try decoder.decode(frame).json.get())
                }
            } catch {
                guard self.problems.count < Self.problemsMax, self.problems.insert(error.message).inserted else {
                    continue
                }
                report("the \(isKey ? "key" : "value") at offset \(record.offset) is not decoded: \(error)")
            }
        }
        if let outage = self.schemas?.outage() { throw ClientError(.system, outage) }
        return isWanted ? shown : nil
    }
}
