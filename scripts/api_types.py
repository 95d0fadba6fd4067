#!/usr/bin/env python3
"""Generates the console's types of responses from a file with the OpenAPI description of a node.

    scripts/api_types.py [--check] FILE

With --check, it changes nothing, and fails if the types are out of date.
"""

import json
import sys
from pathlib import Path
from typing import Any

TYPES = Path(__file__).resolve().parent.parent / "Sources/Service/API/Console/Types/api.d.ts"
PREFIX = "/apus/v1/"
# The operations of Confluent's APIs that the console calls.
CONFLUENTS_OPERATIONS = {"produceRecord", "checkSchema"}
SCALARS = {"string": "string", "number": "number", "integer": "number", "boolean": "boolean", "null": "null"}
HEAD = """\
// Written by scripts/api_types.py from /apus/v1/openapi.json. Do not edit.

declare namespace API {
  /** A 64-bit integer in decimal. */
  type Int64 = string;

  /** A time in ISO 8601. */
  type Time = string;
"""

Json = dict[str, Any]


class Declarations:
    """The interfaces of the schemas that were used so far."""

    def __init__(self, schemas: Json) -> None:
        self.schemas = schemas
        self.interfaces: dict[str, str] = {}

    def type_of(self, schema: Json) -> str:
        match schema:
            case {"$ref": reference}:
                name = reference.rpartition("/")[2]
                if name not in self.interfaces:
                    self.interfaces[name] = self.interface(name)
                return name
            case {"anyOf": choices}:
                return " | ".join(self.type_of(choice) for choice in choices)
            case {"enum": values}:
                return " | ".join(json.dumps(value) for value in values)
            case {"type": "array", "items": items}:
                item = self.type_of(items)
                return f"({item})[]" if " | " in item else f"{item}[]"
            case {"type": "object", "additionalProperties": value}:
                # The API has a schema named Record, which hides TypeScript's.
                return f"{{ [name: string]: {self.type_of(value)} }}"
            case {"type": "string", "pattern": "^-?[0-9]+$"}:
                return "Int64"
            case {"type": "string", "format": "date-time"}:
                return "Time"
            case {"type": "integer", "format": "int64"}:
                # The console's parser returns a string for an integer that a number cannot hold.
                return "number | Int64"
            case {"type": str(kind)} if kind in SCALARS:
                return SCALARS[kind]
        if set(schema) <= {"description"}:
            return "unknown"
        sys.exit(f"api_types: there is no type for the schema {json.dumps(schema)}; add a case to type_of")

    def interface(self, name: str) -> str:
        schema = self.schemas[name]
        lines = [f"  interface {name} {{"]
        for member, value in schema["properties"].items():
            if "description" in value:
                lines.append(f"    /** {value['description']} */")
            lines.append(f"    {member}{'' if member in schema['required'] else '?'}: {self.type_of(value)};")
        return "\n".join([*lines, "  }\n"])

    def result_of(self, operation: Json) -> str:
        """The type of a successful response; empty if it has no JSON."""
        forms = [response.get("content", {}).get("application/json") for status, response in operation["responses"].items()
                 if status.startswith("2")]
        return " | ".join(self.type_of(form["schema"]) for form in forms if form)


def generate(description: Json) -> str:
    declarations = Declarations(description["components"]["schemas"])
    resources = ""
    for path, operations in sorted(description["paths"].items()):
        for method, operation in operations.items():
            if not path.startswith(PREFIX) and operation["operationId"] not in CONFLUENTS_OPERATIONS:
                continue
            result = declarations.result_of(operation)
            if result and method == "get":
                resources += f'    "{path.removeprefix(PREFIX)}": {result};\n'
    by_path = f"  /** What GET returns, by path below {PREFIX}. */\n  interface Resources {{\n{resources}  }}\n"
    return "\n".join([HEAD, by_path, *(text for _, text in sorted(declarations.interfaces.items()))]) + "}\n"


def main() -> int:
    match sys.argv[1:]:
        case ["--check", file]:
            if TYPES.read_text() != generate(json.loads(Path(file).read_text())):
                sys.exit(f"api_types: {TYPES.name} is out of date; run scripts/api_types.py {file}")
        case [file] if not file.startswith("-"):
            TYPES.write_text(generate(json.loads(Path(file).read_text())))
        case _:
            sys.exit("usage: api_types.py [--check] FILE")
    return 0


if __name__ == "__main__":
    sys.exit(main())
