#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""`relayctl status` and the metrics tell where the file and the installed programs differ from what runs, until that is gone.

    file, installed programs ==> relay ==> relayctl status, http://127.0.0.1:9478
"""
import pathlib

import lab
from fixtures import health_lab, restart_lab
from lab import check, expect, wait_for

lab.enter(listen="v4", auth="static rest", front_lines="enabled = yes\nmetrics = 127.0.0.1:9478", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("this is about our own programs")
FILE, SBIN = pathlib.Path(lab.LAB_CONFIG), pathlib.Path(lab.LAB_DIR, "sbin")
RELOAD, RESTART = 'config_pending{needs="reload"}', 'config_pending{needs="restart"}'
DAEMONS = "dataplane", "front", "services", "controlplane"


def shows(series, *warnings):
    """Waits until exactly these series of differences are above 0, and there is one such warning for each of the texts."""
    def seen():
        texts = [text for text in lab.status()["warnings"]
                 if any(words in text for words in ("in force", "cannot be used", "is installed"))]
        return {name: value for name, value in health_lab.series().items()
                if name.startswith(("config_pending", "config_invalid", "program_outdated"))}, texts

    def holds():
        values, texts = seen()
        return (len(values) == 7 and {name: value for name, value in values.items() if value} == series and
                len(texts) == len(warnings) and all(any(words in text for text in texts) for words in warnings))
    wait_for(holds, 20, lambda: f"{series} and {warnings}, not {seen()}")


def add(lines):
    FILE.write_text(FILE.read_text() + lines)


def reload():
    done = lab.relayctl("reload")
    expect(f"reload: {done.stderr}", done.returncode, 0)


def restart(daemon, folder=None):
    restart_lab.run(f"lab_stop {daemon}; LAB_BIN={folder or lab.LAB_BIN} lab_{daemon}_start; lab_wait 60 relay lab_ready")


@check("a changed key shows until the reload, and a comment does not")
def _():
    add("# a comment\n")
    shows({})
    add("[turn]\nmax-lifetime = 777\n")
    shows({RELOAD: 1}, 'in [turn] max-lifetime: run "relayctl reload"')
    reload()
    shows({})


@check("a mistake shows without a reload, until it is corrected")
def _():
    add("[turn]\nqouta = 5\n")
    shows({"config_invalid": 1}, "qouta")
    restart_lab.configure("qouta = 5\n", "")
    shows({})


@check("a changed file of secrets shows until the reload")
def _():
    secrets = pathlib.Path(lab.LAB_DIR, "acme")
    secrets.touch(0o600)
    secrets.write_text("0123456789abcdef" * 2)
    add(f"[turn]\ntenant = acme secret-file={secrets}\n")
    reload()
    shows({})
    secrets.write_text("fedcba9876543210" * 2)
    shows({RELOAD: 1}, "[turn] tenant")
    reload()
    shows({})


@check("keys that need a restart outlast a reload, each until its daemon has restarted")
def _():
    add("[dataplane]\nlatency = 123\n[registration]\nepoch = 1800\n[front]\nthreads = 2\n")
    reload()
    shows({RESTART: 3}, "[dataplane] latency: restart relay-dataplane", "[registration] epoch: restart relay-controlplane")
    restart_lab.restart()
    shows({RESTART: 2}, "[registration] epoch")
    restart("controlplane")
    shows({RESTART: 1})
    restart("front")
    shows({})


def outdated(*daemons):
    return {f'program_outdated{{program="relay-{name}"}}': 1 for name in daemons}


@check("each daemon shows until it runs the installed commit, also while its service is off")
def _():
    for name in DAEMONS:
        built = restart_lab.install(SBIN, f"relay-{name}")
    restart("controlplane", SBIN)
    shows({})
    for name in DAEMONS:
        restart_lab.install(SBIN, f"relay-{name}", "0badbad")
    warnings = [f"relay-{name} runs commit {built}, but commit 0badbad is installed" for name in DAEMONS]
    shows(outdated(*DAEMONS), *warnings)
    FILE.write_text(FILE.read_text().replace("[front]\nenabled = yes", "[front]\nenabled = no")
                    .replace("[services]\nenabled = yes", "[services]\nenabled = no"))
    restart("controlplane", SBIN)
    for left in range(3, 0, -1):
        shows(outdated(*DAEMONS[:left]), *warnings[:left])
        name = DAEMONS[left - 1]
        flag = '-c "$LAB_CONFIG"' if name == "dataplane" else '-r "$LAB_DIR/run"'
        restart_lab.run(f"lab_stop {name}; lab_spawn {name} relay {SBIN}/relay-{name} {flag}")
    wait_for(lambda: lab.relayctl("status").returncode == 0, 60, "the new dataplane")
    shows({})


lab.run_checks()
