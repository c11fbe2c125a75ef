# SPDX-License-Identifier: BSD-3-Clause
"""Reads and checks the files that a report is made from.

A result is {"machine": {...}, "seconds", "rounds", "figures": [{"name", "value", "unit", "baseline", "ratio", "min",
"max", ...}]}. A target is {"name", "of": "ratio" or "value", "at": "most" or "least", "target", "question"}.
"""
import json
import math
import os
from typing import Any

Figure = dict[str, Any]
Target = dict[str, Any]
Result = dict[str, Any]
Results = dict[str, Result]
Row = dict[str, str]
Rows = dict[str, list[Row]]

FIGURE = ("name", "value", "unit", "ratio", "min", "max")
NUMBERS = ("value", "baseline", "ratio", "min", "max")


class Malformed(Exception):
    """A file that is not what it should be; the text says which and why."""


def read_json(path: str) -> Any:
    try:
        with open(path, encoding="utf-8") as f:
            return json.load(f)
    except OSError as error:
        raise Malformed(f"{path}: {error.strerror}") from error
    except ValueError as error:
        raise Malformed(f"{path}: not JSON: {error}") from error


def number(value: object) -> bool:
    return isinstance(value, (int, float)) and not isinstance(value, bool) and math.isfinite(value)


def check_figure(path: str, figure: Figure) -> None:
    if not isinstance(figure, dict):
        raise Malformed(f"{path}: a figure is an object, not {figure!r}")
    for key in FIGURE:
        if key not in figure:
            raise Malformed(f"{path}: figure {figure.get('name', '?')!r} has no {key!r}")
    for key in NUMBERS:
        if figure.get(key) is not None and not number(figure[key]):
            wrong = f"{key!r} of figure {figure['name']!r} is {figure[key]!r}"
            raise Malformed(f"{path}: {wrong}, expected a number or null")
    if figure["value"] is None:
        raise Malformed(f"{path}: figure {figure['name']!r} has no value")
    if figure.get("floor") not in (None, "time", "rate"):
        raise Malformed(f"{path}: 'floor' of figure {figure['name']!r} is {figure['floor']!r}, expected time or rate")


def check_result(path: str, result: Result) -> Result:
    if not (isinstance(result, dict) and isinstance(result.get("machine"), dict)
            and isinstance(result.get("figures"), list)):
        raise Malformed(f"{path}: expected an object with \"machine\" and \"figures\"")
    if not result["figures"]:
        raise Malformed(f"{path}: it has no figures")
    for figure in result["figures"]:
        check_figure(path, figure)
    return result


def read_results(folder: str) -> Results:
    """By scenario, in alphabetical order."""
    try:
        names = sorted(name for name in os.listdir(folder) if name.endswith(".json"))
    except OSError as error:
        raise Malformed(f"{folder}: {error.strerror}") from error
    paths = {name[:-len(".json")]: os.path.join(folder, name) for name in names}
    return {name: check_result(path, read_json(path)) for name, path in paths.items()}


def read_targets(path: str) -> list[Target]:
    targets = read_json(path)
    if not isinstance(targets, list):
        raise Malformed(f"{path}: expected a list")
    for target in targets:
        if not (isinstance(target, dict) and isinstance(target.get("name"), str) and target.get("of") in ("ratio", "value")
                and target.get("at") in ("most", "least") and number(target.get("target"))
                and isinstance(target.get("question"), str)):
            expected = "name, of (ratio, value), at (most, least), target and question"
            raise Malformed(f"{path}: expected {expected} in {target!r}")
    return targets


def read_rows(path: str) -> Rows:
    """Returns the rows of the headline and of the table, as pages.py describes them."""
    rows = read_json(path)
    keys = "figure", "question"
    for part in "headline", "table":
        if not (isinstance(rows, dict) and isinstance(rows.get(part), list)):
            raise Malformed(f"{path}: expected an object with a list {part!r}")
        for row in rows[part]:
            if not (isinstance(row, dict) and all(isinstance(row.get(key), str) for key in keys)):
                raise Malformed(f"{path}: expected {' and '.join(keys)} in {row!r}")
    return rows


def figures_of(results: Results) -> dict[str, Figure]:
    return {figure["name"]: figure for result in results.values() for figure in result["figures"]}
