package import Core

/// One operation of the API. Its declaration gives the routing, the validation and the description.
package struct Route: Sendable {
    package let method: Method
    /// With parameters in braces, each a whole segment.
    package let path: String
    /// The `operationId`, after which generated clients name their functions.
    package let id: String
    let tag: String
    let summary: String
    let declaration: RouteDeclaration
    /// For each segment of the path, the index of its parameter in the declaration.
    let segmentParameters: [Int?]
    var handler: Handler

    package enum Method: String, Sendable {
        case get = "GET"
        case post = "POST"
        case put = "PUT"
        case patch = "PATCH"
        case delete = "DELETE"
    }

    /// Runs when all input is valid. It sends a response or throws.
    package struct Handler: Sendable {
        let run: @Sendable (Call) async throws -> Void
    }

    package init(
        _ method: Method, _ path: String, id: String, tag: String, _ summary: String,
        _ declare: (inout RouteDeclaration) -> Handler
    ) {
        var declaration = RouteDeclaration()
        self.handler = declare(&declaration)
        self.declaration = declaration
        (self.method, self.path, self.id, self.tag, self.summary) = (method, path, id, tag, summary)
        self.segmentParameters = path.split(separator: "/").map { [declaration] segment in
            declaration.parameters.firstIndex { $0.isInPath && "{\($0.property.name)}" == segment }
        }
        let declared = Set(declaration.parameters.filter(\.isInPath).map { "{\($0.property.name)}" })
        let named = Set(path.split(separator: "/").filter { $0.hasPrefix("{") }.map(String.init))
        precondition(declared == named, "the path of \(id) and its parameters differ")
    }

    /// The route with another handler, which gets the original one.
    package func wrapped(_ run: @escaping @Sendable (Call, (Call) async throws -> Void) async throws -> Void) -> Route {
        var route = self
        route.handler = Handler { [handler] call in try await run(call, handler.run) }
        return route
    }
}

/// A declared response. Only a handler that has declared it can send it.
package struct Reply<Value>: Sendable {
    let status: Int
    let type: String
    let encode: @Sendable (Value) -> [UInt8]
}

/// A declared body of concatenated JSON objects.
package struct StreamedBody<Value: Sendable>: Sendable {
    let input: Input<Value>
}

