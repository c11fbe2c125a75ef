# SPDX-License-Identifier: BSD-3-Clause
"""A relay with metrics, and what it says of its health."""
import contextlib
import http.client
import json
import pathlib

import front_lab
import lab


def enter(front_lines, **knobs):
    lab.enter(listen="v4", front_lines=f"enabled = yes\nmetrics = 127.0.0.1:9478\n{front_lines}", **knobs)


def fetch(space, connection, path):
    with lab.namespace(space), contextlib.closing(connection):
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except OSError as error:
            return None, str(error)


def get(path):
    """Returns the status and the text of a page at the port for metrics."""
    return fetch("relay", http.client.HTTPConnection("127.0.0.1", 9478, timeout=20), path)


def series(space="relay", relayctl=lab.relayctl):
    """Returns {"name{labels}": value}. `undrain` makes the relay renew its series, so a caller that waits need not wait 10 s."""
    relayctl("undrain")
    status, text = fetch(space, http.client.HTTPConnection("127.0.0.1", 9478, timeout=20), "/metrics")
    pairs = (line.rsplit(" ", 1) for line in text.splitlines() if status == 200 and not line.startswith("#"))
    return {name.removeprefix("blindrelay_"): float(value) for name, value in pairs}


def wait_for_ready(reason=None):
    """Waits for 503 with these words, or for 200 if there are none."""
    def holds():
        status, text = get("/ready")
        return status == 503 and reason in text if reason else status == 200
    lab.wait_for(holds, 15, lambda: f"{reason or 'ready'}, not {get('/ready')}")


def wait_for_calls(state, **fields):
    """Waits until the test page's /health has these values."""
    def ask():
        connection = http.client.HTTPSConnection(lab.RELAY4, timeout=20, context=front_lab.unchecked())
        status, text = fetch("client", connection, "/health")
        return json.loads(text) if status == 200 else {}
    lab.wait_for(lambda: dict(fields, calls=state).items() <= ask().items(), 15, lambda: f"{state} {fields}, not {ask()}")


@contextlib.contextmanager
def configured(old, new):
    """Changes the configuration within the block."""
    path = pathlib.Path(lab.LAB_CONFIG)
    before = path.read_text()

    def reload(text):
        path.write_text(text)
        done = lab.relayctl("reload")
        lab.expect(f"reload: {done.stderr}", done.returncode, 0)
    assert old in before, old
    try:
        reload(before.replace(old, new))
        yield
    finally:
        reload(before)
