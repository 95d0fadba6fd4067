import Core
import Metadata
import Wire

/// Reads the texts of an access control entry, and judges by it a request whose principal and host are hostile too.
///
/// Shape: the codes of resource type, pattern type, operation and permission, 1 each, then texts, each ended by a byte
/// of value 0: resource name, principal and host of the entry, then name, principal and address of the request.
enum AccessReader {
    static func read(_ input: ByteSlice) {
        guard input.count >= 4 else { return }
        let codes = input.array.prefix(4).map { Int8(bitPattern: $0) }
        let texts = input.dropping(4).array.split(separator: 0, maxSplits: 5, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        func text(_ index: Int) -> String { texts.indices.contains(index) ? texts[index] : "" }
        let entry = AccessControlEntry(
            resourceType: ResourceType(rawValue: codes[0]), resourceName: text(0),
            patternType: PatternType(rawValue: codes[1]), principal: text(1), host: text(2),
            operation: AccessOperation(rawValue: codes[2]), permission: AccessPermission(rawValue: codes[3]))
        precondition(!entry.description.isEmpty, "every entry can be described")
        for name in texts {
            _ = ResourceType(name: name)
            _ = PatternType(name: name)
            _ = AccessOperation(name: name)
            _ = AccessPermission(name: name)
        }
        guard let principal = Principal(text(4)), let host = HostAddress(text(5)) else { return }
        precondition(HostAddress(host.description) == host, "\(host) is read as another address once it is written")
        var list = AccessControlList([entry])
        list.insert(entry, id: KafkaUUID(high: 1, low: 1))
        let authorizer = Authorizer(superUsers: [Principal.anonymous], allowsWithoutEntries: false)
        _ = authorizer.operations(
            allowedTo: Authorizer.Subject(principal: principal, host: host), on: entry.resourceType, text(3), in: list)
        _ = list.remove(KafkaUUID(high: 1, low: 1))
    }
}
