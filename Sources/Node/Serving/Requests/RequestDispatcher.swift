package import Core
import Messages
package import Networking
import Replicas
package import System
import Wire

/// Decodes the request headers on a listener and calls the handler of each API.
///
/// The requests of a connection take effect in their order: `Connection` delivers each when the one before it was
/// answered. Only Produce lets the next Produce begin earlier, when its batches are appended.
///
/// An invalid or unsupported request closes its connection, and the reason is logged.
package final class RequestDispatcher: FrameHandler {
    private let table: ServedAPITable
    private let gate: RequestGate
    private let access: AccessControl
    private let apiVersions: ApiVersionsHandler
    private let envelopes: EnvelopeOpener?
    private let throttle: ClientThrottle?
    private let largeRequests: EventLoop?
    private let metrics: RequestMetrics
    private let log: Logger
    private let closed: @Sendable (Connection) -> Void

    /// - Parameters:
    ///   - gate: checks every request before its handler is called.
    ///   - access: authorizes operations.
    ///   - envelopes: opens envelopes, whose requests then take the way of direct ones; nil if the table handles them.
    ///   - throttle: enforces client quotas; nil if there are none on this listener.
    ///   - largeRequests: handles requests with so many elements that they would delay other clients. Without it, all
    ///     are handled on the loop of their connection.
    ///   - closed: called for every closed connection, on its loop.
    package init(
        table: ServedAPITable, gate: RequestGate, access: AccessControl, apiVersions: ApiVersionsHandler,
        envelopes: EnvelopeOpener? = nil, throttle: ClientThrottle? = nil, largeRequests: EventLoop? = nil,
        metrics: RequestMetrics, log: Logger,
        closed: @escaping @Sendable (Connection) -> Void = { _ in }
    ) {
        self.table = table
        self.gate = gate
        self.access = access
        self.apiVersions = apiVersions
        self.envelopes = envelopes
        self.throttle = throttle
        self.largeRequests = largeRequests
        self.metrics = metrics
        self.log = log
        self.closed = closed
    }

    package func connectionOpened(_ connection: Connection) {
        connection.userState = ServedConnection()
        self.metrics.connectionOpened()
    }

    package func responseSent(_ slot: ResponseSlot, at instant: Instant, on connection: Connection) {
        guard let served = connection.served else { return }
        self.metrics.sent(slot, times: served.times, at: instant)
    }

    package func connectionClosed(_ connection: Connection, reason: CloseReason) {
        self.metrics.connectionClosed()
        self.report(reason, of: connection)
        connection.served?.fetch?.end()
        connection.served?.endSessions?()
        connection.served?.reportShareMember?()
        self.closed(connection)
    }

    package func receive(_ frame: ByteSlice, slot: ResponseSlot, on connection: Connection) {
        self.metrics.received(size: frame.count)
        do {
            try self.dispatch(frame, slot, connection)
        } catch {
            Self.close(connection, after: error)
        }
    }

    private static func close(_ connection: Connection, after error: any Error) {
        let cause = error is DecodeError ? "cannot decode the request: " : ""
        connection.close(.requested("\(cause)\(error)"))
    }

    private func dispatch(_ frame: ByteSlice, _ slot: ResponseSlot, _ connection: Connection) throws {
        var reader = ByteReader(untrusted: frame)
        let key = try reader.readInt16()
        let version = try reader.readInt16()
        let isVersionQuery = key == APIKey.apiVersions.rawValue
        guard var api = self.table[key], api.versions.contains(version) || isVersionQuery else {
            throw RequestError(
                .unsupportedAPI,
                "API \(APIKey(rawValue: key)) version \(version) is unsupported on listener \(connection.listenerName)")
        }
        let correlationID = try reader.readInt32()
        let clientID = try reader.readNullableString(compact: false)
        // The header of a newer version may have an unknown format. Such a request is answered without decoding it.
        if api.versions.contains(version), APITable.requestHeaderVersion(for: api.key, version: version) >= 2 {
            try reader.skipTaggedFields()
        }
        let served = connection.served
        served?.received(api.key, version: version, clientID: clientID)
        let identity =
            served?.caller(of: connection, access: self.access) ?? CallerIdentity(connection, access: self.access)
        let times = served?.times
        let head = Request.Head(
            connection: connection, slot: slot, apiKey: api.key, apiVersion: version, correlationID: correlationID,
            caller: Caller(identity: identity, clientID: clientID), receivedAt: connection.loop.now,
            metrics: self.metrics, times: times)
        var request = Request(head, frame: frame, body: reader.rest)
        if let served, !served.hasHadRequest {
            served.hasHadRequest = true
            if request.isFromNode { connection.admitAsNode() } else { connection.closeIfOnTrial() }
            guard !connection.isClosed else { return }
        }
        let clock = connection.loop.clock
        let started = clock.monotonic
        times?.begin(slot, api.key, received: request.receivedAt, started: started)
        defer {
            let ended = clock.monotonic
            times?.handled(slot, at: ended)
            if request.throttle != nil { served?.worked(for: ended - started, until: ended, on: request) }
        }
        if api.key == .envelope, let envelopes = self.envelopes {
            guard try self.gate.admit(request), let contained = try envelopes.open(request) else { return }
            (request, api) = contained
        }
        // A peer that has not authenticated itself must not use up the quota of others. Probes measure the broker, so they
        // must not wait for a client that has their principal.
        if served != nil, let throttle = self.throttle?.whereNeeded, !request.isFromInspection {
            request.throttle = throttle
        }
        if isVersionQuery {
            try self.apiVersions.handle(request, table: self.table)
        } else if try self.gate.admit(request) {
            if let large = api.largeRequests, frame.count > large.loopBytesMax {
                large.threads.perform { [request, api] in Self.handle(request, by: api, on: large) }
            } else {
                request.elementsMax = self.largeRequests == nil ? Self.controllerElementsMax : Self.loopElementsMax
                try self.handle(request, by: api)
            }
        }
    }

    /// The maximum number of array elements of a request that is handled on the loop of its connection. Some thousand
    /// partitions take a few milliseconds.
    private static let loopElementsMax = 5000
    /// The maximum number of array elements of requests that several threads may handle at the same time.
    private static let parallelElementsMax = 20_000
    /// The maximum number of array elements, to limit the memory that a request and its response take. Real clients send
    /// fewer.
    package static let elementsMax = 125_000
    /// The same for controllers, which handle all requests on one loop.
    package static let controllerElementsMax = 100_000

    /// Handles a request on the loop of its connection, unless it has too many elements.
    private func handle(_ request: Request, by api: ServedAPI) throws {
        guard let loop = self.largeRequests else { return try api.handle(request) }
        do {
            try api.handle(request)
        } catch let error as DecodeError where error.code == .tooManyElements {
            let large = request.limited(toElements: Self.elementsMax).handled(on: loop)
            loop.execute { Self.handleAside(large, by: api) }
        }
    }

    /// Handles a request on a thread of `large`, or in turn if it has too many elements.
    private static func handle(_ request: Request, by api: ServedAPI, on large: LargeRequests) {
        Self.handleAside(request.limited(toElements: Self.parallelElementsMax), by: api) {
            large.inTurn.perform { Self.handleAside(request.limited(toElements: Self.elementsMax), by: api) }
        }
    }

    /// Handles a request on a thread that other clients do not wait for.
    ///
    /// - Parameter tooLarge: called if the request has more elements than its limit. Without it, the connection is closed.
    private static func handleAside(_ request: Request, by api: ServedAPI, tooLarge: (() -> Void)? = nil) {
        let connection = request.connection
        let started = connection.loop.clock.monotonic
        do {
            try api.handle(request)
        } catch {
            if let tooLarge, (error as? DecodeError)?.code == .tooManyElements { return tooLarge() }
            Self.close(connection, after: error)
        }
        if request.throttle != nil {
            let ended = connection.loop.clock.monotonic
            request.worked(for: ended - started, until: ended)
        }
    }

    /// Logs why the connection was closed, if the client caused it.
    private func report(_ reason: CloseReason, of connection: Connection) {
        switch reason {
        case .requested, .badFrame: break
        default: return
        }
        self.metrics.connectionRefused()
        self.log.warn(
            "connection closed",
            [
                "listener": LogValue(connection.listenerName), "peer": LogValue(connection.peer),
                "reason": LogValue(reason),
            ])
    }
}
