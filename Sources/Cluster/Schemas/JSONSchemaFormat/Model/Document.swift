/// The nodes of one schema text. References point only to imports, so documents form no cycle.
final class Document: Sendable {
    let index: DocumentIndex
    let nodes: [Node]
    /// The node for each entry of `index` that was parsed as a schema.
    let nodesByEntry: [Int: Int]
    /// Whether a node of this document, or of a document that it refers to, has a `LogicalType`.
    let hasConnectTypes: Bool
    /// For each node.
    fileprivate let connectTypes: [LogicalType?]
    private let rootNode: Int

    /// Every document begins with the nodes for `true` and `false`.
    static let trueNode = 0
    static let falseNode = 1

    init(index: DocumentIndex, nodes: [Node], nodesByEntry: [Int: Int], rootNode: Int) {
        self.index = index
        self.nodes = nodes
        self.nodesByEntry = nodesByEntry
        self.rootNode = rootNode
        let types = nodes.map { LogicalType(titleOf: $0.json) }
        let importsTypes = nodes.contains { node in node.references.contains { $0.document?.hasConnectTypes == true } }
        self.connectTypes = types
        self.hasConnectTypes = importsTypes || types.contains { $0 != nil }
    }

    var root: Subschema { Subschema(document: self, index: self.rootNode) }
}

/// A node together with its document. Two are equal if they are the same node.
struct Subschema: Hashable {
    let document: Document
    let index: Int

    var rules: Rules { self.document.nodes[self.index].rules }

    var parts: Node.Parts { self.document.nodes[self.index].parts }

    var steps: Int { self.document.nodes[self.index].steps }

    var hasDefault: Bool { self.document.nodes[self.index].hasDefault }

    var json: ExactJSON { self.document.nodes[self.index].json }

    var connectType: LogicalType? { self.document.connectTypes[self.index] }

    var isFalse: Bool { self.index == Document.falseNode }

    /// A schema that accepts everything.
    var open: Subschema { Subschema(document: self.document, index: Document.trueNode) }

    var children: [Subschema] {
        self.document.nodes[self.index].children.map { Subschema(document: self.document, index: $0) }
    }

    var references: [Subschema] {
        self.document.nodes[self.index].references.map {
            Subschema(document: $0.document ?? self.document, index: $0.index)
        }
    }

    /// The subschema in a slot. An absent one accepts everything.
    subscript(slot: Slot?) -> Subschema {
        guard let slot else { return self.open }
        return Subschema(document: self.document, index: self.document.nodes[self.index].children[slot])
    }

    static func == (lhs: Subschema, rhs: Subschema) -> Bool { lhs.document === rhs.document && lhs.index == rhs.index }

    func hash(into hasher: inout Hasher) {
        hasher.combine(ObjectIdentifier(self.document))
        hasher.combine(self.index)
    }
}
