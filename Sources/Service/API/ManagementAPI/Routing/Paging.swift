/// A part of a list.
package struct Page<Item> {
    package var items: [Item]
    /// The length of the whole list.
    package var total: Int
    package var offset: Int
    package var limit: Int

    /// The same page with other items.
    package func with<Other>(_ items: [Other]) -> Page<Other> {
        Page<Other>(items: items, total: self.total, offset: self.offset, limit: self.limit)
    }

    package func map<Other>(_ convert: (Item) -> Other) -> Page<Other> { self.with(self.items.map(convert)) }
}

extension Page: Sendable where Item: Sendable {}

/// The parameters `offset` and `limit`.
package struct Paging: Sendable {
    package let offset: Parameter<Int>
    package let limit: Parameter<Int>

    /// The requested part of `items`. Its cost does not depend on the length of the list.
    package func page<Items: RandomAccessCollection>(of items: Items, _ call: Call) -> Page<Items.Element> {
        let (offset, limit) = (call[self.offset], call[self.limit])
        return Page(
            items: Array(items.dropFirst(offset).prefix(limit)), total: items.count, offset: offset, limit: limit)
    }
}

extension RouteDeclaration {
    package mutating func paging() -> Paging {
        Paging(
            offset: self.query("offset", .int(0...Int(Int32.max)), default: 0, "The number of items to skip."),
            limit: self.query("limit", .int(1...1000), default: 100, "The most items to return; default: 100."))
    }

    /// The parameter `search`.
    package mutating func search() -> Parameter<SearchText> {
        let input = Input<String>.text(0...255).map { SearchText($0) }
        return self.query("search", input, default: SearchText(""), "Only names that contain this text, in any case.")
    }
}

/// A text that names must contain. The case of ASCII letters does not matter.
package struct SearchText: Hashable, Sendable {
    private let bytes: [UInt8]

    package init(_ text: String) {
        self.bytes = text.utf8.map(Self.folded)
    }

    package var isEmpty: Bool { self.bytes.isEmpty }

    package func matches(_ name: String) -> Bool {
        var name = name
        return name.withUTF8 { name in
            stride(from: 0, through: name.count - self.bytes.count, by: 1).contains { start in
                self.bytes.indices.allSatisfy { Self.folded(name[start + $0]) == self.bytes[$0] }
            }
        }
    }

    private static func folded(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }
}

extension Output {
    package func page(_ name: String) -> Output<Page<Value>> {
        .object(name) { o in
            o.field("data", self.list) { $0.items }
            o.field("total", .int, "The number of items on all pages.") { $0.total }
            o.field("offset", .int) { $0.offset }
            o.field("limit", .int) { $0.limit }
        }
    }
}
