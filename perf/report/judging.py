# SPDX-License-Identifier: BSD-3-Clause
"""Tells whether a figure is valid, and whether it meets its target.

A figure with "floor" has a baseline that does only a part of the relay's work. "floor": "time" says that both are times,
"floor": "rate" that both are rates. A target with "or_limit" is also met if that was the figure's "limit" in every round.
"""
from .reading import Figure, Target

SPREAD_MOST = 1.25  # the highest ratio of the rounds, by the lowest
ROUNDING = 0.0005  # scenarios print ratios with three decimals
ALLOWANCE = "what is allowed"  # a baseline that is a fixed bound
MET, MISSED, NOT_VALID, NOT_MEASURED = "met", "MISSED", "not valid", "-"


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
