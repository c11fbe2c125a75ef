#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""perf/run: what scenarios print becomes results, a table and a plot, the same from the same files; a scenario that fails
or prints nonsense is told and does not stop the others, and a damaged result is told by name. A figure that cannot be
trusted meets no target. Made-up scenarios in a folder of their own; no namespaces, no traffic."""
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import xml.etree.ElementTree

RUN = pathlib.Path(__file__).resolve().parents[3] / "perf" / "run"
sys.dont_write_bytecode = True
sys.path.insert(0, str(RUN.parent))
from report import plot, reading, tables

LINES = [
    {"name": "veth", "value": 900000, "unit": "packets/s", "baseline": 300000, "ratio": 3.0, "min": 2.75, "max": 3.25},
    {"name": "veth-p99", "value": 900.0, "unit": "us", "baseline": 2000.0, "ratio": 0.45, "min": 0.4, "max": 0.5},
    {"name": "memif-64", "value": 5e6, "unit": "packets/s", "baseline": 6e6, "ratio": 0.83, "min": 0.8, "max": 0.9,
     "curve": {"10": {"p50_us": 4.0, "p99_us": 9.0}, "90": {"p50_us": 12.0, "p99_us": 300.0}},
     "baseline_curve": {"10": {"p50_us": 3.0, "p99_us": 7.0}, "90": {"p50_us": 9.0, "p99_us": 200.0}}},
]


def scenario(folder, name, body):
    path = folder / name
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


def printing(lines):
    return "\n".join(f"echo '{json.dumps(line)}'" for line in lines)


def run(folder, *arguments):
    folders = {"SCENARIOS": str(folder / "scenarios"), "RESULTS": str(folder / "results")}
    return subprocess.run([str(RUN), *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False,
                          timeout=60, env=dict(os.environ, **folders))


def row(text, name):
    return next(line for line in text.splitlines() if line.startswith(f"| `{name}` |"))


def judge(name, ratio, low, high, **more):
    """Draws that figure beside a sound one. Returns the table's verdict, and whether the figure is plotted."""
    figure = {"name": name, "value": 100 * (ratio or 0), "unit": "cycles", "baseline": 100, "ratio": ratio,
              "min": low, "max": high, **more}
    sound = dict(LINES[2], name="memif-200-capacity")
    results = {"made-up": reading.check_result(name, {"machine": {}, "figures": [figure, sound]})}
    targets = reading.read_targets(str(RUN.parent / "targets.json"))
    table, summary = tables.table(results, targets), tables.summary(results, targets)
    assert row(table, sound["name"]).endswith("| met |"), table
    words = row(table, name).split("|")[-2].strip()
    assert all(f"  {words}  " in line for line in summary if line.startswith(f"{name} ")), summary
    return words, f">{name}</text>" in plot.plot(results, targets)


def only_valid_figures_meet_targets():
    slow_floor = "not valid: its floor is slower than the relay", False
    scattered = "not valid: its rounds differ by more than a quarter", False
    met, missed = ("met", True), ("MISSED", True)

    assert judge("trunk-above", 1.1, 1.0, 1.2, floor="time") == met
    assert judge("trunk-above", 0.9, 0.85, 0.95, floor="time") == slow_floor
    assert judge("trunk-above", 1.05, 0.99, 1.1, floor="time") == slow_floor
    assert judge("box", 0.95, 0.9, 1.0, floor="rate") == met
    assert judge("box", 1.1, 1.05, 1.15, floor="rate") == slow_floor

    # A difference that is negative, in all rounds or in one, with a target for its ratio or for its value.
    assert judge("trunk-above", -0.1, -0.2, -0.05) == slow_floor
    assert judge("trunk-above", 0.1, -0.2, 0.1) == slow_floor
    assert judge("hops", -0.1, -0.2, -0.05) == slow_floor

    assert judge("path-1M-floor", 0.35, 0.32, 0.4) == met
    assert judge("path-1M-floor", 0.35, 0.32, 0.41) == scattered
    assert judge("path-1M-floor", 0.35, 0, 0.35) == scattered
    assert judge("without-target", 1, 0.33, 2.5) == scattered
    assert judge("idle-cpu-memif", 0.004, 0.003, 0.004) == met  # the last decimal alone is no spread

    # Zero and less have no place in the plot, and do not stop it.
    assert judge("scale", 0, 0, 0) == ("MISSED", False)
    assert judge("scale", None, None, None, baseline=0) == ("not valid: its baseline is zero", False)
    assert judge("beside-direct", None, None, None, baseline=None, value=-0.5) == ("met", False)
    assert judge("scale", 2, 2, 2, curve={"10": {"p50_us": -1, "p99_us": 0}, "90": {"p50_us": 3, "p99_us": 9}}) == met

    # Against a fixed bound, the spread counts only if it puts the verdict in doubt.
    assert judge("call-late", 0.2, 0, 0.8, baseline_is="what is allowed")[0] == "met"
    assert judge("call-late", 0.2, 0, 1.2, baseline_is="what is allowed") == scattered
    assert judge("call-late", 1.2, 0.2, 1.2, baseline_is="what is allowed") == missed

    # The generator's limit counts only if it ended the search of every round.
    assert judge("veth", 2, 1.9, 2.1, limit=["generator"]) == met
    assert judge("veth", 2, 1.9, 2.1, limit=["device", "generator"]) == missed
    assert judge("veth", 2, 1, 2.1, limit=["generator"]) == scattered


