/// An array that allocates nothing for its first two elements, for the short lists on the path of a record.
public struct SmallArray<Element>: RandomAccessCollection {
    @usableFromInline var element0: Element?
    @usableFromInline var element1: Element?
    @usableFromInline var rest: [Element]?

    @inlinable
    public init() {}

    @inlinable
    public init(_ elements: some Sequence<Element>) {
        for element in elements { self.append(element) }
    }

    @inlinable
    public var startIndex: Int { 0 }

    @inlinable
    public var endIndex: Int {
        guard case .some = self.element0 else { return 0 }
        guard case .some = self.element1 else { return 1 }
        return 2 + (self.rest?.count ?? 0)
    }

    @inlinable
    public subscript(index: Int) -> Element {
        guard let element = index == 0 ? self.element0 : index == 1 ? self.element1 : self.rest?[index - 2] else {
            preconditionFailure("the index is out of range")
        }
        return element
    }

    @inlinable
    public mutating func append(_ element: Element) {
        switch self.endIndex {
        case 0: self.element0 = element
        case 1: self.element1 = element
        case 2: self.rest = [element]
        default: self.rest?.append(element)
        }
    }
}

extension SmallArray: ExpressibleByArrayLiteral {
    @inlinable
    public init(arrayLiteral elements: Element...) { self.init(elements) }
}

extension SmallArray: Equatable where Element: Equatable {}

extension SmallArray: Sendable where Element: Sendable {}
