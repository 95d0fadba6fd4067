import CSystem
import Core
import Glibc
import System

/// Connects to the first address of a list that responds. Only on the loop. `completion` is called once, but not within
/// `begin` or after `cancel`.
///
/// If an address is silent, the next one is tried beside it (RFC 8305), so a slow address is not given up.
final class ConnectAttempt: ConnectingAttempt, @unchecked Sendable {
    // Unchecked: accessed on the loop only.

    /// A socket that is connecting.
    private final class Candidate: ReadinessHandler {
        let descriptor: Int32
        let peer: SocketAddress
        var registration: Registration?
        /// Nil after the candidate was removed.
        var attempt: ConnectAttempt?

        init(descriptor: Int32, peer: SocketAddress, attempt: ConnectAttempt) {
            self.descriptor = descriptor
            self.peer = peer
            self.attempt = attempt
        }

        func descriptorReady(_ readiness: Readiness) { self.attempt?.ended(self) }
    }

    private let loop: EventLoop
    private var addresses: ArraySlice<SocketAddress>
    private let silent: SilentAddresses
    private let hasChoice: Bool
    private let headStart: Interval
    private let prepare: (Int32) -> Void
    private var completion: ((Result<Connected, CloseReason>) -> Void)?
    /// In the order of their start.
    private var candidates: [Candidate] = []
    private var next: TimerID?
    private var lastFailure = CloseReason.connectTimeout

    /// How long an address is tried alone; the recommendation of RFC 8305.
    private static let headStartMax = Interval.milliseconds(250)

    /// - Parameters:
    ///   - timeout: the time after which the caller cancels the attempt. All addresses are tried within it.
    ///   - prepare: sets the options of each socket.
    init(
        loop: EventLoop, addresses: [SocketAddress], silent: SilentAddresses, timeout: Interval,
        prepare: @escaping (Int32) -> Void, completion: @escaping (Result<Connected, CloseReason>) -> Void
    ) {
        self.loop = loop
        self.addresses = silent.sorted(addresses)[...]
        self.silent = silent
        self.hasChoice = addresses.count > 1
        self.headStart = min(Self.headStartMax, Interval(nanoseconds: timeout.nanoseconds / Int64(addresses.count + 1)))
        self.prepare = prepare
        self.completion = completion
    }

    /// Starts to connect to the next address.
    func begin() {
        self.cancelNext()
        while let address = self.addresses.popFirst() {
            do throws(SystemError) {
                try self.connect(to: address)
            } catch {
                self.lastFailure = Self.reason(error)
                continue
            }
            if !self.addresses.isEmpty {
                self.next = self.loop.schedule(after: self.headStart) { [weak self] in
                    self?.next = nil
                    self?.begin()
                }
            }
            return
        }
        guard self.candidates.isEmpty else { return }
        let reason = self.lastFailure
        self.loop.execute { self.finish(.failure(reason)) }
    }

    func cancel() {
        self.completion = nil
        self.dropAll(silentCount: self.candidates.count)
    }

    private func ended(_ candidate: Candidate) {
        let result = apus_socket_error(candidate.descriptor)
        let earlierCount = self.candidates.prefix { $0 !== candidate }.count
        self.remove(candidate)
        guard result < 0 else {
            self.dropAll(silentCount: earlierCount)
            self.finish(.success(Connected(wire: .descriptor(candidate.descriptor), peer: candidate.peer)))
            return
        }
        _ = apus_close(candidate.descriptor)
        self.lastFailure = Self.reason(SystemError(number: -result, operation: "connect"))
        self.begin()
    }

    private func connect(to address: SocketAddress) throws(SystemError) {
        let (result, descriptor) = try address.withRaw {
            (raw, length, family) -> Swift.Result<(Int32, Int32), SystemError> in
            let descriptor = apus_socket_stream(family)
            guard descriptor >= 0 else { return .failure(SystemError(number: -descriptor, operation: "socket")) }
            self.prepare(descriptor)
            return .success((apus_connect(descriptor, raw, length), descriptor))
        }.get()
        do throws(SystemError) {
            if result < 0, result != -EINPROGRESS { throw SystemError(number: -result, operation: "connect") }
            // An already connected socket is also reported as writable.
            let candidate = Candidate(descriptor: descriptor, peer: address, attempt: self)
            candidate.registration = try self.loop.register(descriptor, for: .writable, handler: candidate)
            self.candidates.append(candidate)
        } catch {
            _ = apus_close(descriptor)
            throw error
        }
    }

    private func finish(_ result: Result<Connected, CloseReason>) {
        guard let completion = self.completion else {
            if case .success(let connected) = result { connected.wire.close() }
            return
        }
        self.completion = nil
        completion(result)
    }

    private func remove(_ candidate: Candidate) {
        self.candidates.removeAll { $0 === candidate }
        if let registration = candidate.registration { self.loop.deregister(registration) }
        candidate.attempt = nil
    }

    /// Closes all candidates, and remembers that the first ones were silent.
    private func dropAll(silentCount: Int) {
        self.cancelNext()
        for (index, candidate) in self.candidates.enumerated() {
            if self.hasChoice, index < silentCount { self.silent.insert(candidate.peer) }
            self.remove(candidate)
            _ = apus_close(candidate.descriptor)
        }
    }

    private func cancelNext() {
        if let next = self.next { self.loop.cancel(next) }
        self.next = nil
    }

    private static func reason(_ error: SystemError) -> CloseReason {
        switch error.number {
        case ECONNREFUSED: .connectionRefused
        case ETIMEDOUT: .connectTimeout
        default: .failed(error)
        }
    }
}
