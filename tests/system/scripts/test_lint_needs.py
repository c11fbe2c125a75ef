#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""scripts/lint-needs names what a test needs beyond the packages of `make test`, also through its fixtures."""
import pathlib
import re
import subprocess
import tempfile

import lab
from lab import check, expect

FILES = {
    "test_fine.py": 'import json, numpy\nfrom tools import harmless\nharmless()\nrun("tshark")  # optional: for debugging\n',
    "test_module.py": "import deep\n",
    "test_unknown.py": "import no_such_module\n",
    "test_program.py": "import tools\ntools.capture()\n",
    "test_shell.sh": "# strace is only a word here\nlab_in client socat - -\n",
    "test_header.c": "#include <cmocka.h>\n#include <bearssl/bearssl.h>\n",
    "deep.py": "from deeper import *\n",
    "deeper.py": "import aiortc\n",
    "tools.py": 'def harmless():\n    run("tcpdump -i lo")\ndef capture():\n    run(["ip", "netns", "exec", "a", "tshark"])\n',
}


@check("a module, a program and a header of the other tests' packages are named, and nothing else")
def _():
    with tempfile.TemporaryDirectory() as folder:
        for name, text in FILES.items():
            pathlib.Path(folder, name).write_text(text)
        done = subprocess.run([lab.ROOT / "scripts/lint-needs", *pathlib.Path(folder).glob("test_*")], cwd=lab.ROOT,
                              text=True, capture_output=True, check=False)
    expect(done.stderr, (done.returncode, re.findall(r"(\S+) needs the \w+ ([^\s,]+).*; list (.*) as", done.stderr)),
           (1, [("test_header.c", "bearssl/bearssl.h", "libbearssl-dev"), ("test_module.py", "aiortc", "python3-aiortc"),
                ("test_program.py", "tshark", "tshark"), ("test_shell.sh", "socat", "socat"),
                ("test_unknown.py", "no_such_module", "its package")]))


lab.run_checks()
