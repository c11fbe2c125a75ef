# SPDX-License-Identifier: BSD-3-Clause
"""Converts the Markdown of help texts and of docs/operators/configuration.md: paragraphs, lists, indented code, `code`, links."""
import os
import re
import textwrap
from collections.abc import Iterator

FOLDER = "docs/operators/"  # links are relative to it
LINK = re.compile(r"\[([^\[\]]+)\]\(([^)#]*)[^)]*\)")
CODE = re.compile(r"`([^`]*)`")
GLUE = "\0"  # a blank at which no line ends


def blocks(text: str) -> Iterator[tuple[str, list[str]]]:
    """Yields the kind of each block and its parts: one paragraph, the items of a list, or lines of code."""
    for found in re.finditer(r"(?m)^(?: {4}.*\n(?:\n(?= {4}))?)+|^(?:.+\n)+", text + "\n"):
        block = found[0].rstrip("\n")
        if block.startswith("    "):
            yield "code", textwrap.dedent(block).splitlines()
        elif block.startswith("- "):
            yield "list", [" ".join(item.split()) for item in re.split(r"(?m)^- ", block)[1:]]
        elif block.startswith(("|", "#")):
            raise SystemExit(f"config-pages: cannot convert a table or a heading here; write a list instead:\n{block}")
        else:
            yield "paragraph", [" ".join(block.split())]


def wrapped(text: str, width: int, first: str = "", others: str = "") -> str:
    """Breaks a paragraph into lines, but not inside code or a link."""
    text = re.sub(f"{CODE.pattern}|{LINK.pattern}", lambda found: found[0].replace(" ", GLUE), text)
    return textwrap.fill(text, width, initial_indent=first, subsequent_indent=others, break_long_words=False,
                         break_on_hyphens=False).replace(GLUE, " ")


def markdown(text: str) -> str:
    """Returns the same text in lines of 120 characters."""
    forms = {"paragraph": lambda part: wrapped(part, 120), "list": lambda part: wrapped(part, 120, "- ", "  "),
             "code": lambda part: f"    {part}"}
    return "\n\n".join("\n".join(map(forms[kind], parts)) for kind, parts in blocks(text))


def quoted(code: re.Match[str]) -> str:
    """Puts code of several words in quotes."""
    return f'"{code[1]}"' if " " in code[1] else code[1]


def comment(text: str) -> list[str]:
    """Returns the lines of a comment in a configuration file."""
    lines = []
    for kind, parts in blocks(LINK.sub(r"\1", text)):
        first, others = ("# ", "# ") if kind == "paragraph" else ("#   ", "#       ")
        for part in parts:
            lines += CODE.sub(quoted, wrapped(part, 110, first, others)).splitlines()
    return lines


def escaped(line: str) -> str:
    """Keeps roff from reading a backslash, or the first character of a line, as a command."""
    return re.sub(r"^(?=[.'])", r"\\&", line.replace("\\", r"\e"))


def bold(code: re.Match[str]) -> str:
    """Sets code in bold, with real minus signs and without hyphenation."""
    return r"\fB\%" + code[1].replace("-", r"\-").replace(" ", r" \%") + r"\fR"


def sentences(text: str) -> Iterator[str]:
    """Yields a paragraph as lines of roff, one sentence each. A link to another page names that page."""
    text = LINK.sub(lambda link: f"{link[1]} ({os.path.normpath(FOLDER + link[2])})" if link[2] else link[1], text)
    for sentence in re.split(r"(?<=\.) (?=[A-Z0-9`])(?=(?:[^`]*`[^`]*`)*[^`]*$)", text):
        yield CODE.sub(bold, escaped(sentence))


def mdoc(text: str) -> list[str]:
    """Returns the lines of a manual page."""
    lines: list[str] = []
    for kind, parts in blocks(text):
        if kind == "code":
            lines += [".Bd -literal -offset indent", *map(escaped, parts), ".Ed"]
        elif kind == "list":
            lines += [".Bl -bullet -width 1n", *(line for part in parts for line in [".It", *sentences(part)]), ".El"]
        else:
            lines += [*([".Pp"] if lines else []), *sentences(parts[0])]
    return lines
