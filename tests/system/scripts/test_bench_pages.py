#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""perf/run writes only valid figures into README.md and docs/operators/performance.md, each with its machine and commit,
and resumes a run. A copy of it runs made-up scenarios in a repository of its own; no namespaces, no traffic."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.dont_write_bytecode = True
from report import origin, pages, reading, sizing  # noqa: E402

FIGURES = {
    "fast": {"value": 934786, "baseline": 398014, "ratio": 2.314, "min": 2.2, "max": 2.4, "limit": ["generator"],
             "baseline_is": "coturn 9.9, relay-threads=1"},
    "noisy": {"value": 5572490, "baseline": 8188751, "ratio": 0.68, "min": 0.58, "max": 0.81},
    "plain": {"value": 3.391, "baseline": None, "ratio": None, "min": None, "max": None},
}
ROWS = {
    "headline": [{"figure": "fast", "question": "speed", "baseline": "{program}", "begins": "First."},
                 {"figure": "noisy", "question": "noisy", "begins": "No valid row follows."},
                 {"figure": "absent", "question": "absent", "begins": "Second."}, {"figure": "fast", "question": "again"}],
    "table": [{"figure": "fast", "question": "rate", "baseline": "{program}"},
              {"figure": "noisy", "question": "capacity", "baseline": "testpmd"},
              {"figure": "plain", "question": "seconds"}, {"figure": "absent", "question": "nothing"}],
}
TABLE = """
| rate | at least 935,000 | 398,000, coturn 9.9 | at least 2.35 (2.20 to 2.40) | 1 |
| seconds | 3.39 |  |  | 1 |

"""
HEADLINE = "\n".join(["First.", "", *pages.HEAD,
                      "| speed | at least 935,000 | 398,000, coturn 9.9 | at least 2.35 (2.20 to 2.40) | 1 |",
                      "", "Second.", "", *pages.HEAD, "| again | at least 935,000 |  |  | 1 |", "", "1. "])
OLD = f"above\n{pages.BEGIN}\nold figures\n{pages.END}\n{pages.SIZING}\n{pages.END}\nbelow\n"
ENVIRONMENT = {key: value for key, value in os.environ.items()
               if key not in ("RESULTS", "SCENARIOS", "ROUNDS") and not key.startswith("GIT_")}
