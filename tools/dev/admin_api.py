#!/usr/bin/env python3
"""Compiles server/admin/openapi and the table of routes into the OpenAPI 3.1 description of the admin API.

    tools/dev/admin_api.py FILE.json | FILE.c

server/admin/openapi/README.md explains the notation.
"""
import json
import re
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

try:
    import yaml  # type: ignore[import-untyped]
except ModuleNotFoundError:  # a Python that is not Debian's can use Debian's package too
    sys.path.append("/usr/lib/python3/dist-packages")
    import yaml

Json = dict[str, Any]

ROOT = Path(__file__).resolve().parents[2]
SOURCES = ROOT / "server" / "admin" / "openapi"
PREFIX = "/admin/v1/"
PLACES = {"BY_LEADER": "leader", "BY_VOTER": "voter", "BY_EACH": "process"}
BASIC_TYPES: dict[str, Json] = {
    **{name: {"type": name} for name in ("string", "integer", "number", "boolean", "null")},
    "true": {"type": "boolean", "const": True},
    "false": {"type": "boolean", "const": False},
    "time": {"type": "string", "format": "date-time"},
    "base64": {"type": "string", "contentEncoding": "base64"},
    "any": {},
}
ROUTE_KEYS = {"summary", "description", "query", "body", "returns", "errors"}
COMMON_ERRORS = {
    "400": "A name, value or document is invalid.",
    "403": "The caller is not authorized. The message names the required action.",
    "default": "404 if the named resource does not exist, 409 if its state or the format level does not allow the request, and 503 if "
               "there is no leader.",
}
INTRODUCTION = ("The API that the `cairn` commands and the console use. Later releases only add fields and values, so ignore those that "
                "you do not know. `x-cairn-action` is the action that an operator's policy must allow, or `root` if only the root keys "
                "may call the route. `x-cairn-answered-by` says which process of a cluster answers. Paths such as "
                "docs/reference/admin-api.md refer to Cairn's manual.")
SIGNATURE = {
    "type": "apiKey", "in": "header", "name": "Authorization", "x-amazon-apigateway-authtype": "awsSigv4",
    "description": "AWS Signature Version 4 for the service `s3` and the server's region, with the body's SHA-256 in "
                   "`x-amz-content-sha256`.",
}


class DescriptionError(Exception):
    pass


@dataclass
class Route:
    """A row of admin_routes.def."""
    place: str
    action: str


