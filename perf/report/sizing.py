# SPDX-License-Identifier: BSD-3-Clause
"""Calculates the calls to plan for each core, and the cores that fill a link. perf/README.md explains both."""
import math

from . import origin
from .judging import flaw
from .reading import Results, figures_of

TLS_SHARE, LOAD = 0.2, 0.5
CLIENTS = {"browsers": 1.5, "media": 1.0}  # of an average call of each scenario; each of its packets passes them all
TAP_FRAMES = 1.5  # for a packet of a client by TLS: its segment, and an acknowledgement for every second one
WHOLE_NIC = "a whole NIC, without its driver's cost"
PORTS = WHOLE_NIC, "`af_xdp`", "`af_packet`"
LINKS = 25, 100  # Gbit/s
NOT_MEASURED = "not measured"


def values(results: Results, *names: str) -> list[float] | None:
    """Returns the values of these figures, if all are valid and of one machine."""
    used = {scenario: its for scenario, its in results.items() if set(names) & set(figures_of({scenario: its}))}
    valid = {name: its["value"] for name, its in figures_of(used).items() if not flaw(its)}
    return [valid[name] for name in names] if set(names) <= set(valid) and origin.one_machine(used.values()) else None


def sources(mix: str, port: str) -> tuple[str, str] | None:
    """Returns the names of the figures with the most calls, and with their packet rate."""
    if port == WHOLE_NIC:
        return ("calls", "calls-rate") if mix == "browsers" else None
    rate = f"{mix}-{port.strip('`')}"
    return f"{rate}-calls", rate


def costs(results: Results, mix: str, port: str, tls_share: float) -> tuple[float, float, float] | None:
    """Returns the most calls by UDP, and the core times of a worker and of the front, as multiples of UDP's."""
    names = sources(mix, port)
    extras = ("tls-front-mix", "tcp-frame")[:2 if port == WHOLE_NIC else 1] if tls_share else ()
    found = values(results, *names, *extras) if names else None
    if not found:
        return None
    most, udp_rate, front_us, tap_us = (*found, 0.0, 0.0)[:4]
    packets_per_us = tls_share * CLIENTS[mix] * udp_rate / 1e6
    return most, 1 + packets_per_us * TAP_FRAMES * tap_us, packets_per_us * front_us


def calls(results: Results, mix: str, port: str, tls_share: float) -> str:
    """Returns the calls, rounded down to tens."""
    found = costs(results, mix, port, tls_share)
    return f"{LOAD * found[0] / (found[1] + found[2]) // 10 * 10:,.0f}" if found else NOT_MEASURED


def front_share(results: Results, port: str, tls_share: float) -> str:
    found = costs(results, "browsers", port, tls_share)
    return f"{100 * found[2] / (found[1] + found[2]):.0f} %" if found else NOT_MEASURED


def link(results: Results, gbit: int) -> list[str]:
    """Returns the calls that fill a link, rounded down to hundreds, and their cores at full and at half load."""
    found = values(results, "calls", "calls-bits")
    if not found:
        return [NOT_MEASURED] * 3
    most, bits = found
    cores = gbit * 1e9 / bits
    return [f"{cores * most // 100 * 100:,.0f}", str(math.ceil(cores)), str(math.ceil(cores / LOAD))]


def table(results: Results) -> str:
    lines = ["| one core on | clients by TLS | browsers' calls, calculated | calls to a media server, calculated "
             "| cores for the front, with browsers' calls |", "|---|--:|--:|--:|--:|"]
    lines += [f"| {port} | {100 * share:.0f} % | {' | '.join(calls(results, mix, port, share) for mix in CLIENTS)} "
              f"| {front_share(results, port, share)} |" for share in (TLS_SHARE, 0) for port in PORTS]
    lines += ["", "| to fill a whole NIC of | browsers' calls by UDP, calculated | cores at full load, calculated "
              "| cores at half load, calculated |", "|---|--:|--:|--:|"]
    lines += [f"| {gbit} Gbit/s | {' | '.join(link(results, gbit))} |" for gbit in LINKS]
    return "\n".join(lines)
