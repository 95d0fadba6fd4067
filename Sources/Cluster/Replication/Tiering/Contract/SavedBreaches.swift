import Core

/// The breaches that have not ended, as a broker keeps them on its disks.
package struct SavedBreaches: Equatable, Sendable {
    var byPeer: [NodeID: ContractBreach] = [:]

    package init() {}

    /// Skips the lines that are damaged or of another version.
    package init(text: String) {
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ")
            guard words.count == 5, words[0] == "0", let peer = Int32(words[1]), let code = Int8(words[2]),
                let finding = TrialStep.Finding(rawValue: code), let writer = Int32(words[3]),
                let reader = Int32(words[4]),
                let breach = ContractBreach(finding, writer: NodeID(writer), reader: NodeID(reader))
            else { continue }
            self.byPeer[NodeID(peer)] = breach
        }
    }

    /// A line for each breach: the version, the peer, the finding, the writer and the reader.
    package var text: String {
        var text = ""
        for (peer, breach) in self.byPeer.sorted(by: { $0.key < $1.key }) {
            text += "0 \(peer) \(breach.finding.rawValue) \(breach.writer) \(breach.reader)\n"
        }
        return text
    }
}
