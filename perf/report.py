# SPDX-License-Identifier: BSD-3-Clause
"""What perf/run makes of the results: a summary against the targets, a table in Markdown, a plot in SVG.

Everything here is a function of the JSON in results/ and of targets.json: the same files give the same bytes. A result
is {"machine": {...}, "figures": [{"name", "value", "unit", "baseline", "ratio", "min", "max", ...}]}; a target is
{"name", "of": "ratio" or "value", "at": "most" or "least", "target", "question"}.

A figure with "floor" has a baseline that does only a part of the relay's work. "floor": "time" says that both are times,
"floor": "rate" that both are rates. A target with "or_limit" is also met if that was the figure's "limit" in every round.
"""
import json
import math
import os
import xml.sax.saxutils
from collections.abc import Callable, Iterable
from typing import Any

Figure = dict[str, Any]
Target = dict[str, Any]
Result = dict[str, Any]
Results = dict[str, Result]
Row = tuple[Target, Figure, float, float, float]  # with the attainment: median, worst, best

MACHINE = ("cpu", "cores", "kernel", "dpdk", "version", "date")
FIGURE = ("name", "value", "unit", "ratio", "min", "max")
NUMBERS = ("value", "baseline", "ratio", "min", "max")
SPREAD_MOST = 1.25  # the highest ratio of the rounds, by the lowest
ROUNDING = 0.0005  # scenarios print ratios with three decimals
ALLOWANCE = "what is allowed"  # a baseline that is a fixed bound
MET, MISSED, NOT_VALID, NOT_MEASURED = "met", "MISSED", "not valid", "-"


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


def figures_of(results: Results) -> dict[str, Figure]:
    return {figure["name"]: figure for result in results.values() for figure in result["figures"]}


def flaw(figure: Figure) -> str | None:
    """Returns why the figure is not valid, or None. One round with a floor that is slower than the relay is enough."""
    ratios = [figure[key] for key in ("ratio", "min", "max") if figure[key] is not None]
    if not ratios:
        return "its baseline is zero" if figure.get("baseline") == 0 else None
    low, high = min(ratios), max(ratios)
    if low < 0 or (figure.get("floor") == "time" and low < 1) or (figure.get("floor") == "rate" and high > 1):
        return "its floor is slower than the relay"
    # Calls may differ widely if even the worst stays within a fixed bound. A figure beyond the bound is simply missed.
    if figure.get("baseline_is") == ALLOWANCE and (high <= 1 or (figure["ratio"] or 0) > 1):
        return None
    if high - ROUNDING > SPREAD_MOST * (low + ROUNDING):
        return "its rounds differ by more than a quarter"
    return None


def verdict(target: Target, figure: Figure | None) -> str:
    """Returns MET, MISSED, NOT_VALID or NOT_MEASURED."""
    if figure is None:
        return NOT_MEASURED
    if flaw(figure):
        return NOT_VALID
    value = figure[target["of"]]
    if value is None:
        return NOT_MEASURED
    reached = value <= target["target"] if target["at"] == "most" else value >= target["target"]
    return MET if reached or ("or_limit" in target and figure.get("limit") == [target["or_limit"]]) else MISSED


def judgement(targets: list[Target], figure: Figure | None) -> str:
    """Returns the verdicts in words. A figure that is not valid says so and why, also if it has no target."""
    reason = flaw(figure) if figure else None
    return f"{NOT_VALID}: {reason}" if reason else ", ".join(verdict(target, figure) for target in targets)


def short(value: float | None) -> str:
    if value is None:
        return ""
    if value and abs(value) < 0.0995:
        return f"{value:.3f}"
    if abs(value) < 9.95:
        return f"{value:.2f}"
    if abs(value) < 99.5:
        return f"{value:.1f}"
    return f"{value:,.0f}"


def wanted(target: Target) -> str:
    bound = f"{'≤' if target['at'] == 'most' else '≥'} {short(target['target'])}{' x' if target['of'] == 'ratio' else ''}"
    return bound + (f" or the {target['or_limit']}'s limit" if "or_limit" in target else "")


