# SPDX-License-Identifier: BSD-3-Clause
"""Makes the headline of README.md and the table "Figures" of docs/performance.md from the results of one run.

perf/figures.json says what they show:

    "table": [{"figure", "question", "baseline"}]   "baseline" is optional, and says in words what the baseline is
    "headline": the same                            a row is left out if its figure is not valid or not measured

A baseline may have {value}, {baseline}, {ratio} and {program}. The program is the figure's "baseline_is" up
to its first comma, such as "coturn 4.17.1".
"""
import pathlib
import textwrap

from . import origin
from .judging import NOT_VALID, flaw
from .reading import Figure, Malformed, Results, Row, Rows, figures_of

BEGIN, END = "<!-- perf/run writes this part from perf/results and perf/figures.json -->", "<!-- end -->"
WIDTH = 120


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
    """Returns what a row may name. A rate is only a lower bound if the generator was its limit in some round."""
    ours, theirs = ("generator" in (limit if isinstance(limit, list) else [limit])
                    for limit in (figure.get("limit"), figure.get("baseline_limit")))
    bound = "" if ours == theirs or figure["ratio"] is None else "at least " if ours else "at most "
    return {"value": "at least " * ours + rounded(figure["value"]),
            "baseline": "at least " * theirs + rounded(figure.get("baseline")),
            "ratio": bound + rounded(figure["ratio"]), "program": figure.get("baseline_is", "").split(",")[0]}


def filled(text: str, figure: Figure) -> str:
    try:
        return text.format_map(numbers(figure))
    except (KeyError, ValueError) as error:
        raise Malformed(f"perf/figures.json: cannot fill {text!r}; use value, baseline, ratio or program") from error


def paragraph(*sentences: str) -> str:
    return textwrap.fill(" ".join(sentences), WIDTH, break_long_words=False, break_on_hyphens=False)


def source(results: Results) -> str:
    """Returns the sentence that names the machine and the commit."""
    machine = next(iter(results.values()))["machine"]
    return f"These figures are from one machine and one commit: {origin.words(machine)}, {origin.days(results.values())}."


def cells(row: Row, figure: Figure | None) -> tuple[str, str, str]:
    """Returns the relay's figure, the baseline and the ratio."""
    if figure is None:
        return "not measured", "", ""
    its = numbers(figure)
    baseline = f"{its['baseline']}, {filled(row['baseline'], figure)}" if its["baseline"] and "baseline" in row else ""
    ratio = its["ratio"] if baseline else ""
    if flaw(figure):
        ratio = f"{NOT_VALID} ({ratio})" if ratio else NOT_VALID
    return its["value"], baseline, ratio


def grid(rows: list[Row], figures: dict[str, Figure]) -> str:
    lines = ["| question | relay | baseline | ratio |", "|---|--:|---|--:|"]
    lines += [f"| {' | '.join((row['question'], *cells(row, figures.get(row['figure']))))} |" for row in rows]
    return "\n".join(lines)


def headline(results: Results, rows: Rows) -> str:
    valid = {name: figure for name, figure in figures_of(results).items() if not flaw(figure)}
    shown = [row for row in rows["headline"] if row["figure"] in valid]
    return f"{grid(shown, valid)}\n\n{paragraph(source(results))}"


def table(results: Results, rows: Rows) -> str:
    figures = figures_of(results)
    rounds = min(result.get("rounds", 1) for result in results.values())
    intro = paragraph(source(results), f"Repeated scenarios ran at least {rounds} rounds. A figure is their median.",
                      "The ratio is the median of each round's ratio, so it may not equal relay divided by baseline.",
                      "A row that is [not valid](#method) shows only the order of magnitude.")
    return f"{intro}\n\n{grid(rows['table'], figures)}"


def named(rows: Rows) -> set[str]:
    """Returns the figures that the pages ask for."""
    return {row["figure"] for row in rows["headline"] + rows["table"]}


def quoted(results: Results, rows: Rows) -> Results:
    """Returns the results that have a figure of the pages."""
    return {name: result for name, result in results.items() if named(rows) & set(figures_of({name: result}))}


def needed(scenarios: list[str], results: Results, rows: Rows) -> list[str]:
    """Returns the scenarios that the pages need. One without a result is among them, because its figures are unknown."""
    others = set(results) - set(quoted(results, rows))
    return [name for name in scenarios if name not in others]


def unmeasured(results: Results, rows: Rows) -> list[str]:
    """Returns the figures that the pages ask for and no result has."""
    return sorted(named(rows) - set(figures_of(results)))


def texts(results: Results, rows: Rows) -> dict[pathlib.Path, str]:
    """Returns both pages, with new text between their markers."""
    made = {}
    for name, part in ("README.md", headline(results, rows)), ("docs/performance.md", table(results, rows)):
        before, _, rest = (origin.ROOT / name).read_text(encoding="utf-8").partition(BEGIN)
        _, end, after = rest.partition(END)
        if not end:
            raise Malformed(f"{name}: the markers are missing; put {BEGIN} and {END} around its figures")
        made[origin.ROOT / name] = f"{before}{BEGIN}\n\n{part}\n\n{END}{after}"
    return made
