"""Prints what in an OpenAPI document breaks generated clients or linters.

Usage: openapi_generators.py DOCUMENT
"""

import sys
from pathlib import Path

import yaml

DOCUMENT = yaml.safe_load(Path(sys.argv[1]).read_text(encoding="utf-8"))
SCHEMAS = DOCUMENT["components"]["schemas"]


def resolve(node):
    if "$ref" not in node:
        return node
    section, name = node["$ref"].split("/")[2:]
    return DOCUMENT["components"][section][name] | node


def walk(node, path):
    """Yields each mapping and its path, which restarts at a $ref."""
    if isinstance(node, list):
        node = dict(enumerate(node))
    if not isinstance(node, dict):
        return
    if "$ref" in node:
        node, path = resolve(node), node["$ref"].split("/")[-1]
    yield node, path
    for key, child in node.items():
        yield from walk(child, f"{path}.{key}")


def fields(node, path):
    for name, field in node.get("properties", {}).items():
        yield name, resolve(field), f"{path}.{name}"


def check_names():
    for name in SCHEMAS:
        if "New" + name in SCHEMAS:
            yield f"New{name}: Go's constructor of {name} has this name"
    for name in DOCUMENT["components"]["parameters"]:
        if name[0].upper() + name[1:] in SCHEMAS:
            yield f"parameters.{name}: in Go, a schema has the same type name"


def check_merged_forms(node, path):
    enums = {}
    for form in map(resolve, node.get("oneOf", []) + node.get("anyOf", [])):
        for name, field, label in fields(form, path):
            if name in node.get("properties", {}):
                continue
            if field.get("type") == "array" and not field.get("x-nullable"):
                yield f"{label}: Spring sends it empty in the other forms"
            if enums.setdefault(name, field.get("enum")) != field.get("enum"):
                yield f"{label}: Spring accepts only one form's values"


def check_schemas():
    for node, path in walk(DOCUMENT, "$"):
        yield from check_merged_forms(node, path)
        for _, field, label in fields(node, path):
            if "default" in field:
                yield f"{label}: a default makes it required in clients"
        if node.get("type") == "boolean" and node.keys() & {"const", "enum"}:
            yield f"{path}: a constant boolean does not compile in Java"
        if "allOf" in node and "properties" in node:
            yield f"{path}: its properties belong in allOf"
        if "operationId" in node and "4XX" not in node["responses"]:
            yield f"{path}: no 4XX response"
        for media_type, content in node.get("content", {}).items():
            if "schema" not in content:
                yield f"{path}: no schema for {media_type}"


def check_request(body):
    for node, path in walk(body, "request"):
        for name, field, label in fields(node, path):
            is_container = field.get("type") == "array" or (
                field.get("type") == "object" and "properties" not in field)
            if (is_container and name not in node.get("required", [])
                    and not field.get("x-nullable")):
                yield f"{label}: Java sends it empty without x-nullable"


def check_response(response):
    for node, path in walk(response, "response"):
        is_object = "allOf" in node or (
            node.get("properties") and not path.endswith(".allOf.1"))
        if is_object and node.get("additionalProperties") is not True:
            yield f"{path}: clients reject new fields"
        if "oneOf" in node:
            yield f"{path}: in Go, several entries of oneOf match; use anyOf"
        for name, field, label in fields(node, path):
            if name in ("error", "class", "code") and "enum" in field:
                yield f"{label}: clients reject new codes"


def check_document():
    yield from check_names()
    yield from check_schemas()

    for node, _ in walk(DOCUMENT["paths"], "paths"):
        if "operationId" in node:
            yield from check_request(node.get("requestBody"))
            yield from check_response(node["responses"])
    for name in "Delivery", "DeliveryReport":
        yield from check_response({"$ref": f"#/components/schemas/{name}"})

    for name, webhook in DOCUMENT["webhooks"].items():
        if not webhook["post"].get("x-internal"):
            yield f"{name}: its code overwrites that of the operations"
    if "license" not in DOCUMENT["info"]:
        yield "info: no license"


for problem in sorted(set(check_document())):
    print(problem)
