import Core

// Checks each value against the log of its partition and against its writer.
extension HistoryCheck {
    /// Finds inconsistent-offsets and duplicate.
    mutating func checkLog(at place: Int) {
        let key = self.index.partitions[place].key
        for conflict in self.logs[place].conflicts {
            self.findings.add(
                Anomaly(
                    kind: .inconsistentOffsets, key: key, offsets: [conflict.offset], values: conflict.values,
                    operations: conflict.operations.map { OperationID($0) }))
        }
        guard !self.logs[place].duplicates.isEmpty else { return }
        // After an unclean leader election, lost records may be stored again at another offset. They count as
        // duplicates if a reader found both in one log, or if neither offset was lost.
        let readTwice = self.findings.losses[key] == nil ? [] : self.valuesReadTwice(at: place)
        for duplicate in self.logs[place].duplicates {
            let writer = self.index.writer(of: duplicate.value, at: place)
            let isInOneLog =
                readTwice.contains(duplicate.value)
                || duplicate.offsets.count { !self.findings.touchesLoss([$0], in: key) } > 1
            self.findings.add(
                Anomaly(
                    kind: isInOneLog ? .duplicate : .lossAfterUncleanElection, key: key, offsets: duplicate.offsets,
                    values: [duplicate.value], operations: writer.map { [OperationID($0)] } ?? []))
        }
    }

    /// Values that a reader has read at several offsets without seeking back in between.
    private func valuesReadTwice(at place: Int) -> Set<WrittenValue> {
        let key = self.index.partitions[place].key
        var twice: Set<WrittenValue> = []
        var passes: [ProcessID: (last: Offset, values: Set<WrittenValue>)] = [:]
        for position in self.index.order {
            let operation = self.index.operations[Int(position)]
            guard case .steps(let steps) = operation.action else {
                passes[operation.process] = nil
                continue
            }
            var pass = passes.removeValue(forKey: operation.process) ?? (.unknown, [])
            for case .poll(let polled) in steps where polled.key == key {
                for read in polled.reads {
                    if read.offset <= pass.last { pass.values.removeAll() }
                    pass.last = read.offset
                    if !pass.values.insert(read.value).inserted { twice.insert(read.value) }
                }
            }
            passes[operation.process] = pass
        }
        return twice
    }

    /// Finds G1a, unwritten-read, lost-write and unseen.
    mutating func checkValues(at place: Int) {
        let partition = self.index.partitions[place]
        var told: Set<WrittenValue> = []
        var bound: Int32 = -1
        for read in partition.reads where self.outcome(read.operation) == .ok {
            if let span = self.logs[place].spans[read.value] { bound = max(bound, span.first) }
            let writer = partition.writers[read.value].map { partition.sends[Int($0)].operation }
            let isAborted = writer.map { self.outcome($0) == .fail }
            guard isAborted ?? true, told.insert(read.value).inserted else { continue }
            self.findings.add(
                Anomaly(
                    kind: isAborted == nil ? .unwrittenRead : .abortedRead, key: partition.key,
                    offsets: [read.offset], values: [read.value],
                    operations: [writer, read.operation].compactMap { $0.map { OperationID($0) } }))
        }
        let found = self.options.finalReader.map { self.values(readBy: $0, at: place) }
        for send in partition.sends where self.index.isCommitted[Int(send.operation)] {
            var anomaly = Anomaly(
                kind: .lostWrite, key: partition.key, offsets: send.offset >= 0 ? [send.offset] : [],
                values: [send.value], operations: [OperationID(send.operation)])
            if !send.isReadOK, let span = self.logs[place].spans[send.value], span.last <= bound {
                self.findings.add(anomaly)
            }
            let isFound = found?.contains(send.value) ?? send.isReadOK
            if self.options.hasFinalReads, !isFound, self.outcome(send.operation) == .ok {
                anomaly.kind = .unseen
                self.findings.add(anomaly)
            }
        }
    }

    private func values(readBy process: ProcessID, at place: Int) -> Set<WrittenValue> {
        let reads = self.index.partitions[place].reads.lazy.filter {
            let operation = self.index.operations[Int($0.operation)]
            return operation.process == process && operation.outcome == .ok
        }
        return Set(reads.map(\.value))
    }
}
