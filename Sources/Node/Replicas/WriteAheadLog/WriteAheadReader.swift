import Core
import System
import Wire

/// Reads parts of write-ahead objects, with as few requests and bytes as it can. Completions run on the loop of the tier.
///
/// The result for an object that was deleted after its listing is nil.
struct WriteAheadReader: Sendable {
    let tier: RemoteTier
    let lane: ObjectLane
    let scope: CancellationScope

    typealias Completion<Value> = @Sendable (Result<Value?, DamagedObject>) -> Void

    /// The first request takes this much: a small object whole, or a table of a thousand chunks and more.
    private static let frontBytes = 128 << 10

    /// Reads the table, and returns it with the bytes that were read.
    func table(
        of object: ObjectEntry, frontBytes: Int = WriteAheadReader.frontBytes,
        completion: @escaping Completion<(table: WriteAheadTable, front: ByteSlice)>
    ) {
        self.tier.objects.get(object.key, range: 0..<frontBytes, lane: self.lane, for: self.scope) { front in
            guard let front else { return completion(.success(nil)) }
            do throws(DamagedObject) {
                let size = try WriteAheadTable.size(front: front, objectBytes: object.size, key: object.key)
                guard size <= frontBytes else {
                    return self.table(of: object, frontBytes: size, completion: completion)
                }
                let table = try WriteAheadTable(front: front, objectBytes: object.size, key: object.key)
                completion(.success((table, front)))
            } catch {
                completion(.failure(error))
            }
        }
    }

    /// Reads and checks the chunks whose entries are wanted.
    func chunks(
        of object: ObjectEntry, where isWanted: @escaping @Sendable (WriteAheadTable.Entry) -> Bool,
        completion: @escaping Completion<[WriteAheadChunk]>
    ) {
        self.table(of: object) { result in
            guard case .success(let (table, front)?) = result else { return completion(result.map { _ in nil }) }
            let entries = table.entries.filter(isWanted)
            guard let first = entries.first, let last = entries.last, last.range.upperBound > front.count else {
                return completion(Self.chunks(entries, in: front, at: 0, key: object.key))
            }
            let range = first.range.lowerBound..<last.range.upperBound
            self.tier.objects.get(object.key, range: range, lane: self.lane, for: self.scope) { bytes in
                guard let bytes else { return completion(.success(nil)) }
                self.tier.offLoop(
                    for: self.scope, { Self.chunks(entries, in: bytes, at: range.lowerBound, key: object.key) },
                    then: completion)
            }
        }
    }

    private static func chunks(
        _ entries: [WriteAheadTable.Entry], in bytes: ByteSlice, at position: Int, key: String
    ) -> Result<[WriteAheadChunk]?, DamagedObject> {
        Result { () throws(DamagedObject) in
            try entries.map { (entry) throws(DamagedObject) in try entry.chunk(in: bytes, at: position, key: key) }
        }
    }
}

extension ObjectEntry {
    /// Whether the key is that of a write-ahead object. Other objects are neither read nor deleted.
    var isWriteAhead: Bool {
        if case .writeAheadObject = ObjectKeys.parse(self.key) { true } else { false }
    }
}