/// The inputs and responses of a route.
package struct RouteDeclaration: Sendable {
    private(set) var parameters: [URLParameter] = []
    private(set) var members = Members()
    private(set) var body: Body?
    private(set) var responses: [Response] = []
    private(set) var authorization: (@Sendable (Call) throws -> Void)?
    private var blamed: [ErrorCode: String] = [:]
    private var blamedForArguments: String?
    /// Whether the route is served without a login.
    package var isPublic = false
    /// Whether the route is one of Confluent's schema registry or REST Proxy v2. Their clients send parameters that we do not
    /// know, and some refuse an error that has other members than `error_code` and `message`.
    package var isConfluents = false
    /// Whether `/contexts/NAME` may stand before its path.
    package var takesContext = false
    /// Whether a request with a small body may run on the management loop. The handler must put work that can be slow
    /// even for a small body into `Call.compute` or `awayFromLoop`.
    package var isBrief = false
    /// Further text for the description.
    package var discussion: String?

    static let jsonType = "application/json"

    struct URLParameter: Sendable {
        var property: Schema.Property
        var isInPath: Bool
        var isPublic = true
        var parse: @Sendable ([String], inout Arguments) throws(APIError) -> Void
    }

    struct Body: Sendable {
        var schema: Schema
        /// Nil if the handler reads the body as a stream.
        var read: (@Sendable (inout BodyReader, inout Arguments) throws(APIError) -> Void)?
    }

    struct Response: Sendable {
        var status: Int
        /// Nil without a body.
        var content: (type: String, schema: Schema)?
    }

    // MARK: Path and query

    package mutating func path<Value>(_ name: String, _ input: Input<Value>, _ summary: String? = nil) -> Parameter<
        Value
    > {
        self.add(name, input, default: nil, summary, isInPath: true)
    }

    package mutating func query<Value>(_ name: String, _ input: Input<Value>, _ summary: String? = nil) -> Parameter<
        Value
    > {
        self.add(name, input, default: nil, summary)
    }

    package mutating func query<Value>(
        _ name: String, optional input: Input<Value>, _ summary: String? = nil
    ) -> Parameter<Value?> {
        self.add(name, input.map { $0 }, default: .some(nil), summary)
    }

    package mutating func query<Value>(
        _ name: String, _ input: Input<Value>, default value: Value, _ summary: String? = nil
    ) -> Parameter<Value> {
        self.add(name, input, default: .some(value), summary)
    }

    /// Accepts a flag that only brokers set. The description of the API leaves it out.
    package mutating func internalFlag(_ name: String) {
        _ = self.query(name, Input<Bool>.bool, default: false)
        self.parameters[self.parameters.count - 1].isPublic = false
    }

    /// Declares `{cluster_id}`. The router answers 404 for the id of another cluster.
    package mutating func cluster() {
        _ = self.path(Router.clusterParameter, .string, "The id of the cluster, as in GET /v3/clusters.")
    }

    private mutating func add<Value>(
        _ name: String, _ input: Input<Value>, default value: Value?, _ summary: String?, isInPath: Bool = false
    ) -> Parameter<Value> {
        guard let parse = input.parse else { preconditionFailure("\(name) cannot be part of a URL") }
        let parameter: Parameter<Value> = self.members.reserve()
        let property = Schema.Property(name, input.schema, isRequired: value == nil, summary: summary)
        self.parameters.append(
            URLParameter(property: property, isInPath: isInPath) { texts, arguments throws(APIError) in
                if !texts.isEmpty { return arguments.set(parameter, to: try parse(texts)) }
                guard let value else { throw .invalid("is required") }
                arguments.set(parameter, to: value)
            })
        return parameter
    }

    // MARK: Rights

    /// Checks the caller's rights before the body is parsed. `check` may use only parameters of the path and the query.
    package mutating func authorize(_ check: @escaping @Sendable (Call) throws -> Void) {
        precondition(self.authorization == nil, "a second check would replace the first")
        self.authorization = check
    }

    // MARK: The body

    /// Whether the handler reads the body itself, with `Call.values`.
    var streamsBody: Bool { self.body != nil && self.body?.read == nil }

    /// Adds the values of a whole body to the arguments of the URL.
    func arguments(_ ofURL: Arguments, withBody bytes: [UInt8]) throws(APIError) -> Arguments {
        var arguments = ofURL
        do throws(APIError) {
            var reader = try BodyReader(body: bytes.isEmpty ? Array("{}".utf8) : bytes)
            if let readWhole = self.body?.read {
                try readWhole(&reader, &arguments)
            } else {
                // A change without members refuses a body that has some, because they may be meant to narrow it.
                try self.members.read(&reader, into: &arguments)
            }
            try reader.finish()
        } catch {
            throw error.field == nil ? error.inside("body") : error
        }
        return arguments
    }

    /// A member of the body.
    package mutating func field<Value>(_ name: String, _ input: Input<Value>, _ summary: String? = nil) -> Parameter<
        Value
    > {
        self.members.field(name, input, summary)
    }

    package mutating func field<Value>(
        _ name: String, optional input: Input<Value>, _ summary: String? = nil
    ) -> Parameter<Value?> {
        self.members.field(name, optional: input, summary)
    }

    package mutating func field<Value>(
        _ name: String, _ input: Input<Value>, default value: Value, _ summary: String? = nil
    ) -> Parameter<Value> {
        self.members.field(name, input, default: value, summary)
    }

    /// The whole body, instead of its members.
    package mutating func body<Value>(_ input: Input<Value>) -> Parameter<Value> {
        let parameter: Parameter<Value> = self.members.reserve()
        self.body = Body(schema: input.schema) { reader, arguments throws(APIError) in
            arguments.set(parameter, to: try input.read(&reader))
        }
        return parameter
    }

    /// A body of any number of concatenated objects, which the handler reads with `Call.values`.
    package mutating func streamedBody<Value>(_ input: Input<Value>) -> StreamedBody<Value> {
        self.body = Body(schema: input.schema, read: nil)
        return StreamedBody(input: input)
    }

    /// Names the field that is at fault if a Kafka request fails with one of `codes`.
    package mutating func blame(_ field: String, for codes: ErrorCode...) {
        for code in codes { self.blamed[code] = field }
    }

    /// Names the field that is at fault if the client refuses an argument before it sends a request.
    package mutating func blameArguments(on field: String) { self.blamedForArguments = field }

    /// The field that `error` is about, if it does not name one itself.
    func field(blamedFor error: APIError) -> String? {
        error.kafkaError.map { self.blamed[$0] } ?? (error.status == 400 ? self.blamedForArguments : nil)
    }

    // MARK: Responses

    package mutating func response<Value>(_ output: Output<Value>, status: Int = 200) -> Reply<Value> {
        self.responses.append(Response(status: status, content: (Self.jsonType, output.schema)))
        return Reply(status: status, type: Self.jsonType) { output.bytes($0) }
    }

    /// A response that is not one JSON value.
    package mutating func response(type: String, status: Int = 200) -> Reply<[UInt8]> {
        self.responses.append(Response(status: status, content: (type, .type("string"))))
        return Reply(status: status, type: type) { $0 }
    }

    /// A response without a body.
    package mutating func emptyResponse(status: Int = 204) -> Reply<Void> {
        self.responses.append(Response(status: status, content: nil))
        return Reply(status: status, type: "") { [] }
    }

    /// A handler that sends one of the declared responses itself.
    package func handles(_ run: @escaping @Sendable (Call) async throws -> Void) -> Route.Handler {
        Route.Handler(run: run)
    }

    package mutating func returns<Value>(
        _ output: Output<Value>, status: Int = 200, _ make: @escaping @Sendable (Call) async throws -> Value
    ) -> Route.Handler {
        let reply = self.response(output, status: status)
        return self.handles { call in try await call.send(try await make(call), as: reply) }
    }

    package mutating func returnsNothing(_ run: @escaping @Sendable (Call) async throws -> Void) -> Route.Handler {
        let reply = self.emptyResponse()
        return self.handles { call in try await call.send(try await run(call), as: reply) }
    }

    package mutating func returnsDocument(
        _ type: String, _ make: @escaping @Sendable (Call) async throws -> [UInt8]
    ) -> Route.Handler {
        let reply = self.response(type: type)
        return self.handles { call in try await call.send(try await make(call), as: reply) }
    }

    /// An object whose member `data` may be long. It is sent in pieces, so that it is never in memory as a whole.
    ///
    /// - Parameter head: the name of the schema and the other members.
    package mutating func returnsList<Head, Item>(
        _ head: Output<Head>, of item: Output<Item>,
        _ make: @escaping @Sendable (Call) async throws -> (head: Head, items: [Item])
    ) -> Route.Handler {
        self.returnsList(
            head, of: item,
            inParts: { call in
                let list = try await make(call)
                return (list.head, [list.items])
            }, load: { $1 })
    }

    /// Like the other `returnsList`, for items that are loaded part by part while the response is being sent.
    package mutating func returnsList<Head, Part, Item>(
        _ head: Output<Head>, of item: Output<Item>,
        inParts make: @escaping @Sendable (Call) async throws -> (head: Head, parts: [Part]),
        load: @escaping @Sendable (Call, Part) async throws -> [Item]
    ) -> Route.Handler {
        guard case .object(let name, let properties, _) = head.schema else { preconditionFailure("not an object") }
        let schema = Schema.object(name: name, properties + [.init("data", item.list.schema)], isClosed: false)
        self.responses.append(Response(status: 200, content: (Self.jsonType, schema)))
        let reply = Reply<[UInt8]>(status: 200, type: Self.jsonType) { $0 }
        return self.handles { call in
            let list = try await make(call)
            var writer = JSONWriter()
            writer.beginObject()
            head.writeMembers(of: list.head, to: &writer)
            writer.key("data")
            writer.beginArray()
            for part in list.parts {
                for value in try await load(call, part) {
                    item.write(value, &writer)
                    guard writer.bytes.count >= Call.pieceSize else { continue }
                    if !call.hasBegun { try await call.begin(reply) }
                    try await call.write(writer.take())
                }
            }
            writer.endArray()
            writer.endObject()
            guard call.hasBegun else { return try await call.send(writer.bytes, as: reply) }
            try await call.write(writer.bytes)
        }
    }
}