def found(target: Target, figure: Figure | None) -> str:
    if figure is None or figure[target["of"]] is None:
        return "not measured"
    return short(figure["ratio"]) + " x" if target["of"] == "ratio" else f"{short(figure['value'])} {figure['unit']}"


def summary(results: Results, targets: list[Target]) -> list[str]:
    """Lines for a terminal."""
    figures = figures_of(results)
    pairs = [(target, figures.get(target["name"])) for target in targets]
    rows = [(target["name"], wanted(target), found(target, figure), judgement([target], figure), target["question"])
            for target, figure in pairs]
    widths = [max(len(row[i]) for row in rows) for i in range(4)]
    return ["  ".join(cell.ljust(width) for cell, width in zip(row, widths)) + "  " + row[4] for row in rows]


# ---- the table ----

def machines(results: Results) -> list[str]:
    """One line for each machine and day that results come from, with the scenarios."""
    by_machine: dict[tuple[str, ...], list[str]] = {}
    for name, result in results.items():
        machine = tuple(str(result["machine"].get(key, "?")) for key in MACHINE)
        by_machine.setdefault(machine, []).append(name)
    return [f"- {cpu}, {cores} cores, Linux {kernel}, DPDK {dpdk}, Blindrelay {version}, {date}: {', '.join(names)}"
            for (cpu, cores, kernel, dpdk, version, date), names in sorted(by_machine.items())]


def table(results: Results, targets: list[Target]) -> str:
    by_name: dict[str, list[Target]] = {}
    for target in targets:
        by_name.setdefault(target["name"], []).append(target)
    lines = ["# Results", "",
             "Made by `perf/run` from the files beside this one; do not edit. "
             "Medians of the rounds; the spread is that of the ratio.", "",
             "![ratios against their targets, and latency curves](plot.svg)", ""]
    lines += machines(results)
    for name, result in results.items():
        lines += ["", f"## {name}", "", "| figure | ours | baseline | ratio | spread | target | |",
                  "|---|--:|--:|--:|--:|--:|---|"]
        for figure in result["figures"]:
            mine = by_name.get(figure["name"], [])
            spread = f"{short(figure['min'])}-{short(figure['max'])}" if figure["min"] is not None else ""
            cells = (f"`{figure['name']}`", f"{short(figure['value'])} {figure['unit']}", short(figure.get("baseline")),
                     short(figure["ratio"]), spread, ", ".join(wanted(t) for t in mine), judgement(mine, figure))
            lines.append(f"| {' | '.join(cells)} |")
        beside = sorted({figure["baseline_is"] for figure in result["figures"] if figure.get("baseline_is")})
        if beside:
            lines += ["", f"Baseline{'s' if len(beside) > 1 else ''}: {'; '.join(beside)}."]
    figures = figures_of(results)
    missing = [target for target in targets if target["name"] not in figures]
    if missing:
        names = sorted({target["name"] for target in missing})
        lines += ["", "Not measured: " + ", ".join(f"`{name}`" for name in names) + "."]
    return "\n".join(lines) + "\n"


# ---- the plot ----

WIDTH, LEFT, RIGHT, ROW, TOP = 940, 200, 170, 24, 64
CURVE_HEIGHT = 260
STYLE = """
text { font: 12px system-ui, sans-serif; fill: #1f2328 }
.title { font-weight: 600; font-size: 14px }
.soft { fill: #59636e }
.axis { stroke: #d1d9e0; stroke-width: 1 }
.met { fill: #1a7f37; stroke: #1a7f37 } .missed { fill: #bc4c00; stroke: #bc4c00 }
.target { stroke: #1f2328; stroke-width: 2 }
.ours { stroke: #0969da; fill: #0969da } .baseline { stroke: #8250df; fill: #8250df }
.line { fill: none; stroke-width: 2 } .wide { stroke-dasharray: 5 4 }
@media (prefers-color-scheme: dark) {
 text { fill: #f0f6fc } .soft { fill: #9198a1 } .axis { stroke: #3d444d } .target { stroke: #f0f6fc }
 .met { fill: #3fb950; stroke: #3fb950 } .missed { fill: #f0883e; stroke: #f0883e }
 .ours { stroke: #4493f8; fill: #4493f8 } .baseline { stroke: #ab7df8; fill: #ab7df8 }
}
"""