def version() -> str:
    return str(re.findall(r"^project\(cairn VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text(encoding="utf-8"), re.M)[0])


def server_routes() -> dict[str, Route]:
    """By names such as "GET users/show". The routes of storage nodes are internal, and not served over HTTP."""
    source = (ROOT / "gateway/access/policy/operator_action.c").read_text(encoding="utf-8")
    actions = {name: f"cairn:{text}" for name, text in re.findall(r'\[(MAY_\w+)\] = SERVICE "(\w+)"', source)} | {"MAY_ROOT_ONLY": "root"}
    table = (ROOT / "server/admin/admin_routes.def").read_text(encoding="utf-8")
    rows = re.findall(rf'^ROUTE\("(\w+)", "{PREFIX}([^"]+)",\s+\w+,\s+(\w+),\s+(\w+)', table, re.M)
    return {f"{method} {path}": Route(PLACES[place], actions[action]) for method, path, place, action in rows}


def plain(node: Any) -> Any:
    """Every scalar stays a string, so that `on` and `null` are names like any other. A repeated key is an error."""
    if isinstance(node, yaml.ScalarNode):
        return node.value
    if not isinstance(node, yaml.MappingNode) or len({key.value for key, _ in node.value}) < len(node.value):
        raise DescriptionError(f"expected a mapping without repeated keys{node.start_mark}")
    return {key.value: plain(value) for key, value in node.value}


def subjects() -> dict[str, Json]:
    """The source files, by their names."""
    found = {}
    for path in sorted(SOURCES.glob("*.yaml")):
        with path.open(encoding="utf-8") as file:
            found[path.name] = plain(yaml.compose(file, Loader=getattr(yaml, "CBaseLoader", yaml.BaseLoader)))
    return found


def merge(into: Json, more: Json) -> None:
    if repeated := into.keys() & more.keys():
        raise DescriptionError(f"{min(repeated)} is defined twice")
    into.update(more)


class Compiler:
    """Turns the notation into JSON Schema."""

    def __init__(self, types: Json) -> None:
        self.types = types

    def schema(self, source: str | Json) -> Json:
        if isinstance(source, str):
            expression, _, description = source.partition(" -- ")
            return self.union(expression) | ({"description": description} if description else {})
        if "(values)" in source:
            meanings = "\n".join(f"- `{value}`: {meaning}" for value, meaning in source["(values)"].items())
            return {"type": "string", "enum": list(source["(values)"]), "description": meanings}
        fields = self.fields(source)
        result: Json = {"type": "object", "properties": {name: schema for name, (schema, _) in fields.items()}}
        if required := [name for name, (_, is_required) in fields.items() if is_required]:
            result["required"] = required
        return result | ({"description": source["(about)"]} if "(about)" in source else {})

    def fields(self, source: str | Json) -> dict[str, tuple[Json, bool]]:
        """The schema of each field of an object, and whether it is required."""
        if isinstance(source, str):
            if not isinstance(self.types.get(source), dict):
                raise DescriptionError(f"{source} is not the name of an object type")
            return self.fields(self.types[source])
        found: dict[str, tuple[Json, bool]] = {}
        for keys, value in source.items():
            if keys == "(include)":
                for name in value.split(", "):
                    merge(found, self.fields(name))
            elif keys != "(about)":
                for key in keys.split(", "):
                    merge(found, self.field(key, value))
        return found

    def field(self, key: str, source: str | Json) -> dict[str, tuple[Json, bool]]:
        match = re.fullmatch(r"([\w-]+)(\??)(\[\])?", key)
        if match is None:
            raise DescriptionError(f"{key} is not the name of a field")
        schema = self.schema(source)
        return {match[1]: ({"type": "array", "items": schema} if match[3] else schema, not match[2])}

    def union(self, expression: str) -> Json:
        choices = [self.term(term) for term in re.split(r" \| (?![^<]*>)", expression)]
        if len(choices) == 1:
            return choices[0]
        if choices[1:] == [BASIC_TYPES["null"]] and "type" in choices[0] and "enum" not in choices[0]:
            return choices[0] | {"type": [choices[0]["type"], "null"]}
        return {"anyOf": choices}

    def term(self, term: str) -> Json:
        if term.endswith("[]"):
            return {"type": "array", "items": self.term(term[:-2])}
        if match := re.fullmatch(r"map<(.+)>", term):
            return {"type": "object", "additionalProperties": self.union(match[1])}
        if match := re.fullmatch(r"enum\((.+)\)", term):
            return {"type": "string", "enum": match[1].split(", ")}
        if term in self.types:
            return {"$ref": f"#/components/schemas/{term}"}
        if term not in BASIC_TYPES:
            raise DescriptionError(f"there is no type '{term}'")
        return BASIC_TYPES[term]


def json_content(schema: Json) -> Json:
    return {"content": {"application/json": {"schema": schema}}}


def error_response(description: str) -> Json:
    return {"description": description, **json_content({"$ref": "#/components/schemas/Error"})}


def responses(compiler: Compiler, source: Json) -> Json:
    is_binary = source["returns"] == "binary"
    content = {"content": {"application/octet-stream": {}}} if is_binary else json_content(compiler.schema(source["returns"]))
    common = {status: {"$ref": f"#/components/responses/{status}"} for status in COMMON_ERRORS}
    own = {status: error_response(text) for status, text in source.get("errors", {}).items()}
    return {"200": {"description": "The request succeeded.", **content}, **dict(sorted((common | own).items()))}


def operation(compiler: Compiler, name: str, source: Json, route: Route) -> Json:
    if not {"summary", "returns"} <= source.keys() <= ROUTE_KEYS:
        raise DescriptionError(f"{name} needs a summary and what it returns, and may only have {', '.join(sorted(ROUTE_KEYS))}")
    method, *words = re.split(r"[ /-]", name)
    result: Json = {"operationId": method.lower() + "".join(map(str.capitalize, words)),
                    **{key: source[key] for key in ("summary", "description") if key in source},
                    "x-cairn-action": route.action, "x-cairn-answered-by": route.place}
    if "query" in source:
        result["parameters"] = [{"name": field, "in": "query", "required": is_required, "schema": schema}
                                for field, (schema, is_required) in compiler.fields(source["query"]).items()]
    if "body" in source:
        result["requestBody"] = {"required": True, **json_content(compiler.schema(source["body"]))}
    return result | {"responses": responses(compiler, source)}


def document() -> Json:
    """It has the routes that are both served and described. `make check` finds the others."""
    sources, routes = subjects(), server_routes()
    compiler = Compiler({})
    for subject in sources.values():
        merge(compiler.types, subject.get("types", {}))
    paths: Json = {}
    tags = []
    for subject in (subject for subject in sources.values() if "routes" in subject):
        tags.append({"name": subject["title"], **({"description": subject["description"]} if "description" in subject else {})})
        for name in (name for name in subject["routes"] if name in routes):
            method, path = name.split()
            described = {"tags": [subject["title"]], **operation(compiler, name, subject["routes"][name], routes[name])}
            merge(paths.setdefault(PREFIX + path, {}), {method.lower(): described})
    schemas = {name: compiler.schema(source) for name, source in compiler.types.items()}
    return {"openapi": "3.1.0", "info": {"title": "Cairn's admin API", "version": version(), "description": INTRODUCTION},
            "servers": [{"url": "/"}], "security": [{"signature": []}], "tags": tags, "paths": paths,
            "components": {"securitySchemes": {"signature": SIGNATURE},
                           "responses": {status: error_response(text) for status, text in COMMON_ERRORS.items()},
                           "schemas": {name: schemas[name] for name in sorted(used_types(paths, schemas))}}}


def used_types(paths: Json, schemas: Json) -> set[str]:
    """A type that is only included in others has no schema of its own."""
    used: set[str] = set()
    waiting = [paths]
    while waiting:
        found = set(re.findall(r'"#/components/schemas/(\w+)"', json.dumps(waiting.pop()))) - used
        used |= found
        waiting += [schemas[name] for name in found]
    return used


def c_text(data: bytes) -> str:
    rows = [",".join(map(str, data[at:at + 32])) + "," for at in range(0, len(data), 32)]
    return "\n".join(['#include "server/admin/admin_openapi.h"', "const unsigned char admin_openapi_json[] = {", *rows, "};",
                      "const size_t admin_openapi_json_bytes = sizeof(admin_openapi_json);", ""])


def main() -> None:
    if len(sys.argv) != 2 or not sys.argv[1].endswith((".json", ".c")):
        sys.exit(__doc__)
    try:
        text = json.dumps(document(), separators=(",", ":")) + "\n"
    except (DescriptionError, yaml.YAMLError) as error:
        sys.exit(f"server/admin/openapi: {error}")
    output = Path(sys.argv[1])
    output.parent.mkdir(parents=True, exist_ok=True)
    output.write_text(c_text(text.encode()) if output.suffix == ".c" else text, encoding="ascii")


if __name__ == "__main__":
    main()
