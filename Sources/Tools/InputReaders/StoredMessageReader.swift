import Coordination
import Messages
import Metadata
import Wire

/// Reads the messages that logs and files hold.
///
/// Shape: a byte that chooses the message, then for most of them its version 1 and its bytes. Records of the metadata
/// log come with the frame that names them; those of the coordinators' logs as the key's length 1, the key, and the
/// value.
enum StoredMessageReader {
    /// Choices below this one are indexes of `StoredMessages.types`.
    private static let metadataChoice = 200
    private static let groupChoice = 201
    private static let transactionChoice = 202

    static func read(_ input: ByteSlice) {
        guard let (choice, rest) = input.choiceAndRest else { return }
        do {
            switch Int(choice) {
            case StoredMessages.types.indices:
                guard let (version, bytes) = rest.choiceAndRest else { return }
                let type = StoredMessages.types[Int(choice)]
                try MessageReader.read(type, bytes, version: Int16(version))
            case Self.metadataChoice: try self.readMetadata(rest)
            case Self.groupChoice: try self.readCoordinatorRecord(GroupRecord.self, rest)
            case Self.transactionChoice: try self.readCoordinatorRecord(TransactionRecord.self, rest)
            default: break
            }
        } catch {
            // Refused, as it may be.
        }
    }

    private static func readMetadata(_ bytes: ByteSlice) throws(MetadataRecordError) {
        let record = try MetadataRecord(decoding: bytes)
        var writer = ByteWriter()
        record.encode(into: &writer, version: record.validVersions.upperBound)
        do throws(MetadataRecordError) {
            _ = try MetadataRecord(decoding: writer.finish())
        } catch {
            preconditionFailure("a metadata record was written and cannot be read: \(error)")
        }
    }

    private static func readCoordinatorRecord<Record: CoordinatorRecord>(
        _ type: Record.Type, _ bytes: ByteSlice
    ) throws {
        guard let (keyCount, rest) = bytes.choiceAndRest, Int(keyCount) <= rest.count else { return }
        let value = rest.dropping(Int(keyCount))
        let stored = EncodedRecord(key: rest[0..<Int(keyCount)], value: value.isEmpty ? nil : value)
        guard let record = try Record.decode(stored, producer: nil) else { return }
        let written = try record.encoded()
        do {
            let again = try Record.decode(written, producer: nil)
            precondition(again != nil, "a written record has no type")
        } catch {
            preconditionFailure("a record was written and cannot be read: \(error)")
        }
    }
}
