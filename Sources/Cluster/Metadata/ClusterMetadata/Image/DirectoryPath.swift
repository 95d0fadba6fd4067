/// The path of a log directory, without `.`, extra slashes, and `..` after a name.
///
/// A broker reports absolute paths, as in Kafka. Its `log.dirs` may have relative ones, and earlier releases report those.
package struct DirectoryPath: Hashable, Sendable {
    package let isAbsolute: Bool
    private var components: [Substring] = []

    package init(_ text: String) {
        self.isAbsolute = text.hasPrefix("/")
        for component in text.split(separator: "/") where component != "." {
            if component == "..", let last = self.components.last, last != ".." {
                self.components.removeLast()
            } else {
                self.components.append(component)
            }
        }
    }

    package var text: String { (self.isAbsolute ? "/" : "") + self.components.joined(separator: "/") }

    /// The components that an absolute form of the path ends with.
    package var names: ArraySlice<Substring> { self.components.drop { $0 == ".." } }

    /// Whether this path can mean a directory that a broker has reported. A client does not know its working directory.
    package func mayName(_ reported: String) -> Bool {
        let other = DirectoryPath(reported)
        guard !self.isAbsolute, other.isAbsolute else { return self == other }
        return other.components.suffix(self.names.count) == self.names
    }

    /// The entry of `log.dirs` for each path that a broker has reported.
    package static func entries(_ entries: [String], ofReported paths: [String]) -> [String: String] {
        // `data` also fits the directory of `more/data`, so the more specific entry chooses first.
        func rank(_ text: String) -> (Int, Int, Int) {
            let path = DirectoryPath(text)
            return (path.isAbsolute ? 1 : 0, path.names.count, -path.components.count)
        }
        var found: [String: String] = [:]
        for entry in entries.sorted(by: { rank($0) > rank($1) }) {
            let fitting = paths.filter { found[$0] == nil && DirectoryPath(entry).mayName($0) }
            if let path = fitting.max(by: { rank($0) < rank($1) }) { found[path] = entry }
        }
        return found
    }
}
