"""Random Avro schemas, changes of them, and data. All choices come from the `random.Random` of the caller."""

import copy
import math
import struct

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
NAMESPACES = ["", "shop", "shop.eu"]
TEXTS = ["", "a", 'quote " and \\', "line\nbreak\x00\x1f", "é", "e\u0301", "\u2028", "🐦", "x" * 130]
DEFAULTS = {"null": None, "boolean": True, "int": -1, "long": 1 << 40, "float": 0.5, "double": 2.5, "bytes": "\xff",
            "string": "none", "array": [], "map": {}}


def integer(random, bits, is_signed=True):
    """Often at a power of two, where the length of a varint changes."""
    lowest, end = (-(1 << bits - 1), 1 << bits - 1) if is_signed else (0, 1 << bits)
    near = random.choice([-1, 1]) * (1 << random.randrange(bits)) + random.choice([-1, 0])
    return max(lowest, min(end - 1, random.choice([0, lowest, end, near, near, random.randrange(lowest, end)])))


def real(random, code):
    """A number that the `struct` format `code` holds exactly."""
    if random.random() < 0.4:
        return random.choice([0.0, -0.0, 1.0, -2.5, 2.0 ** 70, 2.0 ** -149, math.inf, -math.inf])
    [number] = struct.unpack(code, random.randbytes(struct.calcsize(code)))
    return math.nan if math.isnan(number) else number


class Schema:
    """A graph of types, each a dictionary with a `kind`. A named type is written out at its first use."""

    def __init__(self, random):
        self.named = []
        self.top = {"type": self._record(random, 3) if random.random() < 0.7 else self._type(random, 3)}

    def _name(self, random, kind, **members):
        self.named.append({"kind": kind, "name": f"N{len(self.named)}", "aliases": [],
                           "namespace": random.choice(NAMESPACES[1:] if self.named else NAMESPACES), **members})
        return self.named[-1]

    def _record(self, random, depth):
        record = self._name(random, "record")
        record["fields"] = [self._field(random, f"f{index}", depth - 1) for index in range(random.randint(1, 4))]
        return record

    def _field(self, random, name, depth):
        return {"name": name, "type": self._type(random, depth), "has_default": random.random() < 0.4, "aliases": []}

    def _type(self, random, depth):
        kind = random.choice(["primitive"] * 4 + ["enum", "fixed", "known"]
                             + (["record", "array", "map", "union", "union"] if depth > 0 else []))
        # A type without a namespace cannot be named from inside one.
        known = [each for each in self.named if each["namespace"]]
        if kind == "known" and known:
            # The null branch lets the data of a recursive type end.
            return {"kind": "union", "branches": [{"type": {"kind": "null"}}, {"type": random.choice(known)}]}
        if kind == "record":
            return self._record(random, depth)
        if kind == "enum":
            return self._name(random, kind, symbols=random.sample("ABCDE", random.randint(1, 4)), has_default=False)
        if kind == "fixed":
            return self._name(random, kind, size=random.randint(1, 4))
        if kind in ("array", "map"):
            return {"kind": kind, "type": self._type(random, depth - 1)}
        if kind == "union":
            return union([self._type(random, depth - 1) for _ in range(random.randint(1, 4))])
        return {"kind": random.choice(PRIMITIVES)}

    def json(self):
        return written(self.top["type"], "", set())

    def datum(self, random):
        """A value for fastavro, with each union's branch named, and the same value in Avro's JSON encoding."""
        return datum(random, self.top["type"], 5)

    def changed(self, random):
        """A copy with up to three changes. It may be invalid."""
        other = copy.deepcopy(self)
        for _ in range(random.randint(1, 3)):
            place = random.choice(list(places(other.top, set())))
            if random.random() < 0.3:
                added = other._type(random, 1)
                place["type"] = random.choice([added, union([place["type"], added]), union([added, place["type"]])])
            else:
                other._change(random, place)
        return other

    def _change(self, random, place):
        node = place["type"]
        kind = node["kind"]
        if "name" in node and random.random() < 0.3:
            node["aliases"] = random.choice([[], [label(node)]]) if node["namespace"] else []
            node |= random.choice([{"name": node["name"] + "x"}, {"namespace": "other"}])
        elif kind == "record":
            self._change_fields(random, node["fields"])
        elif kind == "enum":
            node |= {"symbols": random.sample("ABCDE", random.randint(2, 5)), "has_default": random.random() < 0.4}
        elif kind == "fixed":
            node["size"] += 1
        elif kind == "union":
            node["branches"] = random.sample(node["branches"], random.randint(1, len(node["branches"])))
            place["type"] = node["branches"][0]["type"] if random.random() < 0.3 else node
        elif kind in ("array", "map"):
            node["kind"] = random.choice(["array", "map"])
        else:
            node["kind"] = random.choice(["bytes", "string"] if kind in ("bytes", "string") else PRIMITIVES[2:6])

    def _change_fields(self, random, fields):
        field, action = random.choice(fields), random.choice(["add", "add", "remove", "rename", "shuffle"])
        if action == "add":
            fields.append(self._field(random, f"g{len(fields)}", 1))
        elif action == "remove" and len(fields) > 1:
            fields[:] = [each for each in fields if each is not field]
        elif action == "rename":
            field |= {"name": field["name"] + "x", "aliases": random.choice([[], [field["name"]]])}
        else:
            random.shuffle(fields)


