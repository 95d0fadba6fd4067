import API
import Core
import Networking
import Serving
import Testing

@Suite struct LoginTableTests {
    private let alice = WebLogin(certified: PeerPrincipal(name: "alice"))
    private let secret = SecretDigest("secret")

    private func minute(_ count: Int) -> Instant { Instant(nanoseconds: 0) + .seconds(Int64(count) * 60) }

    @Test("a session ends after 30 idle minutes")
    func idle() {
        var table = LoginTable.sessions
        _ = table.add(self.alice, for: self.secret, now: self.minute(0))
        #expect(
            [29, 58, 88, 89].map { table.use(self.secret, now: self.minute($0)) } == [self.alice, self.alice, nil, nil])
    }

    @Test("a renewal changes the groups of a session, but neither keeps it from being idle nor restores it")
    func renewal() {
        var table = LoginTable.sessions
        let renewed = WebLogin(certified: PeerPrincipal(name: "alice", groups: ["ops"]))
        _ = table.add(self.alice, for: self.secret, now: self.minute(0))
        table.update(self.secret, to: renewed)
        let lasts: [Bool] = [29, 30].map { table.contains(self.secret, now: self.minute($0)) }
        #expect(lasts == [true, false])
        let before = table.use(self.secret, now: self.minute(1))
        table.remove(self.secret)
        table.update(self.secret, to: renewed)
        let after = table.use(self.secret, now: self.minute(1))
        #expect([before, after] == [renewed, nil])
    }

    @Test("a session in use ends after 12 hours, and a checked password after a minute")
    func lifetime() {
        for (var table, step, lifetime) in [(LoginTable.sessions, 60, 43_200), (LoginTable.credentials, 1, 60)] {
            _ = table.add(self.alice, for: self.secret, now: self.minute(0))
            let end = stride(from: 0, through: 50_000, by: step).first {
                table.use(self.secret, now: self.minute(0) + .seconds(Int64($0))) == nil
            }
            #expect(end == lifetime)
        }
    }

    @Test("too many logins of an account end its oldest, and none of another")
    func limit() {
        var table = LoginTable.sessions
        _ = table.add(self.alice, for: self.secret, now: self.minute(0))
        let bob = WebLogin(certified: PeerPrincipal(name: "bob"))
        for index in 0...LoginTable.accountCountMax {
            let login = index < 2 ? bob : WebLogin(certified: PeerPrincipal(name: "bob.\(index)"))
            _ = table.add(login, for: SecretDigest("\(index)"), now: self.minute(1) + .milliseconds(Int64(index)))
        }
        #expect(
            ["secret", "0", "1"].map { table.use(SecretDigest($0), now: self.minute(2)) } == [self.alice, nil, bob])
    }
}
