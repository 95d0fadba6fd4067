import Core

/// One schema or subschema.
struct Node: Sendable {
    var rules = Rules()
    /// The positions of the subschemas in the document's nodes.
    var children: [Int] = []
    var references: [Reference] = []
    var hasDefault = false
    /// The cost of comparing `rules` with those of another node.
    var steps = 1
    /// The conditions that the node has. None for a schema that accepts everything.
    var parts: Parts = []
    /// The schema as it is written, for its annotations. It shares its memory with the document.
    var json = ExactJSON.null

    struct Reference: Sendable {
        /// Nil for the document of the node itself.
        let document: Document?
        let index: Int
    }

    /// The groups of keywords that compatibility treats like the parts of an `allOf`.
    struct Parts: OptionSet, Hashable {
        let rawValue: UInt8

        /// All keywords but those below.
        static let plain = Parts(rawValue: 1)
        static let references = Parts(rawValue: 2)
        static let allOf = Parts(rawValue: 4)
        static let anyOf = Parts(rawValue: 8)
        static let oneOf = Parts(rawValue: 16)
        static let not = Parts(rawValue: 32)
    }
}

/// A position in `Node.children`. Slots are assigned in a fixed order, so equal schemas have equal `Rules`.
typealias Slot = Int

/// The keywords that decide what is valid, in one form for all drafts.
struct Rules: Equatable, Sendable {
    var plain = Plain()
    var allOf: [Slot] = []
    var anyOf: [Slot] = []
    var oneOf: [Slot] = []
    var not: Slot?

    struct Plain: Equatable {
        var isFalse = false
        var types: Types?
        var constant: CanonicalValue?
        var enumeration: Set<CanonicalValue>?
        var numbers = Numbers()
        var length = Size()
        var pattern: ExactText?
        var arrays = Arrays()
        var objects = Objects()
        /// The schemas of `if`, `then` and `else`, or none.
        var conditional: [Slot] = []
    }

    struct Numbers: Equatable {
        var lower: Bound?
        var upper: Bound?
        var multipleOf: ExactNumber?
    }

    struct Bound: Equatable {
        let value: ExactNumber
        let isExclusive: Bool

        /// Whether this bound allows all that `other` allows.
        func includes(_ other: Bound, isUpper: Bool) -> Bool {
            guard self.value != other.value else { return !self.isExclusive || other.isExclusive }
            return (other.value < self.value) == isUpper
        }

        func keyword(isUpper: Bool) -> String {
            self.isExclusive ? (isUpper ? "exclusiveMaximum" : "exclusiveMinimum") : (isUpper ? "maximum" : "minimum")
        }
    }

    /// Both ends are inclusive.
    struct Size: Equatable {
        var min = 0
        var max = Int.max
    }

    struct Arrays: Equatable {
        var size = Size()
        var isUnique = false
        var prefix: [Slot] = []
        /// For the elements after `prefix`.
        var rest: Slot?
        var unevaluated: Slot?
        var contains: Slot?
        var containsCount = Size(min: 1)
        /// Since 2020-12, `unevaluatedItems` skips the elements that fit `contains`.
        var containsEvaluates = false
        /// Whether `prefix` is written as `items`, and `rest` as `additionalItems`.
        var isOldTuple = false

        var prefixKeyword: String { self.isOldTuple ? "items" : "prefixItems" }

        var restKeyword: String { self.isOldTuple ? "additionalItems" : "items" }
    }

    struct Objects: Equatable {
        var size = Size()
        var properties = NamedSlots()
        var patterns = NamedSlots()
        var additional: Slot?
        var unevaluated: Slot?
        var names: Slot?
        /// Sorted.
        var required: [ExactText] = []
        /// Sorted.
        var dependentNames: [Dependency] = []
        var dependentSchemas = NamedSlots()
        /// Whether the dependencies are written as `dependencies`, as up to draft 7.
        var hasOldDependencies = false

        var dependencyKeyword: String { self.hasOldDependencies ? "dependencies" : "dependentRequired" }
    }

    /// An object that has `name` must also have `needed`.
    struct Dependency: Hashable {
        let name: ExactText
        let needed: ExactText
    }

    /// Subschemas by name, in a fixed order so that messages do not depend on hashing.
    struct NamedSlots: Equatable {
        private(set) var entries: [(name: ExactText, slot: Slot)] = []
        private var slots: [ExactText: Slot] = [:]

        subscript(name: ExactText) -> Slot? { self.slots[name] }

        mutating func append(_ name: ExactText, _ slot: Slot) {
            self.entries.append((name, slot))
            self.slots[name] = slot
        }

        static func == (lhs: NamedSlots, rhs: NamedSlots) -> Bool { lhs.slots == rhs.slots }
    }
}

/// The values that `type` allows.
struct Types: OptionSet, Hashable {
    let rawValue: UInt8

    static let null = Types(rawValue: 1)
    static let boolean = Types(rawValue: 2)
    static let string = Types(rawValue: 4)
    static let array = Types(rawValue: 8)
    static let object = Types(rawValue: 16)
    static let integer = Types(rawValue: 32)
    /// Includes `integer`.
    static let number = Types(rawValue: 96)
    static let all = Types(rawValue: 127)

    static let named: [(name: String, types: Types)] = [
        ("null", .null), ("boolean", .boolean), ("string", .string), ("array", .array), ("object", .object),
        ("integer", .integer), ("number", .number),
    ]

    /// The shortest list of types that gives this set.
    var list: [(name: String, types: Types)] {
        Self.named.filter { self.contains($0.types) && !($0.types == .integer && self.contains(.number)) }
    }

    var text: String { self == .all ? "any type" : self.list.map(\.name).joined(separator: " or ") }
}
