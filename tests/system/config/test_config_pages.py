#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""scripts/config-pages brings a new key into each of its files, keeps the written text, and tells of files that are stale:
in a small repository of the test's own, whose table of keys is a file."""
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
PAGE, MANUAL = "docs/operators/configuration.md", "man/blindrelay.conf.5"
SAMPLE, DICTIONARY = "scripts/install.d/blindrelay.conf.sample", "tests/fuzz/corpus/fuzz_config.dict"
MARKS = "<!-- scripts/config-pages writes this part from lib/config -->\n<!-- end -->\n"
FILES = {
    "Makefile": "build/config-schema:\n", "build/config-schema": "#!/bin/sh\ncat \"$0.json\"\n",
    PAGE: f"# Configuration\n\n## [turn]\n\nAbove.\n\n{MARKS}\nBelow.\n\n## What a change needs\n\n{MARKS}",
    MANUAL: "", SAMPLE: "", DICTIONARY: "",
}
QUOTA = {"name": "quota", "type": "number", "least": 0, "most": 9, "usual": "4", "help": "Allocations.", "choices": [],
         "multiples": [], **dict.fromkeys(["restart", "unit", "details", "values", "without", "example"]),
         **dict.fromkeys(["repeatable", "secret", "required", "sample_sets"], False)}
NEW = {**QUOTA, "name": "nonce", "least": 60, "most": 900, "usual": "600", "unit": "seconds", "restart": "controlplane",
       "help": "How long.", "details": ".5 is no number."}
SAYS = {
    PAGE: ["Above.", "| `nonce` | 600 | 60 to 900 seconds | How long. |", "**`nonce`**: .5 is no number.", "Below.",
           "- Restart `relay-controlplane` after changing `[turn]` `nonce`."],
    MANUAL: ["Above.", ".It Cm nonce\nHow long.\nValues: 60 to 900 seconds.\nDefault: 600.\nA change needs a restart of",
             "\n\\&.5 is no number.", "Below."],
    SAMPLE: ["[turn]\n# Above.\n", "# How long.\n# Values: 60 to 900 seconds.\n#nonce = 600\n"],
    DICTIONARY: ['"[turn]"', '"nonce = "', '"900"'],
}


def run(folder, table, *arguments):
    """Returns the exit code and the lines of config-pages."""
    (folder / "build/config-schema.json").write_text(json.dumps(table), encoding="utf-8")
    done = subprocess.run([folder / "scripts/config-pages", *arguments], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False, env={"PATH": "/usr/bin:/bin"})
    return done.returncode, done.stdout.splitlines()


def expect(got, wanted):
    if got != wanted:
        sys.exit(f"config-pages: {got}\nexpected:     {wanted}")


def main():
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        for file, text in FILES.items():
            (folder / file).parent.mkdir(parents=True, exist_ok=True)
            (folder / file).write_text(text, encoding="utf-8")
        (folder / "build/config-schema").chmod(0o755)
        shutil.copy(ROOT / "scripts/config-pages", folder / "scripts")
        shutil.copytree(ROOT / "scripts/config-pages.d", folder / "scripts/config-pages.d")
        before, after = {"turn": [QUOTA]}, {"turn": [QUOTA, NEW]}

        expect(run(folder, before), (0, list(SAYS)))
        expect(run(folder, after, "--check"), (1, [f"{file} is stale: run scripts/config-pages" for file in SAYS]))
        expect(run(folder, before, "--check"), (0, []))
        expect(run(folder, after), (0, list(SAYS)))
        expect(run(folder, after, "--check"), (0, []))
        for file, parts in SAYS.items():
            text = (folder / file).read_text(encoding="utf-8")
            expect([f"{file} lacks {part}" for part in parts if part not in text], [])

        code, lines = run(folder, {**after, "mail": [QUOTA]})
        expect((code, 'needs a heading "## [mail]"' in lines[0]), (1, True))


if __name__ == "__main__":
    main()
