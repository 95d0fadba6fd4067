import Glibc
import Synchronization
import System
import Testing

@Suite("Signals")
struct SignalWatchTests {
    @Test("a handled signal is reported on the loop and does not end the process")
    func reported() throws {
        let loop = try EventLoop(name: "test")
        let seen = Mutex<[ProcessSignal]>([])
        let failure = Mutex<SystemError?>(nil)
        loop.execute {
            do throws(SystemError) {
                // The signal is blocked and sent only on the loop's thread, so that the rest of the process is not
                // affected.
                try ProcessSignal.takeOver()
                try SignalWatch.begin(on: loop) { signal in
                    seen.withLock { $0.append(signal) }
                    if signal == .hangUp { loop.stop() }
                }
                pthread_kill(pthread_self(), SIGTERM)
                loop.execute { pthread_kill(pthread_self(), SIGHUP) }
            } catch {
                failure.withLock { $0 = error }
                loop.stop()
            }
        }
        try loop.start()
        loop.join()
        #expect(failure.withLock { $0 } == nil)
        #expect(Set(seen.withLock { $0 }) == [.terminate, .hangUp])
    }
}
