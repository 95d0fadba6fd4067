import Core
import Testing
import Wire

@testable import Replication

struct StoreContractTests {
    private let brokers: [NodeID: BrokerEpoch] = [1: 10, 2: 20, 3: 30]

    /// Broker 2, whose first trials have passed.
    private func kept() -> StoreContract {
        var contract = StoreContract(localID: 2)
        for trial in contract.brokersChanged(registered: self.brokers, fenced: []) {
            contract.trialEnded(with: trial.peer, .passed)
        }
        return contract
    }

    @Test("New leaders wait for the first trial with each process, unless it is fenced or does not answer")
    func firstTrials() {
        var contract = StoreContract(localID: 2)
        #expect(contract.state == .checking)
        #expect(contract.brokersChanged(registered: self.brokers, fenced: [2, 3]).map(\.peer) == [2, 1])
        contract.trialEnded(with: 2, .passed)
        #expect(contract.state == .checking)
        contract.trialEnded(with: 1, .unanswered)
        #expect(contract.state == .kept)
        #expect(contract.brokersChanged(registered: [1: 11, 2: 20], fenced: []) == [.init(peer: 1, isAwaited: true)])
        #expect(contract.state == .checking)
        #expect(contract.brokersChanged(registered: [1: 11, 2: 20], fenced: [1]) == [])
        #expect(contract.state == .kept)
    }

    @Test("A new process gets its own first trial, which is repeated without a wait until it is answered")
    func unansweredFirstTrial() {
        var contract = self.kept()
        let restarted: [NodeID: BrokerEpoch] = [1: 11, 2: 20, 3: 30]
        _ = contract.timerFired()
        #expect(contract.brokersChanged(registered: restarted, fenced: []) == [])
        contract.trialEnded(with: 1, .unanswered)
        #expect(contract.brokersChanged(registered: restarted, fenced: []).map(\.peer) == [1])
        contract.trialEnded(with: 1, .unanswered)
        #expect(contract.timerFired().map(\.peer) == [3, 1])
        #expect(contract.state == .kept)
    }

    @Test("A peer is untested until it answers or is fenced")
    func untestedPeers() {
        var contract = StoreContract(localID: 2)
        for trial in contract.brokersChanged(registered: self.brokers, fenced: []) {
            contract.trialEnded(with: trial.peer, .unanswered)
        }
        #expect(contract.untestedPeers == [3, 1])
        _ = contract.brokersChanged(registered: self.brokers, fenced: [3])
        #expect(contract.untestedPeers == [1])
        for trial in contract.timerFired() { contract.trialEnded(with: trial.peer, .passed) }
        #expect(contract.untestedPeers.isEmpty)
    }

    @Test("The peers take turns, and nothing waits for these trials")
    func turns() {
        var contract = self.kept()
        #expect((0..<3).map { _ in contract.timerFired().map(\.peer) } == [[1], [3], []])
        #expect(contract.state == .kept)
    }

    @Test("A breach outlasts the death of the peer, and ends with its registration")
    func deadPeer() throws {
        let breach = try #require(ContractBreach(.unlisted, writer: 1, reader: 2))
        var contract = self.kept()
        _ = contract.timerFired()
        contract.trialEnded(with: 1, .failed(breach))
        _ = contract.brokersChanged(registered: self.brokers, fenced: [1])
        #expect(contract.state == .broken(breach))
        _ = contract.brokersChanged(registered: [2: 20, 3: 30], fenced: [])
        #expect(contract.state == .kept)
    }

    @Test("A breach outlasts a restart, also beside damaged lines")
    func restart() throws {
        let breach = try #require(ContractBreach(.unlisted, writer: 1, reader: 2))
        var contract = self.kept()
        _ = contract.timerFired()
        contract.trialEnded(with: 1, .failed(breach))
        #expect(contract.saved.text == "0 1 1 1 2\n")
        var next = self.kept()
        next.restore(SavedBreaches(text: "1 0 1 0 2\n0 0 9 0 2\n0 0\n" + contract.saved.text))
        #expect(next.state == .broken(breach))
    }

    @Test("Each relapse doubles the passes that end a breach")
    func relapses() throws {
        let breach = try #require(ContractBreach(.altered, writer: 1, reader: 2))
        var contract = self.kept()
        let counts = (0..<5).map { _ -> Int? in
            for trial in contract.timerFired() { contract.trialEnded(with: trial.peer, .failed(breach)) }
            return (1...100).first { _ in
                for trial in contract.timerFired() { contract.trialEnded(with: trial.peer, .passed) }
                return contract.state == .kept
            }
        }
        #expect(counts == [3, 6, 12, 24, 24])
    }

    @Test("A step survives its encoding, and a part of one is refused")
    func encoding() throws {
        let step = TrialStep(store: .zero, initiator: 1, writer: 2, token: .zero)
        #expect(try TrialStep(payload: step.payload) == step)
        for count in 0..<step.payload.count {
            #expect(throws: DecodeError.self) { try TrialStep(payload: step.payload[0..<count]) }
        }
    }
}
