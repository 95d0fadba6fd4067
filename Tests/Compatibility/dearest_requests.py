"""Derives the largest requests that the limits of a route allow from the API's OpenAPI description."""

import itertools
import json
import re

# The server's limit, less room for the members around the one that grows.
BODY_BYTES = (8 << 20) - 4096
QUERY_BYTES = 8000
# Each occurrence in a body becomes another number, so that the elements of a list differ.
SERIAL = "######"
NAME = f'"alice.{SERIAL}"'
# The largest values of these parameters only make a request wait.
WAITS = {"wait_ms", "sample_seconds", "timeout"}


def repeated(text, most, brackets="[]"):
    count = max(1, min(most, BODY_BYTES // (len(text) + 1)))
    return brackets[0] + ",".join([text] * count) + brackets[1]


def numbered(text):
    serials = itertools.count()
    return re.sub(SERIAL, lambda _: f"{next(serials) % 1_000_000:06}", text).encode()


class Description:
    def __init__(self, document):
        self.components = document["components"]["schemas"]
        self.routes = [(method.upper(), path, operation) for path, operations in document["paths"].items()
                       for method, operation in operations.items()]

    def requests(self, path, operation, names):
        """Yields paths with a query and a body: the smallest request, and one with each parameter or member at its limit.

        `names` has the values of required parameters that should name something that exists."""
        parameters = operation.get("parameters", [])
        values = {one["name"]: names.get(one["name"], json.loads(numbered(self.smallest(one["schema"]))))
                  for one in parameters if one["required"]}
        query = {name: value for name, value in values.items() if f"{{{name}}}" not in path}
        path = path.format(**values)
        schema = operation["requestBody"]["content"]["application/json"]["schema"] if "requestBody" in operation else None
        body = None if schema is None else numbered(self.smallest(schema))
        yield path, query, body
        for one in parameters:
            if not one["required"] and one["name"] not in WAITS:
                yield path, query | {one["name"]: self.largest_parameter(one["schema"], QUERY_BYTES)}, body
        if schema is not None:
            for text in self.largest(schema):
                yield path, query, numbered(text)

    def forms(self, schema):
        """The alternatives of a schema, without references."""
        if "$ref" in schema:
            return [self.components[schema["$ref"].rsplit("/", 1)[1]]]
        return [form for one in schema["anyOf"] for form in self.forms(one)] if "anyOf" in schema else [schema]

    def smallest(self, schema, is_element=False):
        """The JSON of a short value."""
        forms = self.forms(schema)
        form = next((one for one in forms if one.get("type") == "integer"), forms[0])
        match form.get("type"):
            case "object":
                return self.members(form, {}, is_element)
            case "array":
                return "[" + ",".join([self.smallest(form["items"], True)] * form.get("minItems", 0)) + "]"
            case "string":
                return json.dumps(form["enum"][0]) if "enum" in form else NAME
            case "integer" | "number":
                return f"1{SERIAL}" if is_element and form.get("maximum", 0) > 2_000_000 else str(form.get("minimum", 1))
        return "false"

    def members(self, form, given, is_element):
        """The JSON of an object with the given members and the required members."""
        members = {name: self.smallest(form["properties"][name], is_element) for name in form.get("required", [])} | given
        return "{" + ",".join(f'"{name}":{text}' for name, text in members.items()) + "}"

    def largest(self, schema):
        """Yields the JSON of one value for each string, list and map in the schema, with that part at its limit."""
        for form in self.forms(schema):
            match form.get("type"):
                case None:
                    # A tree of small values takes the most memory. The smaller trees pass the limits on values.
                    yield from ('{"a":' + repeated("[0]", count) + "}" for count in (49_000, 490_000, BODY_BYTES))
                case "string" if not form.keys() & {"enum", "pattern"}:
                    yield '"' + "a" * min(form.get("maxLength", BODY_BYTES), BODY_BYTES) + '"'
                case "array":
                    for item in self.elements(form["items"]):
                        yield repeated(item, form.get("maxItems", BODY_BYTES))
                case "object" if "properties" in form:
                    others = {} if form.get("additionalProperties") is False else {"other": {}}
                    for name, member in (form["properties"] | others).items():
                        yield from (self.members(form, {name: text}, False) for text in self.largest(member))
                case "object":
                    for item in self.elements(form.get("additionalProperties", {})):
                        yield repeated(f"{NAME}:{item}", form.get("maxProperties", BODY_BYTES), "{}")

    def elements(self, schema):
        yield self.smallest(schema, True)
        yield from self.largest(schema)

    def largest_parameter(self, schema, size):
        form = self.forms(schema)[0]
        match form.get("type"):
            case "array":
                count = min(form["maxItems"], 200)
                return [self.largest_parameter(form["items"], size // count)] * count
            case "string":
                return form["enum"][-1] if "enum" in form else "1" * min(form.get("maxLength", size), size)
        return form.get("maximum", "true")
