"""Random JSON Schemas, changes of them, and data. All choices come from the `random.Random` of the caller.

Names, numbers and texts come from small sets, so that data often lies at the bounds of a schema.
"""

import copy

import jsonschema

DRAFTS = {
    4: jsonschema.Draft4Validator, 6: jsonschema.Draft6Validator, 7: jsonschema.Draft7Validator,
    2019: jsonschema.Draft201909Validator, 2020: jsonschema.Draft202012Validator}
NAMES = ["a", "b", "ab", "c"]
# Binary fractions, because jsonschema divides floats for `multipleOf`.
NUMBERS = [-2, -1, 0, 0.5, 1, 1.5, 2, 3, 4, 6]
TEXTS = ["", "a", "b", "ab", "ba", "abc", "é", "🐦🐦"]
SCALARS = [None, True, False, *NUMBERS, *TEXTS]
PATTERNS = ["^a", "b$", "b", "^.$"]
TYPES = ["null", "boolean", "integer", "number", "string", "array", "object"]
COMBINATIONS = ["anyOf", "oneOf", "allOf"]
BOUNDS = ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"]
KEYWORDS = {
    "integer": BOUNDS, "number": BOUNDS, "string": ["minLength", "maxLength", "pattern"],
    "array": ["items", "items", "tuple", "additionalItems", "minItems", "maxItems", "uniqueItems", "contains",
              "unevaluatedItems"],
    "object": ["properties", "properties", "required", "additionalProperties", "additionalProperties",
               "patternProperties", "minProperties", "maxProperties", "dependencies", "propertyNames",
               "unevaluatedProperties"]}
GENERAL = ["enum", "const", "not", "if", "type", "default", *COMBINATIONS]
FIRST_DRAFT = {"const": 6, "contains": 6, "propertyNames": 6, "exclusiveMinimum": 6, "exclusiveMaximum": 6, "if": 7,
               "unevaluatedItems": 2019, "unevaluatedProperties": 2019}
# The keywords under which a looser schema may refuse more.
CONDITIONS = ["not", "if"]
ONE_SCHEMA = ["items", "additionalItems", "contains", "unevaluatedItems", "additionalProperties",
              "unevaluatedProperties", "then", "else", *CONDITIONS]