def main():
    only_valid_figures_meet_targets()
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        scenarios, results = folder / "scenarios", folder / "results"
        scenarios.mkdir()
        scenario(scenarios, "a-broken", "echo half a line; exit 3")
        scenario(scenarios, "b-good", "echo progress\n" + printing(LINES))
        scenario(scenarios, "c-empty", "true")
        scenario(scenarios, "d-nonsense", printing([dict(LINES[0], name="x", value="fast")]))
        scenario(scenarios, "e-cut", "echo '{\"name\": \"x\", \"val'")

        done = run(folder)
        assert done.returncode == 1, done
        assert "a-broken: it ended with 3" in done.stdout, done.stdout
        assert "c-empty" in done.stdout and "no figures" in done.stdout, done.stdout
        assert "'value' of figure 'x' is 'fast'" in done.stdout, done.stdout
        assert "FAILED  e-cut: what it printed is no result" in done.stdout, done.stdout
        assert sorted(p.name for p in results.iterdir()) == ["TABLE.md", "b-good.json", "plot.svg"], list(results.iterdir())
        kept = json.loads((results / "b-good.json").read_text())
        assert kept["figures"] == LINES, kept
        assert set(kept["machine"]) == {"cpu", "cpu_model", "cores", "kernel", "dpdk", "version", "commit", "changed",
                                        "date"}, kept["machine"]
        assert os.uname().nodename not in (results / "b-good.json").read_text() or len(os.uname().nodename) < 4

        # The summary judges by targets.json.
        target = next(target["target"] for target in json.loads((RUN.parent / "targets.json").read_text())
                      if target["name"] == "veth" and target["of"] == "ratio")
        judged = {line.split()[0]: line for line in done.stdout.split("== targets")[1].splitlines() if line.strip()}
        assert " met " in judged["veth"] and "MISSED" in judged["veth-p99"] and "not measured" in judged["scale"], judged

        table, drawn = (results / "TABLE.md").read_text(), (results / "plot.svg").read_text()
        cells = f"| 900,000 packets/s | 300,000 | 3.00 | 2.75-3.25 | ≥ {target:.2f} x or the generator's limit | met |"
        assert cells in row(table, "veth"), row(table, "veth")
        assert row(table, "veth-p99").endswith("| MISSED |"), table
        assert "`scale`" in table.split("Not measured:")[1], table
        svg = xml.etree.ElementTree.fromstring(drawn)
        texts = [element.text for element in svg.iter("{http://www.w3.org/2000/svg}text")]
        assert "veth" in texts and "memif-64: latency, us" in texts, texts
        assert len(list(svg.iter("{http://www.w3.org/2000/svg}polyline"))) == 4
        assert "prefers-color-scheme: dark" in drawn

        # The same files give the same bytes.
        done = run(folder, "--report")
        assert done.returncode == 0, done
        assert (table, drawn) == ((results / "TABLE.md").read_text(), (results / "plot.svg").read_text())

        # One scenario by its name; one that is not there.
        assert run(folder, "b-good").returncode == 0
        done = run(folder, "z")
        assert done.returncode == 1 and "no scenario 'z'; there are: a-broken, b-good" in done.stderr, done

        for text, words in (("{", "not JSON"), ("[]", "expected an object"),
                            ('{"machine": {}, "figures": [{"name": "x"}]}', "figure 'x' has no 'value'")):
            (results / "damaged.json").write_text(text)
            done = run(folder, "--report")
            assert done.returncode == 1 and "damaged.json" in done.stderr and words in done.stderr, done
    print("results, table and plot are made, and what is wrong with them is said")


if __name__ == "__main__":
    sys.exit(main())
