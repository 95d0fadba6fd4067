/// All known APIs by key.
public enum APITable {
    /// All APIs, ordered by key.
    public static var all: [APIDescription] { self.rows }

    /// Rows by key. Unused keys have none.
    private static let byKey: [APIDescription?] = {
        var table = [APIDescription?](repeating: nil, count: Int(Self.rows.last?.key.rawValue ?? -1) + 1)
        for row in Self.rows { table[Int(row.key.rawValue)] = row }
        return table
    }()

    /// The API with this key, or nil if there is none.
    public static subscript(key: APIKey) -> APIDescription? {
        guard key.rawValue >= 0, Int(key.rawValue) < self.byKey.count else { return nil }
        return self.byKey[Int(key.rawValue)]
    }

    /// The version of a request's header: 2 with tagged fields in flexible versions, otherwise 1.
    ///
    /// Unknown newer versions are treated like the latest known version. Header version 0, which has no client id, was
    /// used only by an API that no longer exists.
    public static func requestHeaderVersion(for key: APIKey, version: Int16) -> Int16 {
        guard let first = self[key]?.flexibleFrom else { return 1 }
        return version >= first ? 2 : 1
    }

    /// The version of a response's header: 1 with tagged fields in flexible versions, otherwise 0.
    ///
    /// It is always 0 for `ApiVersions`, so that clients can read the response before they know the versions of the
    /// broker (KIP-511).
    public static func responseHeaderVersion(for key: APIKey, version: Int16) -> Int16 {
        guard key != .apiVersions, let first = self[key]?.flexibleFrom else { return 0 }
        return version >= first ? 1 : 0
    }
}
