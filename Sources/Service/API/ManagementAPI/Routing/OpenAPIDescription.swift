import Core

/// Describes routes in OpenAPI 3.1.
struct OpenAPIDescription {
    /// In the order of their first use.
    private var components: [(name: String, schema: Schema, json: JSONValue)] = []

    /// The route that serves the description of `routes` and of itself.
    static func route(describing routes: [Route]) -> Route {
        func route(_ document: @escaping @Sendable (_ prefix: String) -> JSONValue) -> Route {
            Route(.get, "/apus/v1/openapi.json", id: "getDescription", tag: "Cluster", "This description.") { r in
                r.returns(.json) { document($0.exchange.pathPrefix) }
            }
        }
        let described = routes + [route { _ in .null }]
        return route { prefix in
            var description = OpenAPIDescription()
            return description.document(described, at: prefix.isEmpty ? "/" : prefix)
        }
    }

    private mutating func document(_ routes: [Route], at url: String) -> JSONValue {
        var paths: [(path: String, operations: [JSONValue.Member])] = []
        var tags: [String] = []
        for route in routes {
            let index = paths.firstIndex { $0.path == route.path } ?? paths.count
            if index == paths.count { paths.append((route.path, [])) }
            paths[index].operations.append(
                .init(name: route.method.rawValue.lowercased(), value: self.operation(route)))
            if !tags.contains(route.tag) { tags.append(route.tag) }
        }
        let about = """
            Paths under /v3 are compatible with Confluent's REST v3, and are also served under /kafka/v3. Under \
            /apus/v1, 64-bit numbers are strings, and a figure that is not known is null. Every request runs as its \
            user, under the broker's ACLs and quotas.
            """
        let schemes = ["basic", "bearer"]
        let logins = schemes.map {
            JSONValue.Member(name: $0, value: .object(["type": .string("http"), "scheme": .string($0)]))
        }
        // The empty requirement stands for client certificates and anonymous access.
        let security = schemes.map { JSONValue.object([$0: .array([])]) } + [.object([JSONValue.Member]())]
        let schemas = self.components.map { JSONValue.Member(name: $0.name, value: $0.json) }
        let info = JSONValue.object([
            "title": .string("Apus"), "version": .string(ApusVersion.current), "description": .string(about),
        ])
        return .object([
            "openapi": .string("3.1.0"), "info": info, "servers": .array([.object(["url": .string(url)])]),
            "security": .array(security), "tags": .array(tags.map { .object(["name": .string($0)]) }),
            "paths": .object(paths.map { JSONValue.Member(name: $0.path, value: .object($0.operations)) }),
            "components": .object(["securitySchemes": .object(logins), "schemas": .object(schemas)]),
        ])
    }

    private mutating func operation(_ route: Route) -> JSONValue {
        let declaration = route.declaration
        var operation = JSONValue.object([
            "operationId": .string(route.id), "tags": .array([.string(route.tag)]), "summary": .string(route.summary),
        ]).described(declaration.discussion)
        if declaration.isPublic { operation = operation.adding(["security": .array([])]) }
        let parameters = declaration.parameters.filter(\.isPublic).map { parameter in
            JSONValue.object([
                "name": .string(parameter.property.name), "in": .string(parameter.isInPath ? "path" : "query"),
                "required": .boolean(parameter.property.isRequired), "schema": self.json(parameter.property.schema),
            ]).described(parameter.property.summary)
        }
        if !parameters.isEmpty { operation = operation.adding(["parameters": .array(parameters)]) }
        let name = "\(route.id.prefix(1).uppercased())\(route.id.dropFirst())Request"
        if let body = declaration.body?.schema ?? (declaration.members.isEmpty ? nil : declaration.members.schema(name))
        {
            let isRequired = declaration.body != nil || declaration.members.hasRequired
            let content = self.content([(RouteDeclaration.jsonType, body)])
            operation = operation.adding([
                "requestBody": .object(["required": .boolean(isRequired), "content": content])
            ])
        }
        let byStatus = Dictionary(grouping: declaration.responses, by: \.status).sorted { $0.key < $1.key }
        var responses = byStatus.map {
            self.response(String($0.key), $0.key < 400 ? "Success." : "Failure.", $0.value.compactMap(\.content))
        }
        let error = [(RouteDeclaration.jsonType, Output.error.schema)]
        responses.append(self.response("4XX", "The request is invalid or not allowed.", error))
        responses.append(self.response("5XX", "The cluster cannot serve the request now.", error))
        return operation.adding(["responses": .object(responses)])
    }

    private mutating func response(_ status: String, _ summary: String, _ forms: [(String, Schema)]) -> JSONValue.Member
    {
        let response = JSONValue.object(["description": .string(summary)])
        return .init(name: status, value: forms.isEmpty ? response : response.adding(["content": self.content(forms)]))
    }

    private mutating func content(_ forms: [(String, Schema)]) -> JSONValue {
        .object(
            forms.map { type, schema in
                JSONValue.Member(name: String(type.prefix { $0 != ";" }), value: .object(["schema": self.json(schema)]))
            })
    }

    private mutating func json(_ schema: Schema) -> JSONValue {
        switch schema {
        case .plain(let json): return json
        case .nullable(.nullable(let inner)): return self.json(.nullable(inner))
        case .nullable(let inner):
            let json = self.json(inner)
            return .object(["anyOf": .array((json["anyOf"]?.array ?? [json]) + [.object(["type": .string("null")])])])
        case .either(let one, let other): return .object(["anyOf": .array([self.json(one), self.json(other)])])
        case .list(let item, let count):
            let list = JSONValue.object(["type": .string("array"), "items": self.json(item)])
            guard let count else { return list }
            return list.adding([
                "minItems": .integer(Int64(count.lowerBound)), "maxItems": .integer(Int64(count.upperBound)),
            ])
        case .dictionary(let value, let countMax):
            let object = JSONValue.object(["type": .string("object"), "additionalProperties": self.json(value)])
            return countMax.map { object.adding(["maxProperties": .integer(Int64($0))]) } ?? object
        case .object(let name, let properties, let isClosed):
            let known = self.components.first { $0.schema == schema }?.name
            let name = known ?? self.addComponent(schema, name, properties, isClosed: isClosed)
            return .object(["$ref": .string("#/components/schemas/\(name)")])
        }
    }

    /// Returns the name of the component. A name that another schema has gets a number.
    private mutating func addComponent(
        _ schema: Schema, _ wanted: String, _ properties: [Schema.Property], isClosed: Bool
    ) -> String {
        let members = properties.map {
            JSONValue.Member(name: $0.name, value: self.json($0.schema).described($0.summary))
        }
        var json = JSONValue.object([
            "type": .string("object"), "properties": .object(members),
            "required": .array(properties.filter(\.isRequired).map { .string($0.name) }),
        ])
        if isClosed { json = json.adding(["additionalProperties": .boolean(false)]) }
        var (name, number) = (wanted, 1)
        while self.components.contains(where: { $0.name == name }) {
            number += 1
            name = "\(wanted)\(number)"
        }
        self.components.append((name, schema, json))
        return name
    }
}

extension JSONValue {
    fileprivate func described(_ text: String?) -> JSONValue {
        text.map { self.adding(["description": .string($0)]) } ?? self
    }
}
