import Core

/// A history by partition: the writers and readers of each value, and the operations that must have been executed.
///
/// Operations are identified by their index in the history, partitions by their index in `partitions`.
struct HistoryIndex {
    struct Send {
        var value: WrittenValue
        /// -1 if the response did not contain it.
        var offset: Offset
        var operation: Int32
        var isReadOK = false
    }

    struct Read {
        var value: WrittenValue
        var offset: Offset
        var operation: Int32
    }

    /// The sends and reads of a partition, in the order of their start times.
    struct Partition {
        var key: TopicPartition
        var sends: [Send] = []
        var reads: [Read] = []
        /// The index in `sends` of the writer of each value.
        var writers: [WrittenValue: Int32] = [:]
    }

    let operations: [ClientOperation]
    /// The indexes of the operations in the order of their start times.
    let order: [Int32]
    private(set) var partitions: [Partition] = []
    private var places: [TopicPartition: Int32] = [:]
    /// Whether each operation was executed: its result is `ok`, or it is unknown and an `ok` read returned one of its
    /// values.
    private(set) var isCommitted: [Bool]

    init(_ operations: [ClientOperation]) {
        self.operations = operations
        self.order = (0..<Int32(operations.count)).sorted { one, other in
            let (began, otherBegan) = (operations[Int(one)].began, operations[Int(other)].began)
            return began == otherBegan ? one < other : began < otherBegan
        }
        self.isCommitted = operations.map { $0.outcome == .ok }
        for operation in self.order {
            for step in operations[Int(operation)].steps { self.take(step, of: operation) }
        }
        self.connectReadsToWriters()
    }

    /// The index of a partition; nil if no operation used it.
    func place(of key: TopicPartition) -> Int? { self.places[key].map { Int($0) } }

    /// The operation that sent a value; nil if there is none.
    func writer(of value: WrittenValue, at place: Int) -> Int32? {
        let partition = self.partitions[place]
        return partition.writers[value].map { partition.sends[Int($0)].operation }
    }

    private mutating func place(for key: TopicPartition) -> Int {
        if let known = self.places[key] { return Int(known) }
        self.places[key] = Int32(self.partitions.count)
        self.partitions.append(Partition(key: key))
        return self.partitions.count - 1
    }

    private mutating func take(_ step: ClientStep, of operation: Int32) {
        switch step {
        case .send(let sent):
            let place = self.place(for: sent.key)
            let index = Int32(self.partitions[place].sends.count)
            let previous = self.partitions[place].writers.updateValue(index, forKey: sent.value)
            precondition(previous == nil, "value \(sent.value) was sent to \(sent.key) twice")
            self.partitions[place].sends.append(
                Send(value: sent.value, offset: sent.offset ?? .unknown, operation: operation))
        case .poll(let polled):
            let place = self.place(for: polled.key)
            for read in polled.reads {
                self.partitions[place].reads.append(
                    Read(value: read.value, offset: read.offset, operation: operation))
            }
        }
    }

    private mutating func connectReadsToWriters() {
        for place in self.partitions.indices {
            for index in self.partitions[place].reads.indices {
                let read = self.partitions[place].reads[index]
                guard self.operations[Int(read.operation)].outcome == .ok,
                    let writer = self.partitions[place].writers[read.value]
                else { continue }
                self.partitions[place].sends[Int(writer)].isReadOK = true
                let operation = Int(self.partitions[place].sends[Int(writer)].operation)
                if self.operations[operation].outcome == .info { self.isCommitted[operation] = true }
            }
        }
    }
}
