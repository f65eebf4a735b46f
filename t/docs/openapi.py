"""Prints where recorded traffic and routes differ from an OpenAPI document.

Usage: openapi.py DOCUMENT RECORDING
"""

import json
import re
import sys
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import jsonschema
import yaml

DOCUMENT = yaml.safe_load(Path(sys.argv[1]).read_text(encoding="utf-8"))
RECORDING = json.loads(Path(sys.argv[2]).read_text(encoding="utf-8"))


def strict(node):
    """Inlines $ref and allOf, and forbids undescribed fields and codes."""
    if isinstance(node, list):
        return [strict(item) for item in node]
    if not isinstance(node, dict):
        return node
    if "$ref" in node:
        section, name = node["$ref"].split("/")[2:]
        return strict(DOCUMENT["components"][section][name])

    node = {key: strict(value) for key, value in node.items()}
    for part in node.pop("allOf", []):
        node.setdefault("properties", {}).update(part.get("properties", {}))
        node.setdefault("required", []).extend(part.get("required", []))
    if "x-extensible-enum" in node:
        node["enum"] = node["x-extensible-enum"]
    if "properties" in node and "anyOf" not in node:
        node["additionalProperties"] = False
    return node


def validate(label, schema, value):
    validator = jsonschema.Draft202012Validator(
        schema, format_checker=jsonschema.FormatChecker()
    )
    for error in validator.iter_errors(value):
        print(f"{label}: {error.json_path}: {error.message}")


def validate_body(label, described, body):
    if "content" in described:
        schema = described["content"]["application/json"]["schema"]
        validate(label, schema, body)
    elif body is not None:
        print(f"{label}: undescribed body")


def check_exchange(route, operation, exchange):
    responses, status = operation["responses"], exchange["status"]
    response = responses["default" if status >= 400 else str(status)]
    validate_body(route, response, exchange["response"])

    if status < 400:
        request = operation.get("requestBody", {})
        validate_body(route, request, exchange["request"])
        names = {item["name"] for item in operation.get("parameters", [])}
        for name in parse_qs(urlsplit(exchange["path"]).query).keys() - names:
            print(f"{route}: undescribed parameter {name}")


def main():
    operations = {
        f"{method.upper()} {path}": operation
        for path, item in strict(DOCUMENT["paths"]).items()
        for method, operation in item.items()
        if method != "parameters"
    }

    for route in RECORDING["routes"].keys() - operations.keys():
        print(f"{route}: undescribed route")

    for route, operation in operations.items():
        if RECORDING["routes"].get(route) != operation.get("x-permission", ""):
            print(f"{route}: no such route with this permission")

        pattern = re.sub(r"\{\w+\}", "[^/?]+", route) + r"(\?.*)?"
        exchanges = [
            exchange
            for exchange in RECORDING["exchanges"]
            if re.fullmatch(pattern, f"{exchange['method']} {exchange['path']}")
        ]
        if not any(exchange["status"] < 400 for exchange in exchanges):
            print(f"{route}: no successful request was recorded")
        for exchange in exchanges:
            check_exchange(route, operation, exchange)

    for delivery in RECORDING["deliveries"]:
        name = "delivery" if delivery["json"] else "rawDelivery"
        webhook = strict(DOCUMENT["webhooks"][name]["post"])
        if delivery["json"]:
            validate_body("webhook", webhook["requestBody"], delivery["json"])
        for header in webhook["parameters"]:
            value = delivery["headers"].get(header["name"].lower())
            validate(header["name"], header["schema"], value)

    schema = strict(DOCUMENT["components"]["schemas"]["DeliveryReport"])
    for report in RECORDING["reports"]:
        validate("report", schema, report)


main()
