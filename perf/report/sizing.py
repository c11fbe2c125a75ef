# SPDX-License-Identifier: BSD-3-Clause
"""Calculates the calls to plan for each core, if a fifth of the clients use TLS. docs/operators/performance.md explains it."""
from . import origin
from .judging import flaw
from .reading import Figure, Results, figures_of

TLS_SHARE, LOAD = 0.2, 0.5
CLIENTS = {"browsers": 1.5, "media": 1.0}  # of an average call of each scenario; each of its packets passes them all
PORTS = "af_xdp", "af_packet"


def calls(results: Results, mix: str, port: str, tls_share: float) -> str:
    """Returns the calls, rounded down to tens. The figures must be valid, and of one machine."""
    used = {name: results[name] for name in ((mix, "tls") if tls_share else (mix,)) if name in results}
    valid: dict[str, Figure] = {name: its for name, its in figures_of(used).items() if not flaw(its)}
    names = f"{mix}-{port}-calls", f"{mix}-{port}", "tls" if tls_share else f"{mix}-{port}"
    if not set(names) <= set(valid) or not origin.one_machine(used.values()):
        return "not measured"
    most, udp_rate, tls_rate = (valid[name]["value"] for name in names)
    slower = 1 + tls_share * CLIENTS[mix] * (udp_rate / tls_rate - 1)
    return f"{LOAD * most / slower // 10 * 10:,.0f}"


def table(results: Results) -> str:
    lines = ["| one core on | clients by TLS | browsers' calls, calculated | calls to a media server, calculated |",
             "|---|--:|--:|--:|"]
    lines += [f"| `{port}` | {100 * share:.0f} % | {' | '.join(calls(results, mix, port, share) for mix in CLIENTS)} |"
              for share in (TLS_SHARE, 0) for port in PORTS]
    return "\n".join(lines)
