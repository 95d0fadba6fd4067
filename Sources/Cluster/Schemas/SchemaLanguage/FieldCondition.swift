/// Tests of fields that are joined by `and`, `or`, `not` and parentheses, such as `total < 100 and not paid == true`.
package struct FieldCondition: Sendable {
    package let tests: [FieldTest]
    /// Is asked between the tests of a record. If it returns true, tests are left out and the result means nothing.
    package var isOverdue: @Sendable () -> Bool = { false }
    private let root: Node

    indirect enum Node: Sendable {
        /// An index of `tests`.
        case test(Int)
        case not(Node)
        case and([Node])
        case or([Node])

        fileprivate func holds(_ isFulfilled: (Int) -> Bool) -> Bool {
            switch self {
            case .test(let index): isFulfilled(index)
            case .not(let operand): !operand.holds(isFulfilled)
            case .and(let operands): operands.allSatisfy { $0.holds(isFulfilled) }
            case .or(let operands): operands.contains { $0.holds(isFulfilled) }
            }
        }
    }

    package init(_ expression: String) throws(SchemaError) { try self.init(allOf: [expression]) }

    /// The condition that all expressions hold. They share the limit on the number of tests.
    package init(allOf expressions: [String]) throws(SchemaError) {
        var tests: [FieldTest] = []
        var operands: [Node] = []
        for expression in expressions {
            var parser = ConditionParser(expression, expressionCount: expressions.count)
            operands.append(try parser.condition(addingTo: &tests))
            try parser.finish()
        }
        self.tests = tests
        self.root = .and(operands)
    }

    package var paths: [FieldPath] { self.tests.map { FieldPath(names: $0.path) } }

    /// - Parameter isFulfilled: tells whether the test at an index holds. It is called until the result is certain.
    package func holds(_ isFulfilled: (_ index: Int) -> Bool) -> Bool {
        self.root.holds { self.mayRunTest(at: $0) && isFulfilled($0) }
    }

    /// Like `holds`, but runs all tests, so that an error does not depend on their order.
    package func holdsAfterAllTests(_ isFulfilled: (FieldTest) throws(SchemaError) -> Bool) throws(SchemaError) -> Bool
    {
        if self.tests.count == 1 {
            // The usual condition needs no array for each record.
            let result = try isFulfilled(self.tests[0])
            return self.root.holds { _ in result }
        }
        var results: [Bool] = []
        for (index, test) in self.tests.enumerated() {
            guard self.mayRunTest(at: index) else { return false }
            results.append(try isFulfilled(test))
        }
        return self.root.holds { results[$0] }
    }

    /// Whether a null key or a tombstone fulfils the condition. The condition must ask for null, as `. == null` does, so
    /// that a negation about a field finds no tombstones.
    package var holdsForNull: Bool {
        self.tests.contains(where: \.comparesWholeValueWithNull)
            && self.holds { self.tests[$0].path.isEmpty && self.tests[$0].accepts(.null) }
    }

    /// Whether the bytes are JSON and fulfil the condition. Other bytes do not even fulfil a negation.
    package func holds(inJSON bytes: [UInt8]) -> Bool {
        self.holds { self.tests[$0].holds(inJSON: bytes) } && bytes.isJSON
    }

    private func mayRunTest(at index: Int) -> Bool { index == 0 || !self.isOverdue() }
}
