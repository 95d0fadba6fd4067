import Administration
import Client
import Core
import Wire

// A letter need not have a copy of its job, so the list also reads the jobs' topics, as far as the caller may.
extension DeadLetterQueue {
    private typealias Place = (partition: TopicPartition, offset: Offset)
    private typealias Job = (record: FoundRecord, isMatch: Bool)

    /// The most letters that one call looks at.
    private static let pageMax = 1000
    /// Longer keys and values are searched whole, and returned cut.
    private static let shownBytesMax = 1024

    /// Up to `limit` letters that were neither sent back nor discarded, by partition and offset.
    ///
    /// - Parameter text: only letters whose job has it in its key or value, in any case.
    /// - Throws: `ClientError` or `APIError`.
    package func list(from cursor: LetterCursor?, limit: Int, containing text: String?) async throws -> DeadLetterPage {
        precondition(limit > 0)
        let filter = try RecordFilter(text: text, regex: nil, ignoresCase: true, parts: [.key, .value])
        var page = try await self.letters(from: cursor, limit: text == nil ? min(limit, Self.pageMax) : Self.pageMax)
        let letters: [ListedLetter] = exchange(&page.letters, with: [])
        let places: [Place] = letters.map { $0.placeOfJob(letterTopic: page.topic) }
        var wanted = try await self.reachable(places)
        var jobs: [TopicPartition: [Offset: Job]] = [:]
        let deadline: Instant = self.now + Self.callTimeMax
        for (var listed, place) in zip(letters, places) {
            let needsFetch: Bool = wanted[place.partition]?.contains(place.offset) == true
            guard page.letters.count < limit, !needsFetch || self.now < deadline else {
                page.next = listed.cursor
                break
            }
            if needsFetch {
                let found = try await self.fetchJobs(from: place, wanted: &wanted, filter)
                jobs[place.partition, default: [:]].merge(found) { $1 }
            }
            guard let job = jobs[place.partition]?[place.offset], listed.mayHaveJob(from: job.record.timestamp) else {
                page.unreadCount += 1
                if text == nil { page.letters.append(listed) }
                continue
            }
            listed.job = job.record
            if job.isMatch { page.letters.append(listed) }
        }
        return page
    }

    /// The offsets in the partitions that have a leader. A fetch from another would wait for its timeout.
    private func reachable(_ places: [Place]) async throws -> [TopicPartition: Set<Offset>] {
        let topics = try await self.client.admin.visibleTopics(among: Set(places.map { $0.partition.topic }))
        let byName: [String: TopicMetadata] = Dictionary(topics.map { ($0.name, $0) }) { $1 }
        var offsets: [TopicPartition: Set<Offset>] = [:]
        for place in places {
            let index = Int(place.partition.partition.rawValue)
            guard let all = byName[place.partition.topic]?.partitions, index < all.count, all[index].leader >= 0
            else { continue }
            offsets[place.partition, default: []].insert(place.offset)
        }
        return offsets
    }

    /// Fetches once, and removes from `wanted` what needs no further fetch, which includes `place`.
    private func fetchJobs(from place: Place, wanted: inout [TopicPartition: Set<Offset>], _ filter: RecordFilter)
        async throws -> [Offset: Job]
    {
        let offsets: Set<Offset> = wanted[place.partition] ?? []
        let form = FoundRecord.Form(bytesMax: Self.shownBytesMax)
        let take: @Sendable (inout [Offset: Job], Record, CompressionCodec) -> Bool = { jobs, record, _ in
            guard offsets.contains(record.offset) else { return true }
            var found = FoundRecord(record, partition: place.partition.partition, epoch: .unknown, form: form)
            found.headers = []
            jobs[record.offset] = (record: found, isMatch: filter.verdict(on: record) != .mismatch)
            return true
        }
        let last: Offset = offsets.max() ?? place.offset
        do {
            let scan = try await self.client.scan(place.partition, place.offset..<(last + 1), into: [:], take: take)
            var end: Offset = place.offset + 1
            if case .reached(let offset) = scan.end { end = offset }
            wanted[place.partition] = offsets.filter { $0 < place.offset || $0 >= end }
            return scan.state
        } catch is ClientError {
            // The list needs no right to read jobs. The page counts those that it lacks.
            wanted = wanted.filter { $0.key.topic != place.partition.topic }
            return [:]
        }
    }
}
