"""Checks the admin responses that a suite's servers have recorded (server/admin/admin_shapes.h) against the API's description.

The published schemas allow further fields, because later releases add some. Here, a field that is not described is an error.
"""
import functools
import json
import shutil
import threading
from pathlib import Path
from typing import Any

from .catalog import ROOT

VARIABLE = "RECORD_ADMIN_SHAPES"
SHAPES = ROOT / "build" / "admin-shapes"
PROBLEMS_MAX = 10

_lock = threading.Lock()
_passed: set[str] = set()  # names of files, which are hashes of their content


@functools.cache
def description() -> dict[str, Any]:
    from tools.dev import admin_api
    return admin_api.document()


def closed(schema: Any) -> Any:
    """Replaces references with their targets, which is faster too, and forbids other fields than the described ones."""
    if isinstance(schema, list):
        return [closed(item) for item in schema]
    if not isinstance(schema, dict):
        return schema
    if "$ref" in schema:
        kind, name = schema["$ref"].split("/")[-2:]
        return closed(description()["components"][kind][name])
    result = {key: closed(value) for key, value in schema.items()}
    return result | {"additionalProperties": False} if schema.get("type") == "object" and "properties" in schema else result


@functools.cache
def _response_schema(method: str, path: str, status: int) -> Any:
    responses = description()["paths"][path][method.lower()]["responses"]
    content = closed(responses.get(str(status), responses["default"]))["content"]
    return content["application/json"]["schema"] if "application/json" in content else {"type": "null"}


def _causes(error: Any) -> list[Any]:
    """If no alternative of a union fits, the errors of the closest one say most."""
    alternatives: dict[int, list[Any]] = {}
    for cause in error.context:
        alternatives.setdefault(cause.relative_schema_path[0], []).extend(_causes(cause))
    if not alternatives:
        return [error]
    return min(alternatives.values(), key=lambda causes: (-min(len(cause.absolute_path) for cause in causes), len(causes)))


def mismatches(schema: Any, value: Any) -> list[str]:
    import jsonschema
    causes = [cause for error in jsonschema.Draft202012Validator(schema).iter_errors(value) for cause in _causes(error)]
    places = ("".join("[]" if isinstance(step, int) else f".{step}" for step in cause.absolute_path) for cause in causes)
    return [f"{place or '.'}: {cause.message[:300]}" for place, cause in zip(places, causes, strict=True)]


def response_problems(method: str, path: str, status: int, body: Any) -> list[str]:
    """The body of a response with raw bytes is None."""
    if method.lower() not in description()["paths"].get(path, {}):
        return [f"{method} {path} is not described"]
    return [f"{method} {path}: {status} {text}" for text in mismatches(_response_schema(method, path, status), body)]


def _file_problems(file: Path) -> list[str]:
    text = file.read_text(encoding="utf-8")
    if not text:  # the server was killed before it wrote
        return []
    record = json.loads(text)
    is_current = record["version"] == description()["info"]["version"]
    problems = response_problems(record["method"], record["path"], record["status"], record["body"]) if is_current else []
    if not problems:
        _passed.add(file.name)
    return problems


def prepare(name: str) -> Path:
    """An empty folder for one process of a suite. Some tests run the server as another user."""
    folder = SHAPES / name
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True, exist_ok=True)
    folder.chmod(0o1777)
    return folder


def check(folder: Path) -> list[str]:
    with _lock:
        problems = {problem for file in folder.glob("*.json") if file.name not in _passed for problem in _file_problems(file)}
    return [f"a response differs from server/admin/openapi: {problem}" for problem in sorted(problems)[:PROBLEMS_MAX]]
