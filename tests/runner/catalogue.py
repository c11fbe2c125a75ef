# SPDX-License-Identifier: BSD-3-Clause
"""Which tests there are, what each is called, what it needs, and when it runs."""
import dataclasses
import fnmatch
import os
import pathlib
import re

from . import quick, variants

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
SEED = os.environ.get("SEED", "1")  # the tests read it themselves
LIMIT = 120
FUZZ_INPUTS = 1000  # for each target, seeds included; a line "// inputs: N" in a slow one tells fewer
PATIENCE = 20  # times its limit, for a test that runs on what the others leave
BESIDE = "computes"  # the kind of such a test
TSAN_LAB = "build/tsan/lab"
TSAN_OPTIONS = f"halt_on_error=1 suppressions='{ROOT}/tests/runner/tsan-suppressions'"
VARIANTS = {"system": quick.names(*variants.SHIPPED.values()), "asan": quick.names(*variants.SANITIZED.values())}
# What any system test may start.
LAB_NEEDS = "build/bin/%", "build/lib/%", "build/tests/wire", "build/tests/distinct-draws.so"


@dataclasses.dataclass
class Test:
    name: str  # as it is printed: system/test_mesh
    path: pathlib.Path
    kind: str  # light, alone, quiet light, quiet or BESIDE
    limit: int
    command: list
    topic: str
    needs: list  # what make has to build for it: files, or patterns with %
    environment: dict = dataclasses.field(default_factory=dict)

    def is_system(self):
        return self.path.is_relative_to(ROOT / "tests/system")

    def folder(self):
        return self.name.partition("/")[0]

    def suite(self):
        """Returns "quick" for a test of `make test`, "rest" for one that `make test-all` adds, and "variants" for the others."""
        if self.path.stem in VARIANTS.get(self.folder(), ()):
            return "variants"
        listed = self.path.stem in quick.names(*quick.LOOPBACK.values(), *quick.LAB.values())
        return "quick" if self.folder() == "unit" or listed and self.folder() in ("system", "privacy") else "rest"

    def groups(self):
        """Returns the words that choose this test with others, to run side by side."""
        return self.topic, self.suite(), self.folder()

    def needs_privileges(self):
        if self.is_system() or self.path.is_relative_to(ROOT / "tests/privacy"):
            return self.path.stem not in quick.names(*quick.LOOPBACK.values())
        return self.path.stem in quick.names(quick.PRIVILEGED_UNITS)

    def answers_to(self, pattern):
        """Tells if a word means this test: a group, its file, or its name or a pattern of it, with or without its folder."""
        names = self.name, self.path.stem, self.path.name
        if pattern in self.groups() or any(fnmatch.fnmatchcase(name, pattern) for name in names):
            return True
        return not self.name.startswith(("asan/", "tsan/")) and pathlib.Path(pattern).resolve() == self.path


def executables(folder, pattern="test_*"):
    found = (path for path in (ROOT / folder).glob(pattern) if path.is_file() and os.access(path, os.X_OK))
    return sorted(found, key=lambda path: path.name)


def line_of(path, pattern):
    """Finds a comment line by which a test asks for something."""
    return re.search(f"^(?:#|//) {pattern}$", path.read_text(errors="replace"), re.M)


def value_of(path, key, default=""):
    """Returns what follows the colon in a comment line such as "# limit: 300"."""
    found = line_of(path, rf"{key}: (.+)")
    return found[1] if found else default


def limit_of(path):
    found = line_of(path, r"limit: (\d+)")
    return int(found[1]) if found else LIMIT


def sanitized(path, built, line, program):
    return (line_of(path, line) is not None and (not built or (ROOT / program).exists())
            and os.environ.get("RELAY") != "coturn" and "LAB_BIN" not in os.environ)


def system_tests(built):
    for folder in "system", "privacy":
        for path in executables(f"tests/{folder}", "**/test_*"):
            kind = " ".join(word for word in ("quiet", "light", BESIDE) if line_of(path, word)) or "alone"
            limit = limit_of(path) * (PATIENCE if kind == BESIDE else 1)
            # Of two dataplanes that start at once each may take the same free hugepages for its own.
            environment = {"LAB_HUGEPAGES": os.environ.get("LAB_HUGEPAGES", "no")} if "light" in kind else {}
            topic = path.parent.name if folder == "system" else value_of(path, "topic")
            needs = [*LAB_NEEDS, *value_of(path, "needs").split()]
            yield Test(f"{folder}/{path.stem}", path, kind, limit, [path], topic, needs, environment)
            if sanitized(path, built, "sanitizers", "build/asan/bin/relay-dataplane"):
                yield Test(f"asan/{path.stem}", path, kind, limit, [path], topic, [*needs, "build/asan/bin/%"],
                           dict(environment, LAB_BIN="build/asan/bin"))
            if sanitized(path, built, "races", TSAN_LAB):
                # ThreadSanitizer cannot start where the kernel randomises 32 bits of an address.
                yield Test(f"tsan/{path.stem}", path, kind, limit, ["setarch", "-R", path], topic, [*needs, TSAN_LAB],
                           dict(environment, LAB_BIN=TSAN_LAB, TSAN_OPTIONS=TSAN_OPTIONS))


def simulations():
    for path in executables("tests/sim"):
        yield Test(f"sim/{path.stem}", path, BESIDE, PATIENCE * limit_of(path), [path], value_of(path, "topic"),
                   value_of(path, "needs").split())


def fuzz_targets(built):
    for source in sorted(ROOT.glob("tests/fuzz/fuzz_*.c")):
        program = f"build/fuzz/{source.stem}"
        if not built or os.access(ROOT / program, os.X_OK):
            # The number ends it, not the time: the inputs are the same on a busy machine.
            command = [ROOT / "tests/fuzz/run", source.stem, str(PATIENCE * LIMIT), value_of(source, "inputs", str(FUZZ_INPUTS))]
            yield Test(f"fuzz/{source.stem}", ROOT / program, BESIDE, PATIENCE * LIMIT, command, value_of(source, "topic"),
                       [program])


def unit_tests(folders, built):
    topics = {source.stem: source.parent.name for source in ROOT.glob("tests/unit/*/test_*.c")}
    for folder in folders:
        for name in [path.name for path in executables(folder)] if built else sorted(topics):
            path = ROOT / folder / name
            yield Test(("asan/" if "asan" in folder else "unit/") + name, path, BESIDE, PATIENCE * LIMIT, [path],
                       topics.get(name, ""), [f"{folder}/{name}"])


def everything(built):
    """Lists the tests that are built, or all that have a source. Of those that run beside others, the longest come first."""
    return [*simulations(), *system_tests(built), *fuzz_targets(built), *unit_tests(["build/tests", "build/asan/tests"], built)]
