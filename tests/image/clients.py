# SPDX-License-Identifier: BSD-3-Clause
"""Real clients of the appliance: coturn's for calls, and relaycall for letters."""
import pathlib
import re
import socket
import ssl
import subprocess

from tests.image.machine import PATIENCE, wait_for

RELAY, CLIENT, PEER, GATEWAY = "11.77.93.1", "11.77.93.201", "11.77.93.202", "11.77.93.254"
USER, SECRET = "zwetschge-7731", "0123456789abcdef0123456789abcdef"
CLIENT_MAC = "52:54:00:77:93:c9"
RELAY6, CLIENT6 = "2a0f:77:93::1", "2a0f:77:93::201"
RELAYCALL = pathlib.Path(__file__).resolve().parents[2] / "build/bin/relaycall"
TURN = f"[turn]\nauth = rest\nsecret = {SECRET}\nchannels = rfc5766\n"
NAME = "relay.example.org"


def call(count, relay=RELAY, *options):
    """Sends this number of voice packets through the relay to an echo and back; how many came."""
    echo = subprocess.Popen(["turnutils_peer", "-p", "3480", "-L", PEER], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_for(lambda: subprocess.run(["ss", "-Hlun", "sport = :3480"], capture_output=True, check=True).stdout, "the echo")
        said = subprocess.run(
            ["turnutils_uclient", "-u", USER, "-W", SECRET, "-c", "-n", str(count // 4), "-m", "4", "-l", "172",
             "-L", CLIENT6 if ":" in relay else CLIENT, "-e", PEER, *options, relay],
            capture_output=True, text=True, check=True, timeout=600).stdout
    finally:
        echo.kill()
        echo.wait()
    sent, received = map(int, re.findall(r"start_mclient: tot_send_msgs=(\d+), tot_recv_msgs=(\d+)$", said, re.M)[-1])
    print(f"      {received} of {sent} voice packets came back")
    assert sent == count
    return received


def files_of_node(folder):
    """Returns the files of a stick that switch TLS and letters on."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90",
                    "-subj", f"/CN={NAME}", "-addext", f"subjectAltName=DNS:{NAME}", "-keyout", folder / "tls-key",
                    "-out", folder / "tls-chain"], check=True, capture_output=True)
    return {"fullchain.pem": (folder / "tls-chain").read_text().replace("\n", "\r\n"),
            "privkey.pem": (folder / "tls-key").read_text(),
            "blindrelay.conf": TURN + "[services]\nenabled = yes\n[front]\nenabled = yes\n"
                                      "certificate = /etc/blindrelay/fullchain.pem /etc/blindrelay/privkey.pem\n"}


def host(address):
    return f"[{address}]" if ":" in address else address


def takes_ssh(address):
    with socket.socket() as one:
        one.settimeout(3)
        return one.connect_ex((address, 22)) == 0


def takes_letters(relay):
    return subprocess.run(["curl", "--fail", "--insecure", "--http1.1", "--max-time", "20", "--noproxy", "*",
                           f"https://{host(relay)}/v1/node"], capture_output=True, check=False).returncode == 0


def relaycall(folder, person, *words):
    (folder / person).mkdir(0o700, exist_ok=True)
    return subprocess.run([RELAYCALL, "--identity", folder / person / "identity", *words], env={}, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, check=True, timeout=PATIENCE).stdout


def leave_letter(folder, relay=RELAY):
    wait_for(lambda: takes_letters(relay), "relay-services", pause=2)
    for person in "sender", "recipient":
        card = re.search(r"blindrelay:\S+", relaycall(folder, person, "id", "--relay", host(relay)))[0]
    relaycall(folder, "recipient", "mail")  # leaves its keys
    relaycall(folder, "sender", "send", card, "--later", "--timeout", "60", "--text", "see you at noon")


def check_node(folder, relay=RELAY):
    """Fetches the letter of leave_letter, verifies the certificate of files_of_node, and makes calls by UDP and by TLS."""
    wait_for(lambda: takes_letters(relay), "relay-services", pause=2)
    assert "see you at noon" in relaycall(folder, "recipient", "mail")
    context = ssl.create_default_context(cafile=folder / "tls-chain")
    context.wrap_socket(socket.create_connection((relay, 443), PATIENCE), server_hostname=NAME).close()
    assert call(100, relay) == 100
    # turnutils_uclient counts all messages in one TLS record as one, so they must not queue up in a slow guest.
    assert call(100, relay, "-t", "-S", "-p", "443", "-z", "500") == 100
