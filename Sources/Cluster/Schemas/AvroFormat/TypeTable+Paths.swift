import Core

// The path of a field may name the branch of a union, as Avro's JSON does, or leave the branch out.

extension TypeTable {
    /// Limits the memory of following a path. It allows a field and a branch at each level of the deepest record.
    private static let namesMax = 2 * SchemaLimits.depthMax

    /// How many names at the start of the path spell the branch of a union; 0 if they do not. A named type has its simple
    /// name, or its full name in one piece or split at the dots. A field or a key that is called like the branch wins.
    func namesSpelling(branch: Int, in path: ArraySlice<String>) -> Int {
        guard let first = path.first else { return 0 }
        let type = self.types[branch]
        let isField = self.declares(first, in: type.kind == .array ? type.children[0] : branch)
        if type.kind == .map {
            guard let second = path.dropFirst().first, !self.declares(second, in: type.children[0]) else { return 0 }
        }
        var rest = type.label.utf8[...]
        for (index, name) in path.enumerated() {
            guard rest.starts(with: name.utf8) else { break }
            rest = rest.dropFirst(name.utf8.count)
            guard let separator = rest.popFirst() else { return index == 0 && isField ? 0 : index + 1 }
            guard separator == UInt8(ascii: ".") else { break }
        }
        return !isField && type.name?.simple == ExactText(first) ? 1 : 0
    }

    /// The path without the names of branches; nil if no value can be at the path. A path that takes too long to follow
    /// is returned unchanged.
    func withoutBranches(_ path: [String], from root: Int) -> [String]? {
        guard path.count <= Self.namesMax else { return path }
        var pending: [(type: Int, rest: ArraySlice<String>, kept: [String])] = [(root, path[...], [])]
        var visited: Set<[Int]> = []
        var stepsLeft = SchemaLimits.stepsMax / 10
        while let (index, rest, kept) = pending.popLast() {
            guard let name = rest.first else { return kept }
            guard visited.insert([index, rest.count]).inserted else { continue }
            let type = self.types[index]
            stepsLeft -= 1 + type.children.count
            guard stepsLeft >= 0 else { return path }
            switch type.kind {
            case .null, .boolean, .int, .long, .float, .double, .bytes, .string, .enum, .fixed: break
            case .array: pending.append((type.children[0], rest, kept))
            case .map: pending.append((type.children[0], rest.dropFirst(), kept + [name]))
            case .record:
                guard let position = type.positions[ExactText(name)] else { continue }
                pending.append((type.fields[position].type, rest.dropFirst(), kept + [name]))
            case .union:
                for branch in type.children.reversed() {
                    pending.append((branch, rest.dropFirst(self.namesSpelling(branch: branch, in: rest)), kept))
                }
            }
        }
        return nil
    }

    private func declares(_ field: String, in type: Int) -> Bool {
        self.types[type].kind == .record && self.types[type].positions[ExactText(field)] != nil
    }
}
