public import Wire

extension RequestHeader {
    /// Decodes the header of a request. The API key and version at its start determine the version of the header.
    ///
    /// Throws `unsupportedVersion` for an unknown API. Unknown versions of known APIs are read with the latest header,
    /// because `ApiVersions` requests must be answered in any version.
    public init(from reader: inout ByteReader) throws(DecodeError) {
        var ahead = reader
        let key = APIKey(rawValue: try ahead.readInt16())
        let version = try ahead.readInt16()
        guard APITable[key] != nil, version >= 0 else { throw reader.failure(.unsupportedVersion) }
        try self.init(from: &reader, version: APITable.requestHeaderVersion(for: key, version: version))
    }

    /// The API key.
    public var apiKey: APIKey { APIKey(rawValue: self.requestApiKey) }
}
