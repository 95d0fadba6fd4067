"""Derives the largest requests that the limits of a route allow from the API's OpenAPI description and a valid example."""

import dataclasses
import functools
import itertools
import json
import urllib.parse

from registries import compact

# The sizes to which a part of a request grows. The first is the server's limit, less room for the other parts. The further
# sizes are just below limits that the description does not show.
BODY_SIZES = ((8 << 20) - 8192, 990_000, 190_000, 30_000, 200)
QUERY_SIZES = (4000, 900, 16)
# In a string of an example, SERIAL becomes the index in the enclosing list, or else the number of the request.
SERIAL = "####"
# The same as a JSON number. It is below WIDTH, the number of partitions that one request can create.
INDEX = "#index#"
WIDTH = 9999
# These never grow. They only make a request wait, or name an address to which the node would connect.
FIXED = {"wait_ms", "sample_seconds", "timeout", "endpoint", "url"}
REQUEST_NUMBERS = itertools.count()


def numbered(text, number):
    return text.replace(f'"{INDEX}"', str(number)).replace(SERIAL, f"{number:04}")


def repeated(item, most, size, brackets="[]"):
    """The JSON of as many items as fit into `size`. Here and below, a part is a function from a size to JSON."""
    text = item(size)
    count = max(1, min(most, size // (len(text) + 1), WIDTH if "#" in text else most))
    items = [numbered(text, index) for index in range(count)] if "#" in text else [text] * count
    return brackets[0] + ",".join(items) + brackets[1]


def padded(start, most, size):
    return compact(start.ljust(min(most, size), "a"))


def constant(text):
    return lambda _: text


@dataclasses.dataclass
class Route:
    """`example` has the values of parameters, and of members at any depth, by name. Each request has all of them.

    A value may be a function of a size. `usual` has values for the other names, which are sent only where needed."""

    method: str
    template: str
    operation: dict
    components: dict
    example: dict
    usual: dict
    # Whether only the members of the example grow, because another example of the route covers the other parts.
    is_variant: bool

    @property
    def id(self):
        return self.operation["operationId"]

    def series(self):
        """Yields the name of each part that can grow, with requests in which the part gets smaller and smaller.

        A request is a target and a body. The last series has the name "", and only the example itself."""
        parameters = self.operation.get("parameters", [])
        values = {one["name"]: json.loads(numbered(self.small(one["schema"], one["name"]), 0))
                  for one in parameters if one["required"] or one["name"] in self.example}
        query = {name: value for name, value in values.items() if f"{{{name}}}" not in self.template}
        schema = self.operation.get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema")
        body = schema and self.small(schema, "")

        def requests(pairs):
            for (more, text), _ in itertools.groupby(pairs):
                target = f"{self.template.format(**values)}?{urllib.parse.urlencode(query | more, doseq=True)}"
                yield target, text and numbered(text, next(REQUEST_NUMBERS)).encode()

        for name, part in self.growing(schema, "") if schema else []:
            if not self.is_variant or name.rsplit(".", 1)[-1].strip("[]{}") in self.example:
                yield name, requests(({}, part(size)) for size in BODY_SIZES)
        for one in parameters:
            if not one["required"] and not self.is_variant and (name := one["name"]) not in FIXED:
                yield f"?{name}", requests(({name: self.parameter(one["schema"], name, size)}, body) for size in QUERY_SIZES)
        yield "", requests([({}, body)])

    def value(self, name):
        return self.example.get(name, self.usual.get(name))

    def forms(self, schema):
        """The alternatives of a schema, without references."""
        if "$ref" in schema:
            return [self.components[schema["$ref"].rsplit("/", 1)[1]]]
        return [form for one in schema["anyOf"] for form in self.forms(one)] if "anyOf" in schema else [schema]

    def small(self, schema, name):
        """The JSON of a short valid value. The value of a list's name stands for its elements, and `...` for any value."""
        forms = self.forms(schema)
        form = next((one for one in forms if one.get("type") == "integer"), forms[0])
        if form.get("type") == "array":
            return "[" + numbered(self.small(form["items"], name), 0) + "]"
        if "properties" in form:
            return self.members(form)
        if (value := self.value(name)) not in (None, ...):
            return compact(value(100) if callable(value) else value)
        match form.get("type"):
            case "string":
                return compact(form.get("enum", [f"alice.{SERIAL}"])[0])
            case "integer" | "number":
                return str(max(form.get("minimum", 1), 0))
            case "boolean":
                return "false"
        return "{}"

    def members(self, form, name=None, part=None, size=None):
        """The JSON of an object with its required members, the members of the example, and one growing part."""
        texts = {key: self.small(member, key) for key, member in form["properties"].items()
                 if key in form.get("required", []) or key in self.example}
        if part:
            texts[name] = part(size)
        return "{" + ",".join(f'"{key}":{text}' for key, text in texts.items()) + "}"

    def growing(self, schema, name):
        """Yields each string, list and map of a schema: its path, and the whole value as a function of its size."""
        forms = self.forms(schema)
        if name in FIXED or any(form.get("type") == "integer" for form in forms):
            return
        for form in forms:
            match form.get("type"):
                case "array":
                    items = [("", constant(self.small(form["items"], name))), *self.growing(form["items"], name)]
                    for index, (path, item) in enumerate(items):
                        yield f"[]{path}" if index else "", functools.partial(repeated, item, form.get("maxItems", 1 << 30))
                case "object" if "properties" in form:
                    others = {} if form.get("additionalProperties") is False else {"other": {}}
                    for key, member in (form["properties"] | others).items():
                        for path, part in self.growing(member, key):
                            yield f".{key}{path}", functools.partial(self.members, form, key, part)
                case "string" | "object" | None if callable(make := self.value(name)):
                    yield "", lambda size: compact(make(size))
                case "object":
                    member = form.get("additionalProperties", {})
                    for path, item in [("", constant(self.small(member, ""))), *self.growing(member, "")]:
                        yield "{}" + path, functools.partial(repeated, lambda size, item=item: f'"{SERIAL}":{item(size)}',
                                                             form.get("maxProperties", 1 << 30), brackets="{}")
                case "string" if not form.keys() & {"enum", "pattern"}:
                    start = json.loads(self.small(form, name))
                    yield "", functools.partial(padded, start, form.get("maxLength", 1 << 30))
                case None:
                    # A tree of small values takes the most memory.
                    yield "", lambda size: '{"a":' + repeated(constant("[0]"), size, size) + "}"

    def parameter(self, schema, name, size):
        """The largest value of a parameter."""
        form = self.forms(schema)[0]
        if form.get("type") == "array":
            count = max(1, min(form["maxItems"], size // 20))
            return [self.parameter(form["items"], name, size // count)] * count
        if (value := self.value(name)) is not None:
            return value(size) if callable(value) else json.loads(numbered(compact(value), 0))
        if form.get("type") == "string":
            return form["enum"][-1] if "enum" in form else "1" * min(form.get("maxLength", size), size)
        return form.get("maximum", "true")
