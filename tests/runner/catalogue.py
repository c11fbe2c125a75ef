# SPDX-License-Identifier: BSD-3-Clause
"""Which tests there are, what each is called, and when it runs."""
import dataclasses
import fnmatch
import os
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
LIMIT = 120
FUZZ_INPUTS = 1000  # for each target, seeds included; a line "// inputs: N" in a slow one tells fewer
PATIENCE = 10  # times its limit, for a test that runs on what the others leave
BESIDE = "computes"  # the kind of such a test


@dataclasses.dataclass
class Test:
    name: str  # as it is printed: system/test_turn
    path: pathlib.Path
    kind: str  # light, alone, quiet light, quiet or BESIDE
    limit: int
    command: list
    environment: dict = dataclasses.field(default_factory=dict)

    def is_system(self):
        return self.path.is_relative_to(ROOT / "tests/system")

    def answers_to(self, pattern):
        """Tells if a name or a pattern of the shell means this test: as printed, without its folder, or as a file."""
        names = self.name, self.path.stem, self.path.name
        if any(fnmatch.fnmatchcase(name, pattern) for name in names):
            return True
        return not self.name.startswith("asan/") and pathlib.Path(pattern).resolve() == self.path


def executables(folder, pattern="test_*"):
    return sorted(p for p in (ROOT / folder).glob(pattern) if p.is_file() and os.access(p, os.X_OK))


def line_of(path, pattern):
    return re.search(f"^# {pattern}$", path.read_text(errors="replace"), re.M)


def limit_of(path):
    found = line_of(path, r"limit: (\d+)")
    return int(found[1]) if found else LIMIT


def sanitized(path):
    return (line_of(path, "sanitizers") is not None and (ROOT / "build/asan/bin/relay-dataplane").exists()
            and os.environ.get("RELAY") != "coturn" and "LAB_BIN" not in os.environ)


def system_tests():
    for folder in "system", "privacy":
        for path in sorted(executables(f"tests/{folder}", "**/test_*"), key=lambda path: path.name):
            kind = " ".join(word for word in ("quiet", "light", BESIDE) if line_of(path, word)) or "alone"
            limit = limit_of(path) * (PATIENCE if kind == BESIDE else 1)
            # Of two dataplanes that start at once each may take the same free hugepages for its own.
            environment = {"LAB_HUGEPAGES": os.environ.get("LAB_HUGEPAGES", "no")} if "light" in kind else {}
            yield Test(f"{folder}/{path.stem}", path, kind, limit, [path], environment)
            if sanitized(path):
                yield Test(f"asan/{path.stem}", path, kind, limit, [path], dict(environment, LAB_BIN="build/asan/bin"))


def simulations():
    for path in executables("tests/sim"):
        yield Test(f"sim/{path.stem}", path, BESIDE, PATIENCE * limit_of(path), [path])


def fuzz_targets():
    for path in executables("build/fuzz", "fuzz_*"):
        source = ROOT / f"tests/fuzz/{path.name}.c"
        if source.exists():  # else it is left over from another commit
            fewer = re.search(r"^// inputs: (\d+)$", source.read_text(), re.M)
            # The number ends it, not the time: the inputs are the same on a busy machine.
            command = [ROOT / "tests/fuzz/run", path.name, str(PATIENCE * LIMIT), fewer[1] if fewer else str(FUZZ_INPUTS)]
            yield Test(f"fuzz/{path.name}", path, BESIDE, PATIENCE * LIMIT, command)


def unit_tests(*folders):
    for folder in folders:
        for path in executables(folder):
            yield Test(("asan/" if "asan" in folder else "unit/") + path.name, path, BESIDE, PATIENCE * LIMIT, [path])


def everything():
    """Lists all tests that are built. Of those that run beside the others, the longest come first."""
    return [*simulations(), *system_tests(), *fuzz_targets(), *unit_tests("build/tests", "build/asan/tests")]
