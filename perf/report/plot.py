# SPDX-License-Identifier: BSD-3-Clause
"""Makes plot.svg: each valid figure against its target, and the curves of latency."""
import math
import xml.sax.saxutils
from collections.abc import Callable, Iterable

from .judging import MET, flaw, verdict
from .reading import Figure, Results, Target, figures_of
from .tables import found

Row = tuple[Target, Figure, float, float, float]  # with the attainment: median, worst, best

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
