"""Writes the generated tables of the manual. "make docs" runs it.

Usage: docs.py [--check]

With --check, it changes nothing, and prints a diff of each stale page.
Any page can request one of the TABLES below:

    <!-- generated from SOURCE: TABLE ARGUMENT... -->
    <!-- end generated -->

The sources' texts are Markdown, with links from the top of the repository.
"""

import difflib
import functools
import os
import re
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import yaml

Schema = dict[str, Any]
Rows = Iterator[list[str]]  # the first row is the header

PART = re.compile(
    r"^(<!-- generated from (\S+): (.+) -->\n)(?:(?!<!--).*\n)*"
    r"(?=<!-- end generated -->)", re.M)
C_STRING = r'"((?:[^"\\]|\\.)*)"'
C_COMMENT = r"(?:/\*(.*)\*/\n *)?"  # optional, directly above a row
PROJECT = "/v1/organizations/{org}/projects/{project}"


def code(text: str) -> str:
    return f"`{text}`"


def sentence(text: str) -> str:
    text = " ".join(text.split())
    return text if not text or text.endswith((".", ".**")) else text + "."


# C sources

def read_c(source: str) -> str:
    """Joins continued lines, the lines of comments, and string literals."""
    text = Path(source).read_text("utf-8").replace("\\\n", "")
    text = re.sub(r"\n +(?:\* |(?=\*/))", " ", text)
    return re.sub(r'"\n\s*"', "", text)


def metrics(source: str, scope: str) -> Rows:
    node, projects = read_c(source).split("/* projects and queues */")
    yield ["Metric", "Type", "Meaning"]
    for comment, kind, name, labels, text in re.findall(
            C_COMMENT + r"ngx_queues_family\(\w+, (\w+),\s+"
            + r",\s+".join([C_STRING] * 3),
            {"node": node, "projects": projects}[scope]):
        yield [code(name + (labels and "{" + labels + "}")), kind,
               sentence(text + comment)]


def checks(source: str, level: str) -> Rows:
    def prose(text: str) -> str:
        text = re.sub(r"^[a-z]+\b(?!-)", lambda word: word[0].title(), text)
        text = re.sub(r"(?<= )[\w:-]+\*(?= )", r"`\g<0>`", text)  # a glob
        return sentence(text.replace('\\"', "`"))

    yield ["Check", "Risk", "Fix"]
    for evidence, name, risk, fix in re.findall(
            C_COMMENT + r"\[\w+\] = \{\s+ngx_string\("
            rf'"(\w+)"\), NGX_QUEUES_LEVEL_{level.upper()},\s+'
            rf"{C_STRING},\s+{C_STRING}", read_c(source)):
        yield [code(name), sentence(evidence + prose(risk)), prose(fix)]


def plain_setting_names() -> dict[str, dict[str, str]]:
    flags = dict(re.findall(r'row\("(\w+)", [^,]+,\s+"([\w-]+)"',
                            read_c("src/cli/queues/queuectl_queues.h")))
    rows = re.findall(r'(?:INT|SWITCH),\s+"(\w+)",\s+"(\w*)",\s+"(\w*)"',
                      read_c("src/store/queue/ngx_queues_store_settings.h"))
    return {
        name: {"nginx": conf and conf + "=", "queuectl": "--" + flags[name],
               "sqs": sqs}
        for name, sqs, conf in rows
    }


# OpenAPI

@functools.cache
def read_openapi(source: str) -> Any:
    """Inlines each $ref. The keys beside it take precedence.

    allOf keeps only the inherited schemas. Its last entry has the own fields.
    """
    document = yaml.safe_load(Path(source).read_text("utf-8"))

    def inline(node: Any) -> Any:
        if isinstance(node, list):
            return [inline(item) for item in node]
        if not isinstance(node, dict):
            return node
        if "$ref" in node:
            section, name = node["$ref"].split("/")[2:]
            node = document["components"][section][name] | node
        if "allOf" in node:
            *bases, own = node["allOf"]
            node = node | own | {"allOf": bases}
        return {key: inline(value) for key, value in node.items()}

    return inline(document)


