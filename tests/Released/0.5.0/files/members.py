"""Prints chosen members of the JSON on standard input, so that further members do not change a result.

usage: members.py [--records] [--in PATH] [--where PATH=TEXT] PATH...

Each document, or each item of a document that is an array, gives one line.

  a.b, a.0.b  prints the value
  a.b:type    prints only the value's type, for prose, times and ids
  a.b:exists  prints only that the member exists, for one that is null at times
  --records   reads lines of a key, a tab and a value as {"key": ..., "value": ...}
  --in        takes this member in place of the document
  --where     takes only the items whose member has this text
"""
import json
import sys

MISSING = object()
TYPES = {dict: "object", list: "array", str: "string", int: "number", float: "number", bool: "boolean"}


def documents(text):
    while text.strip():
        text = text.lstrip()
        document, end = json.JSONDecoder().raw_decode(text)
        text = text[end:]
        yield document


def records(text):
    for line in text.splitlines():
        key, _, value = line.rpartition("\t")
        yield {"key": json.loads(key or "null"), "value": json.loads(value or "null")}


def find(value, path):
    if isinstance(value, list):
        value = {str(index): item for index, item in enumerate(value)}
    if not isinstance(value, dict):
        return MISSING
    if path in value:  # before the path is split, because names such as topic.prefix have dots
        return value[path]
    name, _, rest = path.partition(".")
    return find(value.get(name), rest)


def describe(item, request):
    path, _, detail = request.partition(":")
    value = find(item, path)
    if value is MISSING:
        return f"{path}:MISSING"
    if detail == "exists":
        return request
    if detail == "type":
        return f"{path}:{TYPES.get(type(value), 'null')}"
    return f"{path}={json.dumps(value, sort_keys=True, separators=(',', ':'))}"


def main(arguments):
    options = {}
    while arguments[0].startswith("--"):
        name = arguments.pop(0)
        options[name] = name == "--records" or arguments.pop(0)
    read = records if "--records" in options else documents
    tested, _, wanted = options.get("--where", "").partition("=")
    for document in read(sys.stdin.read()):
        if "--in" in options:
            document = find(document, options["--in"])
        for item in document if isinstance(document, list) else [document]:
            if not tested or find(item, tested) == wanted:
                print(*(describe(item, request) for request in arguments))


try:
    main(sys.argv[1:])
except json.JSONDecodeError as error:
    print(f"NOT JSON: {error}")
