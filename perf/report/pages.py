# SPDX-License-Identifier: BSD-3-Clause
"""Makes the headline of README.md, and the figures and the sizing table of docs/operators/performance.md.

perf/figures.json says what they show. A row is left out if its figure is not valid or not measured.

    "headline", "table": [{"figure", "question", "baseline", "only", "begins"}]

"baseline" is optional, and says in words what the baseline is. "only": "ratio" leaves the absolute figures out.
A baseline may have {value}, {baseline}, {ratio} and {program}. The program is the figure's "baseline_is" up
to its first comma, such as "coturn 4.17.1". A row with "begins" starts a new table, below that paragraph.

A ratio is the quotient of the two figures beside it, so that a reader can check it. It always lies between the lowest
and the highest ratio of a round, which follow it.
"""
import pathlib
import textwrap

from . import origin, sizing
from .judging import flaw
from .reading import Figure, Malformed, Result, Results, Row, Rows, figures_of

BEGIN, END = "<!-- perf/run writes this part from perf/results and perf/figures.json -->", "<!-- end -->"
SIZING = "<!-- perf/run calculates this part from perf/results -->"
WIDTH = 120
HEAD = ["| question | relay | baseline | ratio (range of the rounds) | run |", "|---|--:|---|--:|--:|"]


def rounded(value: float | None) -> str:
    """Returns the number with three digits, or with two if it is below 1."""
    if value is None:
        return ""
    if value == 0:
        return "0"
    value = float(f"{value:.3g}" if abs(value) >= 1 else f"{value:.2g}")
    if abs(value) >= 1e6:
        return f"{rounded(value / 1e6)} M"
    if abs(value) >= 100:
        return f"{value:,.0f}"
    if abs(value) >= 10:
        return f"{value:.1f}"
    return f"{value:.2f}" if abs(value) >= 0.1 else f"{value:.2g}"


def numbers(figure: Figure) -> dict[str, str]:
    """Returns what a row may name. A rate is a lower bound if the server lost nothing, and only the generator limited it."""
    ours, theirs = (figure.get(key) in ("generator", ["generator"]) for key in ("limit", "baseline_limit"))
    bound = "" if ours == theirs or figure["ratio"] is None else "at least " if ours else "at most "
    ratio = figure["value"] / figure["baseline"] if figure.get("baseline") else figure["ratio"]
    if figure.get("baseline") and figure["min"] is not None:  # a result has three decimals, so a small figure is inexact
        ratio = min(max(ratio, figure["min"]), figure["max"])
    return {"value": "at least " * ours + rounded(figure["value"]),
            "baseline": "at least " * theirs + rounded(figure.get("baseline")),
            "ratio": bound + rounded(ratio), "program": figure.get("baseline_is", "").split(",")[0]}


def filled(text: str, figure: Figure) -> str:
    try:
        return text.format_map(numbers(figure))
    except (KeyError, ValueError) as error:
        raise Malformed(f"perf/figures.json: cannot fill {text!r}; use value, baseline, ratio or program") from error


def cells(row: Row, figure: Figure) -> tuple[str, str, str]:
    """Returns the relay's figure, the baseline and the ratio."""
    its = numbers(figure)
    if not its["baseline"] or "baseline" not in row:
        return its["value"], "", ""
    baseline = filled(row["baseline"], figure)
    low, high = rounded(figure["min"]), rounded(figure["max"])
    ratio = its["ratio"] + (f" ({low} to {high})" if low != high else "")
    if row.get("only") == "ratio":
        return "", baseline, ratio
    return its["value"], f"{its['baseline']}, {baseline}", ratio


def grid(results: Results, rows: list[Row]) -> str:
    """Returns the rows that are valid. Each refers to its run in a list of machines and commits below."""
    valid = {figure["name"]: (figure, result) for result in results.values() for figure in result["figures"] if not flaw(figure)}
    runs: dict[str, list[Result]] = {}
    lines: list[str] = []
    head = HEAD  # stands before the next valid row
    for row in rows:
        if "begins" in row:
            paragraph = textwrap.fill(row["begins"], WIDTH, break_on_hyphens=False, break_long_words=False)
            head = [*([""] if lines else []), paragraph, "", *HEAD]
        if row["figure"] in valid:
            lines, head = lines + head, []
            figure, result = valid[row["figure"]]
            run = origin.words(result["machine"])
            runs.setdefault(run, []).append(result)
            lines.append(f"| {' | '.join((row['question'], *cells(row, figure)))} | {list(runs).index(run) + 1} |")
    lines.append("")
    for number, (run, its) in enumerate(runs.items(), 1):
        text = f"{number}. {run}, {origin.days(its)}; rounds: {min(result.get('rounds', 1) for result in its)}."
        lines.append(textwrap.fill(text, WIDTH, subsequent_indent="   ", break_on_hyphens=False))
    return "\n".join(lines)


def named(rows: Rows) -> set[str]:
    """Returns the figures that the pages ask for."""
    return {row["figure"] for row in rows["headline"] + rows["table"]}


def quoted(results: Results, rows: Rows) -> Results:
    """Returns the results that have a figure of the pages."""
    return {name: result for name, result in results.items() if named(rows) & set(figures_of({name: result}))}


def needed(scenarios: list[str], results: Results, rows: Rows) -> list[str]:
    """Returns the scenarios that the pages need. If a figure is missing, any scenario without a result may have it."""
    others = set(results if unmeasured(results, rows) else scenarios) - set(quoted(results, rows))
    return [name for name in scenarios if name not in others]


def unmeasured(results: Results, rows: Rows) -> list[str]:
    """Returns the figures that the pages ask for and no result has."""
    return sorted(named(rows) - set(figures_of(results)))


def not_valid(results: Results, rows: Rows) -> list[str]:
    """Returns the figures that the pages leave out, although they are measured."""
    return sorted(name for name, figure in figures_of(results).items() if name in named(rows) and flaw(figure))


def texts(results: Results, rows: Rows) -> dict[pathlib.Path, str]:
    """Returns both pages, with new text between their markers."""
    made: dict[pathlib.Path, str] = {}
    for name, begin, part in (("README.md", BEGIN, grid(results, rows["headline"])),
                              ("docs/operators/performance.md", BEGIN, grid(results, rows["table"])),
                              ("docs/operators/performance.md", SIZING, sizing.table(results))):
        path = origin.ROOT / name
        before, _, rest = (made.get(path) or path.read_text(encoding="utf-8")).partition(begin)
        _, end, after = rest.partition(END)
        if not end:
            raise Malformed(f"{name}: the markers are missing; put {begin} and {END} around its figures")
        made[path] = f"{before}{begin}\n\n{part}\n\n{END}{after}"
    return made
