#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""scripts/lint-docs names each kind of mistake, and nothing that is right: in a small repository of the test's own."""
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
FILES = {
    "docs/README.md": "# Blindrelay\n\n[page](page.md), [configuration](configuration.md)\n",
    "lib/wire/stun.h": "", "lib/wire/stun.c": "", "tests/unit/test_stun.c": "",
    "docs/configuration.md": "# Configuration\n\n## [turn]\n\n| key |\n|---|\n| `realm` |\n",
}
RIGHT = """# Right

`stun.h`, `lib/wire/`, `lib/wire/stun`, `test_*.c`, `lib/wire/stun.{h,c}`, `tests/unit/test_NAME.c`, `_stun.c`,
`../lib/wire/stun.c`, `/etc/x.conf`, `~/x.c`, `build/bin/x`, `relayctl status`,
[a link](../docs/configuration.md#turn), [another](https://example.org/x.md)

    COMMAND

| CELL |
|---|
""".replace("COMMAND", "a command --with " * 10).replace("CELL", "a cell " * 20)
WRONG = {
    "`stun_gone.h`": "there is no file stun_gone.h",
    "`lib/gone/`": "there is no file lib/gone/",
    "`lib/{wire,gone}/stun.h`": "there is no file lib/gone/stun.h",
    "    lib/wire/gone --help": "there is no file lib/wire/gone",
    "[a link](gone.md)": "the link to gone.md is dead",
    '<img src="gone.png" alt="a picture">': "the link to gone.png is dead",
    "[a link](configuration.md#gone)": "configuration.md has no heading gone",
    "prose " * 20 + "end.": "124 characters; a line of prose has at most 120",
}


def lint(folder, **more):
    """Exit code and lines of lint-docs in a repository of FILES and more."""
    for name, text in {**FILES, **more}.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    done = subprocess.run([folder / "scripts/lint-docs"], stdout=subprocess.PIPE, text=True, check=False)
    return done.returncode, done.stdout.splitlines()


def expect(got, wanted):
    if got != wanted:
        sys.exit(f"lint-docs: {got}\nexpected:  {wanted}")


def main():
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "scripts").mkdir()
        shutil.copy(ROOT / "scripts/lint-docs", folder / "scripts")
        subprocess.run(["git", "init", "-q", folder], check=True)
        expect(lint(folder, **{"docs/page.md": RIGHT}), (0, []))
        page = "\n\n".join(WRONG) + "\n"
        expect(lint(folder, **{"docs/page.md": page}),
               (1, [f"docs/page.md:{2 * n + 1}: {trouble}" for n, trouble in enumerate(WRONG.values())]))
        expect(lint(folder, **{"docs/page.md": "# Page\n", "docs/README.md": "# Blindrelay\n\n[page](page.md)\n"}),
               (1, ["docs/README.md: no link to docs/configuration.md"]))
        others = {"SECURITY.md": "[changes](CHANGELOG.md)\n", "perf/results/TABLE.md": "![plot](plot.svg) `gone.c`\n"}
        expect(lint(folder, **others, **{"docs/page.md": "# Page\n"}),
               (1, ["SECURITY.md:1: the link to CHANGELOG.md is dead", "perf/results/TABLE.md:1: the link to plot.svg is dead"]))
        for name in others:
            (folder / name).unlink()
        expect(lint(folder, **{"main.c": "// docs/page.md#page, docs/page.md#gone\n// See docs/gone.md.\n"}),
               (1, ["main.c:1: docs/page.md has no heading gone", "main.c:2: the link to docs/gone.md is dead"]))


if __name__ == "__main__":
    main()