class Generator:
    """Makes schemas of one draft. A condition has no `oneOf`, `default` or `$ref` inside it."""

    def __init__(self, random):
        self.random, self.draft = random, random.choice([4, 6, 7, 7, 7, 2019, 2020])
        self.definitions = "$defs" if self.draft >= 2019 else "definitions"
        self.validator = DRAFTS[self.draft]

    def document(self):
        meta = self.validator.META_SCHEMA
        return {"$schema": meta.get("$id", meta.get("id")), **self._schema(2, False),
                self.definitions: {"shared": self._schema(1, False)}}

    def _schema(self, depth, is_condition):
        random = self.random
        if depth > 0 and random.random() < 0.2:
            return self._keyword(random.choice(COMBINATIONS), depth, is_condition)
        kind = random.choice(TYPES + ["object", "array"] * 2 * depth if depth > 0 else TYPES[:5])
        schema = {"type": kind} if random.random() < 0.9 else {}
        for _ in range(random.randint(0, 4 if kind == "object" else 2)):
            schema |= self._any_keyword(kind, depth, is_condition)
        return schema

    def _part(self, depth, is_condition):
        """A schema for a member or an element. Only these are references, so each cycle descends into the value."""
        if not is_condition and self.random.random() < 0.12:
            return {"$ref": self.random.choice(["#", f"#/{self.definitions}/shared"])}
        return self._schema(depth - 1, is_condition)

    def _any_keyword(self, kind, depth, is_condition):
        names = KEYWORDS.get(kind, []) if self.random.random() < 0.8 else GENERAL
        return self._keyword(self.random.choice(names), depth, is_condition) if names else {}

    def _keyword(self, name, depth, is_condition):
        random = self.random
        if self.draft < FIRST_DRAFT.get(name, 4) or is_condition and name in ("oneOf", "default"):
            return {}
        # jsonschema lets `contains` evaluate items in 2019-09, but the specification does so only from 2020-12.
        if (name, self.draft) == ("contains", 2019):
            return {}
        if name in COMBINATIONS:
            return {name: [self._schema(depth - 1, is_condition) for _ in range(random.randint(1, 3))]}
        if name in CONDITIONS:
            results = ["then", "else"] if name == "if" else []
            return {name: self._schema(depth - 1, True)} | {each: self._schema(0, is_condition) for each in results}
        if name in ("properties", "patternProperties"):
            keys = random.sample(NAMES if name == "properties" else PATTERNS, random.randint(1, 2))
            return {name: {key: self._part(depth, is_condition) for key in keys}}
        if name == "tuple":
            parts = [self._part(depth, is_condition) for _ in range(random.randint(1, 2))]
            return {"prefixItems" if self.draft == 2020 else "items": parts}
        if name in ("then", "else"):
            return {name: self._schema(0, is_condition)}
        if name in ("items", "contains"):
            return {name: self._part(depth, is_condition)}
        if name in ONE_SCHEMA:
            name = "items" if (name, self.draft) == ("additionalItems", 2020) else name
            return {name: random.choice([False, False, True, self._part(depth, is_condition)])}
        if name == "dependencies":
            first, second = random.sample(NAMES, 2)
            if random.random() < 0.5:
                return {"dependentRequired" if self.draft >= 2019 else name: {first: [second]}}
            return {"dependentSchemas" if self.draft >= 2019 else name: {first: {"required": [second]}}}
        return {name: self._constant(name)}

    def _constant(self, name):
        random = self.random
        if name in ("required", "type", "enum"):
            return random.sample({"required": NAMES, "type": TYPES, "enum": SCALARS}[name], random.randint(1, 3))
        return random.choice({
            "const": SCALARS, "default": SCALARS, "pattern": PATTERNS, "uniqueItems": [True, False],
            "multipleOf": [0.5, 1, 2, 3, 4], "propertyNames": [{"maxLength": 1}, {"pattern": "^a"}],
        }.get(name, NUMBERS if name in BOUNDS else range(4)))

    def changed(self, document):
        """A copy with one or two changes."""
        random, other = self.random, copy.deepcopy(document)
        for _ in range(random.randint(1, 2)):
            schema, is_condition = random.choice([each for each in parts(other) if "$ref" not in each[0]])
            own = [name for name in schema if name not in ("$schema", self.definitions)]
            name, action = random.choice(own or [None]), random.choice(["add", "add", "remove", "edit", "edit", "wrap"])
            if action == "add" or name is None:
                schema |= self._any_keyword(str(schema.get("type")), 1, is_condition)
            elif action == "remove":
                del schema[name]
            elif action == "wrap":
                branches = [{each: schema.pop(each) for each in own}, self._schema(1, is_condition)]
                schema["anyOf" if is_condition else random.choice(COMBINATIONS)] = random.sample(branches, 2)
            else:
                self._edit(schema, name, is_condition)
        return other

    def _edit(self, schema, name, is_condition):
        old = schema[name]
        new = self._keyword("dependencies" if name.startswith("dependent") else name, 1, is_condition).get(name, old)
        if name == "prefixItems" or name == "items" and isinstance(old, list):
            new = [self._part(1, is_condition)]
        if isinstance(old, list) and isinstance(new, list):
            grown = old + [each for each in new if each not in old]
            schema[name] = self.random.choice([grown, grown, old[:-1] or old, old[::-1]])
        elif name in ("properties", "patternProperties"):
            schema[name] = self.random.choice([new | old, dict(list(old.items())[1:])])
        else:
            schema[name] = "number" if old == "integer" else new

    def value(self, schema, document, depth=3):
        """A value that has the shape of the schema, and fits it only by chance."""
        random = self.random
        if not isinstance(schema, dict) or random.random() < 0.05:
            schema = {}
        if "$ref" in schema:
            schema = document if schema["$ref"] == "#" else document[self.definitions]["shared"]
        while branches := [branch for name in COMBINATIONS for branch in schema.get(name, [])]:
            schema = {name: each for name, each in schema.items() if name not in COMBINATIONS} | random.choice(branches)
        if "const" in schema or "enum" in schema:
            return random.choice(schema.get("enum") or [schema["const"]])
        kind = schema.get("type", TYPES)
        kind = random.choice(kind) if isinstance(kind, list) else kind
        if kind == "object" and depth > 0:
            known = schema.get("properties", {})
            names = [name for name in NAMES
                     if random.random() < (0.9 if name in schema.get("required", []) else 0.6 if name in known else 0.25)]
            return {name: self.value(known.get(name, schema.get("additionalProperties")), document, depth - 1)
                    for name in names}
        if kind == "array" and depth > 0:
            items = schema.get("items")
            first, rest = ((items, schema.get("additionalItems")) if isinstance(items, list)
                           else (schema.get("prefixItems", []), items))
            return [self.value(each, document, depth - 1) for each in (first + [rest] * 3)[:random.randint(0, 3)]]
        return random.choice(
            {"null": [None], "boolean": [True, False], "integer": NUMBERS, "number": NUMBERS, "string": TEXTS}
            .get(kind, SCALARS))


def parts(schema, is_condition=False):
    """Each schema in a document that is an object, and whether it is inside a condition."""
    if not isinstance(schema, dict):
        return
    yield schema, is_condition
    for name, value in list(schema.items()):
        if name in ("properties", "patternProperties", "definitions", "$defs"):
            value = list(value.values())
        elif name not in (*ONE_SCHEMA, *COMBINATIONS, "prefixItems"):
            continue
        for part in value if isinstance(value, list) else [value]:
            yield from parts(part, is_condition or name in CONDITIONS)
