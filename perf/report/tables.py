# SPDX-License-Identifier: BSD-3-Clause
"""Makes the tables of all figures: the summary for a terminal, TABLE.md and MATRIX.md."""
from . import origin
from .judging import judgement
from .reading import Figure, Results, Target, figures_of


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


def machines(results: Results) -> list[str]:
    """Returns a line for each machine and commit that results come from, with the scenarios."""
    by_origin: dict[str, list[str]] = {}
    for name, result in results.items():
        by_origin.setdefault(origin.words(result["machine"]), []).append(name)
    return [f"- {words}, {origin.days(results[name] for name in names)}: {', '.join(names)}"
            for words, names in sorted(by_origin.items())]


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
        if "seconds" in result:
            lines += ["", f"The scenario took {result['seconds']:,} s."]
    figures = figures_of(results)
    missing = [target for target in targets if target["name"] not in figures]
    if missing:
        names = sorted({target["name"] for target in missing})
        lines += ["", "Not measured: " + ", ".join(f"`{name}`" for name in names) + "."]
    return "\n".join(lines) + "\n"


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
