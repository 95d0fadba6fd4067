import Chaos
import Core
import Tables

/// Orders in Avro. All fields of an order follow from its number, so that a record and a row can be checked alone.
struct DemoOrders: ValueEncoding {
    static let schema = """
        {"type": "record", "name": "Order", "fields": [{"name": "number", "type": "long"}, \
        {"name": "article", "type": "string"}, {"name": "cents", "type": "long"}]}
        """
    static let fieldNames = ["number", "article", "cents"]
    private static let articles = ["tea", "coffee", "cocoa", "honey", "bread"].map { Array($0.utf8) }

    /// The magic byte and the id of the schema.
    private let prefix: [UInt8]

    init(schemaID: Int32) {
        self.prefix = [0] + withUnsafeBytes(of: schemaID.bigEndian) { [UInt8]($0) }
    }

    /// The fields of an order, in the order of the schema. The number must not be negative.
    static func fields(of number: Int) -> [ColumnValue?] {
        [.long(Int64(number)), .bytes(self.article(of: number)), .long(Int64(self.cents(of: number)))]
    }

    func bytes(of order: WrittenValue) -> [UInt8] {
        let number = Int(order.rawValue)
        let article = Self.article(of: number)
        var value = self.prefix
        Self.append(number, to: &value)
        Self.append(article.count, to: &value)
        value += article
        Self.append(Self.cents(of: number), to: &value)
        return value
    }

    func value(in bytes: UnsafeRawBufferPointer) -> WrittenValue? {
        var doubled: Int64 = 0
        for (index, byte) in bytes.dropFirst(self.prefix.count).prefix(5).enumerated() {
            doubled |= Int64(byte & 0x7f) << (7 * index)
            if byte < 0x80 { break }
        }
        let order = WrittenValue(doubled / 2)
        return self.bytes(of: order) == [UInt8](bytes) ? order : nil
    }

    private static func article(of number: Int) -> [UInt8] { self.articles[number % self.articles.count] }

    private static func cents(of number: Int) -> Int { 199 + number % 47 * 50 }

    private static func append(_ number: Int, to value: inout [UInt8]) {
        var rest = number * 2
        while rest > 0x7f {
            value.append(UInt8(rest & 0x7f) | 0x80)
            rest >>= 7
        }
        value.append(UInt8(rest))
    }
}