def tag(name: str, text: str | None = None, **attributes: object) -> str:
    inside = "".join(f' {key.rstrip("_").replace("_", "-")}="{xml.sax.saxutils.escape(str(value))}"'
                     for key, value in attributes.items())
    return f"<{name}{inside}/>" if text is None else f"<{name}{inside}>{xml.sax.saxutils.escape(text)}</{name}>"


def logarithmic(low: float, high: float, left: float, right: float) -> Callable[[float], float]:
    a, b = math.log10(low), math.log10(high)
    return lambda value: round(left + (math.log10(value) - a) / (b - a) * (right - left), 1)


def decades(low: float, high: float) -> list[float]:
    exponents = range(math.floor(math.log10(low)), math.ceil(math.log10(high)) + 1)
    return [10.0 ** e for e in exponents if low <= 10.0 ** e <= high]


def ratio_rows(results: Results, targets: list[Target]) -> list[Row]:
    """Attainment of each target that was measured: 1 is the target itself, above is better, whatever the direction.

    Leaves out figures that are not valid, and zero and less, which have no place on a logarithmic axis."""
    figures, rows = figures_of(results), []
    for target in targets:
        figure = figures.get(target["name"])
        if figure is None or flaw(figure) or (figure[target["of"]] or 0) <= 0 or target["target"] <= 0:
            continue
        values = [figure[target["of"]]]
        if target["of"] == "ratio" and figure["min"] and figure["max"]:
            values += [figure["min"], figure["max"]]
        better = [value / target["target"] if target["at"] == "least" else target["target"] / value
                  for value in values]
        rows.append((target, figure, better[0], min(better), max(better)))
    return rows


def draw_ratios(rows: list[Row], top: int) -> tuple[list[str], int]:
    low = 10.0 ** math.floor(math.log10(min([0.5] + [row[3] for row in rows])))
    high = 10.0 ** math.ceil(math.log10(max([2.0] + [row[4] for row in rows])))
    x, bottom = logarithmic(low, high, LEFT, WIDTH - RIGHT), top + ROW * len(rows)
    out = [tag("text", "Against the targets: right of the line is better", class_="title", x=16, y=top - 32)]
    for value in decades(low, high):
        out += [tag("line", class_="axis", x1=x(value), x2=x(value), y1=top - 6, y2=bottom),
                tag("text", f"{value:g} x", class_="soft", x=x(value), y=top - 12, text_anchor="middle")]
    for i, (target, figure, middle, worst, best) in enumerate(rows):
        y = top + ROW * i + ROW / 2
        kind = "met" if verdict(target, figure) == MET else "missed"
        out += [tag("text", target["name"], x=LEFT - 12, y=y + 4, text_anchor="end"),
                tag("line", class_=kind, x1=x(worst), x2=x(best), y1=y, y2=y, stroke_width=3),
                tag("circle", class_=kind, cx=x(middle), cy=y, r=5),
                tag("text", found(target, figure), class_="soft", x=WIDTH - RIGHT + 8, y=y + 4)]
    out.append(tag("line", class_="target", x1=x(1), x2=x(1), y1=top - 6, y2=bottom))
    return out, bottom


def curves(results: Results) -> list[Figure]:
    """Figures with "curve": {percent of the rate: {"p50_us", "p99_us"}}, and "baseline_curve"."""
    figures: Iterable[Figure] = (figure for result in results.values() for figure in result["figures"])
    return [figure for figure in figures if isinstance(figure.get("curve"), dict)]


