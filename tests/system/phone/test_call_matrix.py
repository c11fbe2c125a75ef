#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 400
"""Calls between every kind of network and every other get to a direct path wherever mathematics allows it, and stay on the
relay elsewhere. No frame is lost, whatever is searched meanwhile. `make matrix` judges how soon, and how often at the first call.

At 25 ms a wire, each class is tried with each way that it can take. `make test-long T=calls` sets LONG=1, which tries each pair
of classes that has a direct path, in one direction. It also tries each class that needs no search at 0 and 75 ms.

A search promises to succeed in 95 of 100 calls, so a pair whose search finds nothing dials again. With seven calls each, one
of a hundred pairs fails by chance in less than one run of ten million.
"""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import call_matrix
import call_matrix_table
import lab
from call_matrix import Cell

call_matrix.enter()
AT_ONCE = 9  # More calls overload two slow cores, and then paths never settle.
REPETITIONS = []
LONG = bool(os.environ.get("LONG"))


def hold(cells):
    REPETITIONS.append(call_matrix.run(cells, AT_ONCE, missed=lambda call: call.unlucky and call.failure, tries=7))
    print("\n".join(call_matrix_table.table(cells) + call_matrix_table.summary(cells)), flush=True)
    wrong = [f"{cell.name}: {what}" for cell in cells for what in cell.failures]
    if wrong:
        raise AssertionError("\n".join([f"{len(wrong)} of {len(cells)} calls", *wrong]))


def pairs_by(*ways):
    return [pair for pair in call_matrix.class_pairs() if call_matrix.theory(*pair) in ways]


@lab.check("all classes at 25 ms a wire")
def all_classes():
    chosen = call_matrix.each_class(pairs_by("relay"))
    for way in "checks", "walk", "search", "checks or search", "tls":
        # A search has other plans if neither NAT keeps its port, so these pairs have their own sample.
        for is_hard in False, True:
            found = [pair for pair in pairs_by(way) if all(kind.ports != 1 for kind in pair) == is_hard]
            chosen += found if LONG else call_matrix.each_class(found)
    hold([Cell(caller, callee, 25) for caller, callee in chosen])


for delay in (0, 75) if LONG else ():
    @lab.check(f"those that need no search at {delay} ms a wire")
    def without_search(delay=delay):
        hold([Cell(caller, callee, delay) for caller, callee in call_matrix.each_class(pairs_by("checks", "walk"))])


@lab.check("what theory says of the pairs that everybody knows")
def known():
    by_name = {kind.name: kind for kind in call_matrix.KINDS}
    for caller, callee, path in (("port-restricted", "port-restricted", "checks"), ("port-restricted", "symmetric", "search"),
                                 ("address-restricted", "symmetric", "checks"), ("symmetric", "symmetric", "relay"),
                                 ("full cone", "symmetric", "checks"), ("none", "UDP blocked", "relay"),
                                 ("none", "all UDP blocked", "tls"), ("IPv6 only", "none", "relay"),
                                 ("IPv6 only", "symmetric + IPv6", "checks"), ("symmetric + IPv6", "other ports", "search"),
                                 ("double NAT", "other ports", "checks"), ("sequential", "sequential", "walk"),
                                 ("sequential", "port-restricted", "walk"),
                                 ("block of 512", "block of 512", "search"), ("block of 512", "symmetric", "relay"),
                                 ("address-dependent", "port-restricted", "search"),
                                 ("open router", "port-restricted", "checks or search")):
        for one, other in (caller, callee), (callee, caller):
            lab.expect(f"{one} calls {other}", call_matrix.theory(by_name[one], by_name[other]), path)
    print(f"{sum(REPETITIONS)} calls were made again, because their search had found nothing")


lab.run_checks()
