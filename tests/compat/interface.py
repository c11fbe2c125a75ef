#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""interface.py INCLUDE LIBRARY: prints what programs built with libendpoint depend on, one thing a line: the functions
that the headers below INCLUDE declare and LIBRARY exports, the values of enumerators, and the place of each member of a
struct.

The lines of each release are kept in tests/compat/RELEASE/interface; tests/system/scripts/test_compatibility.py compares."""
import json
import pathlib
import re
import subprocess
import sys
import tempfile

OURS = re.compile(r"(br|endpoint|phone|voice)_", re.I)


def shown(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def clang(*arguments, text):
    command = ["clang-22", "-std=gnu17", "-x", "c", "-", *arguments]
    return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout


def members(record, prefix=""):
    """The members of a struct as offsetof() takes them, those of inner structs and unions, too."""
    inner = None
    for node in record.get("inner", []):
        if node["kind"] == "RecordDecl" and "name" not in node:
            inner = node
        elif node["kind"] == "FieldDecl":
            name = prefix + node.get("name", "")
            if "name" in node:
                yield name, node["type"]["qualType"]
            if inner is not None and re.search("unnamed|anonymous", node["type"]["qualType"]):
                yield from members(inner, name + "." if "name" in node else prefix)
                inner = None


def interface(include, library):
    headers = sorted(str(p.relative_to(include)) for p in pathlib.Path(include).rglob("*.h"))
    text = "#include <stddef.h>\n#include <stdio.h>\n" + "".join(f"#include <{name}>\n" for name in headers)
    flags = [f"-I{include}"]
    ast = json.loads(clang(*flags, "-fsyntax-only", "-Xclang", "-ast-dump=json", text=text))
    exported = [line.split()[2] for line in shown("nm", "-D", "--defined-only", library).splitlines()]
    lines = [f"symbol {name}" for name in exported if "@" in name]
    lines.append("soname " + re.search(r"soname: \[(.*)\]", shown("readelf", "-d", library))[1])
    exported = {name.split("@")[0] for name in exported if not name.startswith("LIBENDPOINT_")}
    show = []
    for node in ast["inner"]:
        name = node.get("name", "")
        if node["kind"] == "FunctionDecl" and OURS.match(name):
            missing = "" if name in exported else " (not exported)"
            lines.append(f"function {name}: {node['type']['qualType']}{missing}")
            exported.discard(name)
        elif node["kind"] == "EnumDecl":
            show += [f'printf("value {e["name"]}: %lld\\n", (long long){e["name"]});'
                     for e in node.get("inner", []) if OURS.match(e.get("name", ""))]
        elif node["kind"] == "RecordDecl" and OURS.match(name) and node.get("completeDefinition"):
            show.append(f'printf("struct {name}: %zu bytes\\n", sizeof(struct {name}));')
            for member, kind in members(node):
                kind = re.sub(r"(struct|union|enum) \S*\(.*\)", r"\1", kind).replace("_Bool", "bool")
                show.append(f'printf("member {name}.{member}: {kind} at %zu\\n", offsetof(struct {name}, {member}));')
    lines += [f"symbol {name} is in no header" for name in exported]
    with tempfile.TemporaryDirectory() as folder:
        program = f"{folder}/show"
        clang(*flags, "-o", program, text=text + "int main(void)\n{\n" + "\n".join(show) + "\n}\n")
        lines += shown(program).splitlines()
    return sorted(lines)


if __name__ == "__main__":
    print("\n".join(interface(*sys.argv[1:])))