def find_schema(source: str, path: str) -> Schema:
    """Follows a path such as Queue.counts. An array stands for its items."""
    schema: Schema = {
        "properties": read_openapi(source)["components"]["schemas"]}
    for name in path.split("."):
        schema = schema["properties"][name]
        schema = schema.get("items", schema)
    return schema


def find_operation(source: str, name: str) -> tuple[str, Schema]:
    for path, item in read_openapi(source)["paths"].items():
        for method, operation in item.items():
            if method != "parameters" and operation["operationId"] == name:
                return f"{method.upper()} {path}", operation
    raise KeyError(name)


def fields(schema: Schema, expanded: tuple[str, ...],
           prefix: str = "") -> Iterator[tuple[str, Schema]]:
    """Lists an expanded object's fields in place of that object."""
    for name, field in schema["properties"].items():
        if name in expanded:
            yield from fields(field, expanded, f"{prefix}{name}.")
        else:
            is_required = name in schema.get("required", [])
            yield prefix + name, field | {"is_required": is_required}
    for base in schema.get("allOf", []):
        yield from fields(base, expanded, prefix)


def allowed_values(field: Schema) -> str:
    if "x-values" in field:
        return str(field["x-values"])
    if "enum" in field:
        *others, last = map(code, field["enum"])
        return f"{', '.join(others)} or {last}" if others else last
    if "pattern" in field:
        return code(field["pattern"].strip("^$"))
    if "maximum" in field:
        return f"{field['minimum']:,} to {field['maximum']:,}"

    item = field.get("items", {})
    items = (f"integers from {allowed_values(item)}" if "maximum" in item
             else "ids" if item.get("format") == "uuid"
             else f"{item.get('type')}s")
    units = {"Length": "characters", "Properties": "entries", "Items": items}
    for size, unit in units.items():
        if "max" + size in field:
            least, most = field.get("min" + size, "Up"), field["max" + size]
            return f"{least} to {most:,} {unit}"

    kind = field["type"]
    return str(kind[0] if isinstance(kind, list) else kind).title()


def meaning(field: Schema) -> str:
    return sentence(field.get("description", "").split("\n")[0])


def input_row(name: str, field: Schema) -> list[str]:
    text, _, default = meaning(field).partition("Default: ")
    if condition := re.search(r" Required (without .+?)\.(?= |$)", text):
        text = text.replace(condition[0], "")
        default = f"required {condition[1]}"
    default = str(field.get("default", default.removesuffix(".") or "none"))
    if default in field.get("enum", []):
        default = code(default)
    return [code(name), "required" if field.get("is_required") else default,
            allowed_values(field), text.strip()]


def request(source: str, path: str, *expanded: str) -> Rows:
    yield ["Field", "Default", "Values", "Meaning"]
    for name, field in fields(find_schema(source, path), expanded):
        if not field.get("readOnly"):
            yield input_row(name, field)


def parameters(source: str, name: str) -> Rows:
    yield ["Parameter", "Default", "Values", "Meaning"]
    for item in find_operation(source, name)[1]["parameters"]:
        label = f"?{item['name']}=" if item["in"] == "query" else item["name"]
        yield input_row(label, item["schema"] | item)


def response(source: str, path: str, *expanded: str) -> Rows:
    """Omits inherited fields, and those without a description."""
    yield ["Field", "Meaning"]
    schema: Schema = find_schema(source, path) | {"allOf": []}
    for name, field in fields(schema, expanded):
        if meaning(field):
            yield [code(name), meaning(field)]


def read_only(source: str, path: str) -> Rows:
    yield ["Field", "Meaning"]
    for name, field in fields(find_schema(source, path), ()):
        if field.get("readOnly"):
            yield [code(name), meaning(field)]


def values(source: str, path: str) -> Rows:
    field = find_schema(source, path)
    yield [code(path.split(".")[-1]), "Meaning"]
    for value in field.get("enum") or field["x-extensible-enum"]:
        yield [code(value), field["x-enumDescriptions"][value]]


