import Core
import Testing

@testable import Coordination

/// A share partition with a log of batches, and a coordinator that answers when the test lets it.
final class PartitionHarness {
    var machine: SharePartition
    var batches: [ShareBatch]
    var logStart: Offset = 0
    var now = Instant(nanoseconds: 0)
    /// What the coordinator has stored.
    var stored: ShareState
    /// The call that waits for its answer.
    private(set) var call: ShareEffects.Call?
    /// The effects since `takeEffects`, without calls.
    private var effects = ShareEffects()
    private var lastWaiter: UInt64 = 100

    static let (alice, bob) = (ShareHolder(rawValue: 1), ShareHolder(rawValue: 2))

    /// - Parameter sizes: the numbers of records of the batches.
    init(
        sizes: [Int64], stored: ShareState = ShareState(stateEpoch: 2, startOffset: 0), settles: Bool = true,
        _ configure: (inout SharePolicy) -> Void = { _ in }
    ) {
        var policy = SharePolicy()
        policy.backoff = .zero
        configure(&policy)
        self.machine = SharePartition(leaderEpoch: 5, policy: policy)
        self.stored = stored
        self.batches = []
        self.machine.letterWriters = [Self.alice, Self.bob]
        for size in sizes { self.batches.append(ShareBatch(self.logEnd, self.logEnd + (size - 1))) }
        for holder in [Self.alice, Self.bob] { self.run { $0.attach(holder, now: self.now, effects: &$1) } }
        if settles { self.settle() }
    }

    var logEnd: Offset { self.batches.last.map { $0.lastOffset + 1 } ?? 0 }

    @discardableResult
    func run<Result>(_ body: (inout SharePartition, inout ShareEffects) -> Result) -> Result {
        var machine = self.machine
        let result = body(&machine, &self.effects)
        self.machine = machine
        if let call = self.effects.call.take() {
            #expect(self.call == nil)
            self.call = call
        }
        return result
    }

    func takeEffects() -> ShareEffects {
        defer { self.effects = ShareEffects() }
        return self.effects
    }

    /// Answers the waiting call as the coordinator would, or with an error.
    func answer(_ error: ErrorCode = .noError, isStored: Bool = false) {
        guard case .coordinator(let operation, let argument) = self.call else { return }
        self.call = nil
        if error == .noError || isStored {
            if operation == .initialize { self.stored = argument }
            if operation == .write {
                (self.stored.startOffset, self.stored.finishedCount) = (argument.startOffset, argument.finishedCount)
                self.stored.ranges.merge(argument.ranges, from: argument.startOffset)
            }
        }
        self.run {
            $0.coordinatorAnswered(
                ShareAnswer(error, nil, self.stored), logEnd: self.logEnd, now: self.now, effects: &$1)
        }
    }

    func settle() {
        while case .coordinator = self.call { self.answer() }
    }

    func choose(_ offset: Offset?) {
        #expect(self.call.take() == .chooseStart)
        self.run { $0.startChosen(offset, now: self.now, effects: &$1) }
    }

    func advance(by interval: Interval) {
        self.now = self.now + interval
        self.run { $0.tick(now: self.now, effects: &$1) }
    }

    func look(_ waiter: UInt64 = 0, of holder: ShareHolder = alice, count: Int64 = 500) -> SharePartition.OnLook {
        let log = ShareLog(leaderEpoch: 5, startOffset: self.logStart, visibleEnd: self.logEnd)
        return self.run { $0.look(waiter, of: holder, recordCount: count, in: log, now: self.now, effects: &$1) }
    }

    /// The acquired ranges, as in `0-9x1 12-12x2`.
    func fetch(_ holder: ShareHolder = alice, _ count: Int64 = 500, isExact: Bool = false, rangeLength: Int64 = .max)
        -> String
    {
        guard case .read(var offer) = self.look(of: holder, count: count) else { return "" }
        for batch in self.batches where batch.lastOffset >= offer.firstOffset {
            guard offer.add(batch) else { break }
        }
        let demand = ShareDemand(recordCount: count, isExact: isExact, rangeLength: rangeLength)
        return self.run { $0.acquire(offer, by: holder, demand, now: self.now, effects: &$1) }
            .map { "\($0.firstOffset)-\($0.lastOffset)x\($0.deliveryCount)" }.joined(separator: " ")
    }

    /// The error; with `noError` the coordinator has stored the acknowledgements, if `settles`.
    @discardableResult
    func acknowledge(
        _ list: (ClosedRange<Int64>, ShareAcknowledgement.Kind)..., by holder: ShareHolder = alice, settles: Bool = true
    ) -> ErrorCode {
        self.lastWaiter += 1
        let acknowledgements = list.map { ShareAcknowledgement(Offset($0.lowerBound), Offset($0.upperBound), $1) }
        let error = self.run { machine, effects -> ErrorCode in
            do throws(ShareRefusal) {
                _ = try machine.acknowledge(
                    acknowledgements, by: holder, waiter: self.lastWaiter, now: self.now, effects: &effects)
                return .noError
            } catch {
                return error.code
            }
        }
        if settles { self.settle() }
        return error
    }

    /// The next leader, with the same log and stored state.
    func successor() -> PartitionHarness {
        let next = PartitionHarness(sizes: [], stored: self.stored, settles: false) { $0 = self.machine.policy }
        next.batches = self.batches
        next.settle()
        return next
    }
}

func range(_ offsets: ClosedRange<Int64>, _ state: DeliveryRange.State, _ count: Int16) -> DeliveryRange {
    DeliveryRange(
        firstOffset: Offset(offsets.lowerBound), lastOffset: Offset(offsets.upperBound), state: state,
        deliveryCount: count)
}