def label(node):
    """The name of a type as the branch of a union."""
    return ".".join(filter(None, [node["namespace"], node["name"]])) if "name" in node else node["kind"]


def union(types):
    flat = [branch["type"] for each in types for branch in each.get("branches", [{"type": each}])]
    return {"kind": "union", "branches": [{"type": each} for each in {label(each): each for each in flat}.values()]}


def places(place, seen):
    """Each dictionary whose `type` is a part of the schema."""
    yield place
    node = place["type"]
    if id(node) not in seen:
        seen.add(id(node))
        for inner in [node] if "type" in node else node.get("fields", node.get("branches", [])):
            yield from places(inner, seen)


def default(node):
    """The member `default` of a field of this type; none for a record."""
    kind = node["kind"]
    if kind == "union":
        return default(node["branches"][0]["type"])
    if kind == "record":
        return {}
    if kind == "enum":
        return {"default": node["symbols"][0]}
    return {"default": "a" * node["size"] if kind == "fixed" else DEFAULTS[kind]}


def aliases(node):
    return {"aliases": node["aliases"]} if node["aliases"] else {}


def written(node, namespace, defined):
    kind = node["kind"]
    if kind == "union":
        return [written(branch["type"], namespace, defined) for branch in node["branches"]]
    if kind in ("array", "map"):
        return {"type": kind, "items" if kind == "array" else "values": written(node["type"], namespace, defined)}
    if "name" not in node:
        return kind
    name = node["name"] if node["namespace"] == namespace else label(node)
    if id(node) in defined:
        return name
    defined.add(id(node))
    head = {"type": kind, "name": name, **aliases(node)}
    if node["namespace"] != namespace and (len(defined) % 2 or not node["namespace"]):
        head |= {"name": node["name"], "namespace": node["namespace"]}
    if kind == "fixed":
        return head | {"size": node["size"]}
    if kind == "enum":
        return head | {"symbols": node["symbols"]} | (default(node) if node["has_default"] else {})
    return head | {"fields": [
        {"name": field["name"], "type": written(field["type"], node["namespace"], defined), **aliases(field),
         **(default(field["type"]) if field["has_default"] else {})} for field in node["fields"]]}


def datum(random, node, depth):
    kind = node["kind"]
    if kind == "union":
        types = [branch["type"] for branch in node["branches"]]
        branch = random.choice([each for each in types if depth <= 0 and each["kind"] == "null"] or types)
        value, shown = datum(random, branch, depth - 1)
        return (label(branch), value), None if branch["kind"] == "null" else {label(branch): shown}
    if kind == "array":
        pairs = [datum(random, node["type"], depth - 1) for _ in range(random.randint(0, 3))]
        return [value for value, _ in pairs], [shown for _, shown in pairs]
    if kind in ("record", "map"):
        types = ({field["name"]: field["type"] for field in node["fields"]} if kind == "record"
                 else dict.fromkeys(random.sample(TEXTS, random.randint(0, 3)), node["type"]))
        members = {name: datum(random, each, depth - 1) for name, each in types.items()}
        return tuple({name: pair[side] for name, pair in members.items()} for side in (0, 1))
    if kind in ("bytes", "fixed"):
        value = random.randbytes(node.get("size", random.choice([0, 1, 5, 70])))
        return value, value.decode("latin-1")
    if kind in ("float", "double"):
        value = real(random, "<" + kind[0])
        return value, {"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}.get(str(value), value)
    if kind in ("int", "long"):
        value = integer(random, 32 if kind == "int" else 64)
    else:
        value = random.choice(node.get("symbols") or {"null": [None], "boolean": [False, True], "string": TEXTS}[kind])
    return value, value