def draw_curve(figure: Figure, left: int, right: int, top: int) -> list[str]:
    series = [(kind, quantile, {int(p): q[quantile] for p, q in figure.get(key, {}).items() if (q.get(quantile) or 0) > 0})
              for key, kind in (("curve", "ours"), ("baseline_curve", "baseline")) for quantile in ("p50_us", "p99_us")]
    values = [value for _, _, points in series for value in points.values()]
    if not values:
        return []
    low = 10.0 ** math.floor(math.log10(min(values)))
    high = 10.0 ** math.ceil(math.log10(max(values)) + 1e-9)
    bottom = top + CURVE_HEIGHT - 80
    y = logarithmic(low, max(high, low * 10), bottom, top)
    percents = sorted({p for _, _, points in series for p in points})

    def x(percent: float) -> float:
        return round(left + 44 + percent / 100 * (right - left - 60), 1)
    out = [tag("text", f"{figure['name']}: latency, us", class_="title", x=left, y=top - 14)]
    for value in decades(low, max(high, low * 10)):
        out += [tag("line", class_="axis", x1=x(0), x2=x(100), y1=y(value), y2=y(value)),
                tag("text", f"{value:g}", class_="soft", x=left + 36, y=y(value) + 4, text_anchor="end")]
    for percent in percents:
        out.append(tag("text", f"{percent} %", class_="soft", x=x(percent), y=bottom + 18, text_anchor="middle"))
    for kind, quantile, points in series:
        wide = " wide" if quantile == "p99_us" else ""
        places = " ".join(f"{x(p)},{y(v)}" for p, v in sorted(points.items()))
        out.append(tag("polyline", class_=f"line {kind}{wide}", style="fill:none", points=places))
    out.append(tag("text", "of the loss-free rate; p50 whole, p99 broken; ours blue, baseline violet", class_="soft",
                   x=left, y=bottom + 36))
    return out


def plot(results: Results, targets: list[Target]) -> str:
    rows, top = ratio_rows(results, targets), TOP
    body: list[str] = []
    if rows:
        body, top = draw_ratios(rows, top)
        top += TOP
    for i, figure in enumerate(curves(results)):
        side = i % 2
        body += draw_curve(figure, 16 + side * WIDTH // 2, WIDTH // 2 + side * WIDTH // 2 - 8, top)
        top += CURVE_HEIGHT if side else 0
    if len(curves(results)) % 2:
        top += CURVE_HEIGHT
    size = f'viewBox="0 0 {WIDTH} {top}" width="{WIDTH}" height="{top}"'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" {size} role="img">'
    title = tag("title", "Blindrelay: results of perf/run")
    return "\n".join([head, title, f"<style>{STYLE}</style>", *body, "</svg>"]) + "\n"


# ---- calls between networks ----

def matrix(results: Results) -> str:
    """Figures with "table": {"delay_ms", "lines", "summary", "repetitions"}."""
    lines = ["# Calls between networks", "",
             "Made by `make matrix` from matrix.json and matrix-tls.json; do not edit. "
             "The ms are the median from the callee's answer until both ends had sent a frame",
             "on a direct path: D by the usual checks, W by a walk through the ports that come next, "
             "F by fresh ports, B by many random ports, while the relay carries the call.",
             "?: directly, while the relay carried the call, by a way that was not noted.",
             "R: by the relay, and the ms until both had heard the first frame from it. "
             "T: the same where one end's network lets no UDP out, and reaches the relay by TLS.",
             "Behind it, where not all: how many of the calls went as theory says. !: some missed a time that is allowed.",
             "tests/system/call_matrix.py says what each pair should be.", "", *machines(results)]
    for name, result in results.items():
        for figure in result["figures"]:
            if isinstance(figure.get("table"), dict):
                its = figure["table"]
                where = ", one end without UDP" if name == "matrix-tls" else ""
                lines += ["", f"## {its['delay_ms']} ms a wire{where}, {its['times']} calls of each", "", *its["lines"], "",
                          *(f"- {line}" for line in its["summary"]),
                          f"- {its['repetitions']} calls were tried again because of a time"]
    return "\n".join(lines) + "\n"


def write(folder: str, targets: list[Target]) -> Results:
    """Draws all from what lies in folder. Returns the results."""
    results = read_results(folder)
    texts = {"TABLE.md": table(results, targets), "plot.svg": plot(results, targets)}
    calls = {name: results[name] for name in ("matrix", "matrix-tls") if name in results}
    if calls:
        texts["MATRIX.md"] = matrix(calls)
    for name, text in texts.items():
        with open(os.path.join(folder, name), "w", encoding="utf-8") as f:
            f.write(text)
    return results