def errors(source: str) -> Rows:
    _, *rows = values(source, "Error.error")
    yield ["Status", "Code", "Cause"]
    yield from sorted([text[:3], name, text[5:]] for name, text in rows)


def problems(source: str) -> Rows:
    """The server's code has the list, so each problem needs a description."""
    found = re.findall(
        r"""["'](\w+)["'],\s+["'](.+?)["'],\s+(ERROR|WARNING|INFO),""",
        read_c("src/api/core/ngx_queues_api_problems.c")
        + Path("redis/problems/rules.lua").read_text("utf-8"))
    causes = find_schema(source, "Problems.code")["x-enumDescriptions"]
    if unmatched := set(causes) ^ {name for name, _, _ in found}:
        sys.exit(f"{source} and the server differ in the problems {unmatched}")
    yield ["Code", "Title", "Severity", "Reported when"]
    for wanted in "ERROR", "WARNING", "INFO":
        for name, title, severity in sorted(set(found)):
            if severity == wanted:
                yield [code(name), title, severity.lower(), causes[name]]


def operations(source: str, *names: str) -> Rows:
    yield ["Request", "Purpose"]
    for name in names:
        route, operation = find_operation(source, name)
        status = min(operation["responses"])
        yield [code(route.replace(PROJECT, "{P}"))
               + ("" if status == "200" else f" → {status}"),
               sentence(f"{operation['summary']}. {meaning(operation)}")]


def setting_names(source: str, path: str, command: str) -> Rows:
    """The C tables have a queue's numbers and switches; x-names has others."""
    columns = {"nginx": "`queues_queue`",
               "queuectl": f"`queuectl {command} create`"}
    if command == "queues":
        columns["sqs"] = "SQS attribute"
    yield ["Queues API", *columns.values()]

    plain = plain_setting_names()
    objects = "target", "signature", "rateLimit", "retryPolicy", "redrivePolicy"
    for name, field in fields(find_schema(source, path), objects):
        if names := plain.get(name) or field.get("x-names"):
            cells = [names.get(column) or "None" for column in columns]
            yield [cell if cell == "None" or "`" in cell else code(cell)
                   for cell in [name, *cells]]


# Pages

TABLES: dict[str, Callable[..., Rows]] = {
    "metrics": metrics, "checks": checks, "request": request,
    "parameters": parameters, "response": response, "read-only": read_only,
    "values": values, "errors": errors, "operations": operations,
    "names": setting_names, "problems": problems,
}


def render(page: Path, part: re.Match[str]) -> str:
    def relative(link: re.Match[str]) -> str:
        is_own = Path(link[0]) == page
        return "" if is_own else os.path.relpath(link[0], page.parent)

    marker, source, command = part.groups()
    table, *arguments = command.split()
    try:
        header, *rows = TABLES[table](source, *arguments)
    except KeyError as missing:
        sys.exit(f'{page}: "{command}" cannot find {missing} in {source}')
    if not rows:
        sys.exit(f'{page}: "{command}" finds no rows in {source}')

    text = "".join(
        "| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |\n"
        for row in [header, ["---"] * len(header), *rows])
    text = re.sub(r"(?<=\]\()docs/[^)#]+", relative, text)
    return f"{marker}\n{text}\n"


def main() -> None:
    only_check = sys.argv[1:] == ["--check"]
    if sys.argv[1:] and not only_check:
        sys.exit(__doc__)

    os.chdir(Path(__file__).resolve().parents[2])
    diff: list[str] = []

    for page in sorted(Path("docs").rglob("*.md")):
        old = page.read_text("utf-8")
        new, count = PART.subn(functools.partial(render, page), old)
        if count != len(re.findall("^<!-- generated from ", old, re.M)):
            sys.exit(f"{page}: a generated part lacks its table or end marker")
        if only_check:
            diff += difflib.unified_diff(
                old.splitlines(True), new.splitlines(True),
                str(page), "after make docs", n=0)
        elif new != old:
            page.write_text(new, "utf-8")
            print(f"Updated {page}")

    sys.exit("".join(diff) or 0)


if __name__ == "__main__":
    main()