ENVIRONMENT |= {"GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}


class Repository:
    def __init__(self, root):
        self.root = root
        shutil.copytree(ROOT / "perf/report", root / "perf/report")
        for name in "perf/run", "perf/targets.json":
            shutil.copy(ROOT / name, root / name)
        for name, text in ("Makefile", "VERSION := 1.2.3\n"), ("perf/figures.json", json.dumps(ROWS)):
            self.write(name, text)
        for name, figure in FIGURES.items():
            line = json.dumps({"name": name, "unit": "things", **figure})
            self.write(f"perf/scenarios/{name}", f"#!/bin/sh\n$DURING\necho '{line}'\n").chmod(0o755)
        self.reset_pages()
        self.git("init", "-q")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
        return self.root / name

    def git(self, *words):
        return subprocess.run(["git", "-c", "user.name=Test", "-c", "user.email=test@example.org", *words], cwd=self.root,
                              env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-qm", "a change")
        return self.git("rev-parse", "HEAD")[:12]

    def run(self, *arguments, status=0, **environment):
        """Returns all that perf/run prints."""
        done = subprocess.run([self.root / "perf/run", *arguments], cwd=self.root, env=ENVIRONMENT | environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, timeout=60)
        assert done.returncode == status, done.stdout
        return done.stdout

    def result(self, name):
        return json.loads((self.root / f"perf/results/{name}.json").read_text())

    def pages(self):
        return [(self.root / name).read_text() for name in ("README.md", "docs/operators/performance.md")]

    def reset_pages(self):
        for name in "README.md", "docs/operators/performance.md":
            self.write(name, OLD)

    def asks_for(self, names, *arguments, **environment):
        """Checks that a run leaves the pages alone, and names exactly these scenarios."""
        self.reset_pages()
        said = self.run(*arguments, **environment)
        assert f"B=NAME`: {names}\n" in said and self.pages() == [OLD, OLD], said
        return said


def resumed_run_writes_both_pages(repository):
    commit = repository.commit()
    repository.asks_for("noisy plain", "fast")
    repository.write("docs/more.md", "Results and pages are no measured code, committed or not.")
    assert repository.commit() != commit
    repository.write("docs/more.md", "changed")
    said = repository.run("--resume", ROUNDS="3")
    assert [name for name in FIGURES if f"== {name}\n" in said] == ["noisy", "plain"], said
    assert "No scenario has printed 'absent'" in said and "leave out 'noisy'" in said, said
    result = repository.result("plain")
    assert (result["machine"]["commit"], result["machine"]["changed"], result["rounds"]) == (commit, False, 3), result
    assert isinstance(result["seconds"], int), result

    readme, performance = repository.pages()
    for page in readme, performance:
        assert page.startswith(f"above\n{pages.BEGIN}\n") and page.endswith(f"\n{pages.END}\nbelow\n"), page
        assert page.count(commit) == 1 and page.count("1.2.3") == 1 and "old figures" not in page, page
    assert HEADLINE in readme, readme
    assert TABLE in performance and "rounds: 3." in " ".join(performance.split()), performance
    repository.run("--report")
    assert repository.pages() == [readme, performance]

    # Results in another folder never reach the pages.
    repository.reset_pages()
    with tempfile.TemporaryDirectory() as elsewhere:
        repository.run(RESULTS=elsewhere)
    assert repository.pages() == [OLD, OLD]


def each_row_names_its_run(repository):
    result = repository.result("plain")
    result["machine"]["cpu_model"] = "another"
    repository.write("perf/results/plain.json", json.dumps(result))
    repository.run("--report")
    first, second = repository.pages()[1].split("\n2. ")
    assert "| seconds | 3.39 |  |  | 2 |" in first and "another" not in first and "(another)" in second, (first, second)
    repository.run("--resume")
    assert TABLE in repository.pages()[1]

    repository.write("relay.c", "new code")
    commit = repository.commit()
    repository.run("plain")
    first, second = repository.pages()[1].split("\n2. ")
    assert commit not in first and commit in second, (first, second)


def changed_code_leaves_the_pages_alone(repository):
    repository.write("relay.c", "changed code")
    assert "commit it first" in repository.asks_for("fast noisy plain")
    assert repository.result("fast")["machine"]["changed"]
    repository.commit()
    repository.asks_for("fast noisy plain", "fast", DURING="touch new.c")
    assert repository.result("fast")["machine"]["changed"]


def pages_need_only_what_they_quote(repository):
    line = json.dumps({"name": "aside", "unit": "things", **FIGURES["plain"]})
    repository.write("perf/scenarios/aside", f"#!/bin/sh\necho '{line}'\n").chmod(0o755)
    old = repository.commit()
    repository.asks_for("aside", *FIGURES)
    repository.run("--pages", ROUNDS="1")
    repository.write("relay.c", "newer code")
    new = repository.commit()
    repository.run("--pages")
    assert repository.result("aside")["machine"]["commit"] == old
    assert all(new in page and old not in page for page in repository.pages()), repository.pages()
    assert "rounds: 5." in " ".join(repository.pages()[1].split())
    repository.run("--resume")
    assert repository.result("aside")["machine"]["commit"] == new


def a_skip_keeps_the_result(repository):
    before = repository.result("plain")
    said = repository.run("plain", DURING="exit 77")
    assert "FAILED" not in said and repository.result("plain") == before, said
    assert "FAILED  plain" in repository.run("plain", DURING="exit 1", status=1)


def damage_is_told(repository):
    repository.commit()
    repository.reset_pages()
    repository.write("docs/operators/performance.md", "no markers")
    assert "docs/operators/performance.md: the markers are missing" in repository.run(status=1)
    assert repository.pages() == [OLD, "no markers"]
    repository.write("perf/figures.json", json.dumps(ROWS | {"table": [{"figure": "fast"}]}))
    assert "expected figure and question" in repository.run("--report", status=1)


def a_loss_forbids_at_least():
    shown = pages.numbers(FIGURES["fast"] | {"limit": ["device", "generator"]})
    assert (shown["value"], shown["ratio"]) == ("935,000", "2.35"), shown


def sizing_adds_the_cost_of_tls():
    def result(cpu, values, like="plain"):
        return {"machine": {"cpu": cpu}, "figures": [FIGURES[like] | {"name": n, "value": v} for n, v in values.items()]}

    udp = {mix: result("a", {f"{mix}-af_xdp": 200000, f"{mix}-af_xdp-calls": 1000}) for mix in ("browsers", "media")}
    # A packet takes 5 us, and the front adds 15 us to 30 % or 20 % of them.
    front = {"tls-front-mix": 15}
    table = sizing.table(udp | {"tls-cost": result("a", front)})
    assert "| `af_xdp` | 20 % | 260 | 310 | 47 % |" in table and "| `af_xdp` | 0 % | 500 | 500 | 0 % |" in table, table
    for tls in result("b", front), result("a", front, "noisy"):
        assert "| `af_xdp` | 20 % | not measured | not measured |" in sizing.table(udp | {"tls-cost": tls})

    # A packet takes 0.5 us. The front adds 15 us to 30 % of them, and the TAP 4.5 us. A core fills 12 Gbit/s.
    nic = {"calls": result("a", {"calls": 10000, "calls-rate": 2e6, "calls-bits": 12e9}), "tls-cost": result("a", front)}
    assert f"| {sizing.WHOLE_NIC} | 20 % | not measured |" in sizing.table(nic)
    table = sizing.table(nic | {"tcp": result("a", {"tcp-frame": 3})})
    for row in (f"| {sizing.WHOLE_NIC} | 20 % | 390 | not measured | 71 % |",
                f"| {sizing.WHOLE_NIC} | 0 % | 5,000 | not measured |",
                "| 25 Gbit/s | 20,800 | 3 | 5 |", "| 100 Gbit/s | 83,300 | 9 | 17 |"):
        assert row in table, table
    assert "| 25 Gbit/s | not measured |" in sizing.table(udp)


def own_pages_match_own_results():
    results, rows = reading.read_results(str(ROOT / "perf/results")), reading.read_rows(str(ROOT / "perf/figures.json"))
    scenarios = os.listdir(ROOT / "perf/scenarios")
    if set(scenarios) <= set(results):  # only a scenario's result tells which figures it has
        assert pages.unmeasured(results, rows) == [], pages.unmeasured(results, rows)
    quoted = pages.quoted(results, rows)
    made = pages.texts(quoted, rows)
    if not origin.uncommitted(pages.needed(scenarios, results, rows), results):
        for path, text in made.items():
            assert path.read_text() == text, f"{path.name} differs from perf/results; run perf/run --report"


def faster_nat(figures, name):
    return max(name, f"{name}-sfdp", key=lambda one: figures[one]["baseline"])


def headline_is_of_one_run():
    results, rows = reading.read_results(str(ROOT / "perf/results")), reading.read_rows(str(ROOT / "perf/figures.json"))
    runs = {origin.words(result["machine"]) for result in pages.quoted(results, rows | {"table": []}).values()}
    assert len(runs) == 1, f"the README's figures should be of one machine and commit, not of {runs}"


def readme_prose_matches_own_results():
    """perf/run writes only the table, so a person has to update these sentences after a new run."""
    results = reading.read_results(str(ROOT / "perf/results"))
    figures = reading.figures_of(results)
    readme = " ".join((ROOT / "README.md").read_text().split())
    makes = (" ".join(results[name]["machine"]["cpu"].replace("(R)", "").split()[:2]) for name in ("calls", "browsers", "vpp"))
    for words in (pages.filled("One core relays {value} browser calls on a DPDK port.", figures["calls"]),
                  pages.filled("it relays {value}, or {ratio} times as many as {program}.", figures["browsers-af_xdp-calls"]),
                  pages.filled("forwards {ratio} times as many packets as the faster of the two NATs of {program}",
                               figures[faster_nat(figures, "vpp-100K")]),
                  *(f"{make} virtual machine" for make in makes)):
        assert words in readme, f"README.md differs from perf/results; it should say: {words}"


def main():
    with tempfile.TemporaryDirectory() as folder:
        repository = Repository(pathlib.Path(folder))
        resumed_run_writes_both_pages(repository)
        each_row_names_its_run(repository)
        changed_code_leaves_the_pages_alone(repository)
        pages_need_only_what_they_quote(repository)
        a_skip_keeps_the_result(repository)
        damage_is_told(repository)
    a_loss_forbids_at_least()
    sizing_adds_the_cost_of_tls()
    own_pages_match_own_results()
    headline_is_of_one_run()
    readme_prose_matches_own_results()
    print("the pages have valid figures with their machine and commit, or stay as they are")


if __name__ == "__main__":
    sys.exit(main())
