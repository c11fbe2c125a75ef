#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""docs/operators/configuration.md tells the truth: each default is the one of `relayctl config show`, and of each range that a
row names, the program takes both ends and refuses what lies beyond them. blindrelay.conf(5) names the same numbers."""
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[3]
RELAYCTL = ROOT / os.environ.get("LAB_BIN", "build/bin") / "relayctl"
# Nothing here is in the way of any port.
BASE = {"dataplane": ["port = ring"], "address": ["listen = 192.0.2.1"],
        "turn": ["auth = rest", "secret = 0123456789abcdef"]}
AWAY = {"port": ["stun-ports = 0", "relay-ports = 20000-20001"], "alternate-port": ["relay-ports = 20000-20001"]}
wrong = []


def rows():
    """Section, key, default and values of each row of a table of keys."""
    section = values = None
    for line in (ROOT / "docs/operators/configuration.md").read_text(encoding="utf-8").splitlines():
        if found := re.match(r"##+ (?:\[(\w+)\])?", line):
            section = found[1]
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if section and len(cells) == 4 and (found := re.fullmatch(r"`([a-z-]+)`", cells[0])):
            values = values if cells[2] == "the same" else cells[2]
            yield section, found[1], cells[1].strip("`"), values


def manual():
    """The text of each key in blindrelay.conf(5)."""
    section = key = None
    texts = {}
    for line in (ROOT / "man/blindrelay.conf.5").read_text(encoding="utf-8").splitlines():
        if found := re.match(r"\.S[sh] (?:Section (\w+))?", line):
            section, key = found[1], None
        elif found := re.fullmatch(r"\.It Cm ([a-z-]+)", line):
            key = found[1]
        elif section and key:
            texts[section, key] = texts.get((section, key), "") + line + "\n"
    return texts


def compare_manual(text, default, values):
    """Numbers that the text names and the row does not."""
    found = re.search(r"\b(\d+) to (\d+)\b", text)
    if found and re.match(r"\d+ to \d+", values) and not re.match(rf"{found[0]}\b", values):
        yield f"{found[0]}, not {values}"
    found = re.search(r"Default:? (\d[^,;\n]*?)\.?[,;\n]", text)
    if found and found[1] != default:
        yield f"default {found[1]}, not {default}"


def write(path, section="turn", lines=()):
    sections = dict(BASE, **{section: BASE.get(section, []) + list(lines)})
    text = "".join(f"[{name}]\n" + "\n".join(keys) + "\n" for name, keys in sections.items())
    path.write_text(text, encoding="utf-8")
    path.chmod(0o600)


def show(path):
    """None: refused."""
    command = [RELAYCTL, "-j", "config", "show", path]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, check=False)
    return json.loads(done.stdout) if done.returncode == 0 else None


def taken(path, section, key, value):
    write(path, section, AWAY.get(key, []) + [f"{key} = {value}"])
    return show(path) is not None


def ends(values):
    """(value, whether it is to be taken), for both ends of a range."""
    if found := re.match(r"`FIRST-LAST` within (\d+) to (\d+)", values):
        low, high = int(found[1]), int(found[2])
        return [(f"{low}-{low}", True), (f"{high}-{high}", True),
                (f"{low - 1}-{low}", False), (f"{high}-{high + 1}", False)]
    if found := re.match(r"(\d+) to (\d+)", values):
        low, high = int(found[1]), int(found[2])
        return [(low, True), (high, True), (low - 1, False), (high + 1, False)]
    return []


def main():
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder) / "relay.conf"
        write(path)
        shown = show(path)
        defaults = ranges = 0
        texts = manual()
        for section, key, default, values in rows():
            for difference in compare_manual(texts[section, key], default, values):
                wrong.append(f"[{section}] {key}: the manual page says {difference}")
            value = shown[section][key]
            if re.fullmatch(r"[\d-]+|yes|no|auto|open|poll|rfc\d+|relay|/.*", default):
                defaults += 1
                if str(value) != default:
                    wrong.append(f"[{section}] {key}: the default is {value}, the page says {default}")
            for value, good in ends(values):
                ranges += 1
                if taken(path, section, key, value) != good:
                    is_so = "refused" if good else "taken"
                    wrong.append(f"[{section}] {key} = {value} is {is_so}, the page says {values}")
    print(f"{defaults} defaults, {ranges} ends of ranges")
    if defaults < 35 or ranges < 100:
        wrong.append("the page has fewer than it had: is it read rightly?")
    print("\n".join(wrong))
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
