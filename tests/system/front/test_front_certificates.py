#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Which certificate a client gets, how the relay follows renewed files, and what it says of faulty ones.

    OpenSSL == TLS 5349 ==> relay-front <-- relay-controlplane, with its unit's capabilities <-- files of any user
"""
# light
# sanitizers
import os
import pathlib
import re
import socket
import ssl
import subprocess
import time
import urllib.request

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

import lab
from fixtures import front_lab
from fixtures.authority import CA, ISSUER, ROOT, Certificate, trusting
from lab import check, expect, wait_for

FRONT = "enabled = yes\nthreads = 2\nmetrics = 127.0.0.1:9478"
lab.enter(listen="v4", front_lines=FRONT)
if lab.coturn():
    lab.skip("relay-front is not coturn's")
DIR, CONFIG, OTHER_USER = pathlib.Path(lab.LAB_DIR), pathlib.Path(lab.LAB_CONFIG), 4242
OLD, NEW = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
UNIT = (lab.ROOT / "scripts/install.d/relay-controlplane.service").read_text()
(DIR / "root.pem").write_bytes(ROOT.pem)
os.environ["SSL_CERT_FILE"] = str(DIR / "root.pem")


def restart(capabilities):
    kept = "".join(f",+{one[4:].lower()}" for one in capabilities.split())
    done = lab.shell(f"lab_stop controlplane; lab_spawn controlplane relay setpriv --inh-caps=-all --bounding-set=-all{kept} "
                     "$LAB_BIN/relay-controlplane -c $LAB_CONFIG; lab_wait 30 status lab_ctl status")
    assert done.returncode == 0, done


def shown(name, version=NEW, ciphers="DEFAULT"):
    """Returns the certificate that a client gets, or why the handshake fails."""
    context = front_lab.unchecked()
    context.maximum_version = version
    context.set_ciphers(ciphers)
    with lab.namespace("client"), socket.create_connection((lab.RELAY4, 5349), 30) as tcp:
        try:
            with context.wrap_socket(tcp, server_hostname=name) as tls:
                return tls.getpeercert(True)
        except ssl.SSLError as error:
            return error.reason


def warnings():
    return [text for text in lab.status()["warnings"] if "certificate" in text]


def wait_until_shown(name, certificate):
    wait_for(lambda: shown(name) == certificate.der, 10, lambda: f"the certificate for {name}: {warnings()}")


def write(number, certificate):
    return certificate.write(DIR / f"{number}.pem", DIR / f"{number}.key")


def use(*certificates):
    """Configures them afresh, so they are no renewal of the last ones."""
    front_lab.configure(FRONT)
    return front_lab.configure("\n".join([FRONT, *(write(*pair) for pair in enumerate(certificates))])).stdout


def publish(certificate, number):
    """Moves links into a folder as certbot does. Only another user may read there."""
    folder = DIR / f"archive{number}"
    folder.mkdir(0o700)
    certificate.write(folder / "live.pem", folder / "live.key")
    for path in folder.iterdir():
        os.chown(path, OTHER_USER, OTHER_USER)
        path.chmod(0o400)
        (DIR / path.name).unlink(missing_ok=True)
        (DIR / path.name).symlink_to(path)
    os.chown(folder, OTHER_USER, OTHER_USER)
    return certificate


def with_sha1(name):
    made = Certificate(None, name, subject=name)
    write("issuer", ISSUER)
    made.chain = subprocess.run("openssl x509 -sha1 -CA issuer.pem -CAkey issuer.key".split(), input=made.pem, cwd=DIR,
                                capture_output=True, check=True).stdout + ISSUER.pem
    return made


@check("files that appear after the start replace the relay's own certificate, with a container's capabilities")
def _():
    lines = "".join(f"certificate = {DIR}/{name}.pem {DIR}/{name}.key\n" for name in ("live", "late"))
    CONFIG.write_text(CONFIG.read_text().replace("[front]\n", f"[front]\n{lines}"))
    restart("CAP_DAC_OVERRIDE CAP_SETPCAP")
    expect("warnings", ["No such file" in text for text in warnings()], [True, True])
    assert "browsers need [front] certificate" in lab.relayctl("status").stdout
    write("late", late := Certificate(ISSUER, "late.lab"))
    wait_until_shown(None, late)
    wait_until_shown(None, publish(Certificate(ISSUER, "relay.lab"), 1))
    expect("the second line", (shown("late.lab") == late.der, warnings()), (True, []))


@check("a renewal by another user reaches new clients and the metrics, and a call goes on")
def _():
    restart(re.search("(?m)^CapabilityBoundingSet=(.*)", UNIT)[1])
    client = front_lab.turn(tls=trusting())
    expect("Allocate", client.allocate().code, 0)
    wait_until_shown("relay.lab", publish(Certificate(ISSUER, "relay.lab", days=(-4, 2)), 2))
    expect("Refresh", (client.refresh().code, warnings()), (0, []))
    assert "certificate" not in lab.relayctl("config", "check", CONFIG).stdout

    def lifetime():
        with lab.namespace("relay"):
            text = urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://127.0.0.1:9478/metrics").read()
        times = dict(re.findall(r'certificate_(\w+)_timestamp_seconds{name="relay.lab"} (\d+)', text.decode()))
        return times and int(times["expiry"]) - int(times["start"])
    wait_for(lambda: lifetime() == 6 * 86400, 20, "the new times in the metrics")


@check("half-written and worse pairs leave the earlier certificates in use, and hold up no other renewal")
def _():
    old, new = ([Certificate(ISSUER, f"n{number}.lab") for number in range(7)] for _ in range(2))
    use(*old)
    (DIR / "0.pem").write_bytes(new[0].chain)
    (DIR / "1.key").unlink()
    for number, chain in (2, b""), (3, new[3].chain[:-99]), (4, new[4].pem):
        (DIR / f"{number}.pem").write_bytes(chain)
        (DIR / f"{number}.key").write_bytes(new[number].key_pem)
    write(5, Certificate(ISSUER, "n5.lab", days=(-9, -1)))
    begins = time.time() + 3
    write(6, early := Certificate(ISSUER, "n6.lab", days=(4 / 86400, 6)))
    wait_until_shown("n6.lab", early)
    assert time.time() >= begins, "a certificate is shown before it is valid"
    reasons = "does not belong", "No such file", "is empty", "incomplete", "would refuse", "would refuse"
    for number, (reason, text) in enumerate(zip(reasons, warnings(), strict=True)):
        assert reason in text and "stays in use" in text and shown(f"n{number}.lab") == old[number].der, text
    for pair in enumerate(new):
        write(*pair)
    for number, certificate in enumerate(new):
        wait_until_shown(f"n{number}.lab", certificate)
    expect("warnings", warnings(), [])


@check("a reload keeps the earlier certificate, too, until the worse one has other paths")
def _():
    use(good := Certificate(ISSUER, "relay.lab"))
    line = write(0, expired := Certificate(ISSUER, "relay.lab", days=(-9, -1)))
    assert "has expired" in lab.relayctl("reload", "--check").stdout
    said = front_lab.configure(f"{FRONT}\n{write(1, first := Certificate(ISSUER, 'first.lab'))}\n{line}").stdout
    wait_until_shown(None, first)
    expect(said, (shown("relay.lab") == good.der, "stays in use" in said, "stays in use" in warnings()[0]), (True,) * 3)
    front_lab.configure(f"{FRONT}\n{write(2, expired)}")
    wait_until_shown("relay.lab", expired)


@check("a renewal that loses a name or an address draws a warning until the next reload")
def _():
    def lost():
        return re.findall("is not valid for (.*?),", str(warnings()))
    use(Certificate(ISSUER, "x.a.lab", "*.b.lab", "old.lab", lab.RELAY4))
    write(0, fewer := Certificate(ISSUER, "*.a.lab", "*.b.lab", lab.RELAY4))
    wait_until_shown(None, fewer)
    expect("by itself", lost(), ["old.lab"])
    write(0, Certificate(ISSUER, "*.a.lab", "*.b.lab", "old.lab"))
    for wanted in [lab.RELAY4], []:
        lab.relayctl("reload")
        expect("by a reload", lost(), wanted)


@check("a reload takes an expired certificate in a new line, but no pair that does not match")
def _():
    use(Certificate(ISSUER, "relay.lab"))
    expect("a reload without a change", lab.relayctl("reload").stdout, "nothing changed\n")
    said = use(expired := Certificate(ISSUER, "relay.lab", days=(-9, -1)))
    assert re.match(r"\[front\] certificate +applied\n", said), said
    wait_until_shown(None, expired)
    for spoil, reason in (lambda key: key.write_bytes(ROOT.key_pem), "does not belong to"), (os.unlink, "No such file"):
        spoil(DIR / "0.key")
        reload, checked = lab.relayctl("reload"), lab.relayctl("config", "check", CONFIG)
        told, = re.findall(f"warning: (.*{reason}.*)", checked.stdout)
        expect(told, (reload.returncode, checked.returncode, told in reload.stderr, shown(None)), (1, 0, True, expired.der))


@check("the server name chooses as RFC 9525 says, whatever the key types are")
def _():
    key = rsa.generate_private_key(65537, 2048)
    all_of = [Certificate(ISSUER, lab.RELAY4, key=key), Certificate(ISSUER, subject="old.a.lab"),
              Certificate(ISSUER, "*.a.lab", "x*.c.lab", subject="common.lab"), Certificate(ISSUER, "other.lab", "Exact.a.lab"),
              Certificate(ISSUER, "*.b.lab", "rsa.lab", key=key), Certificate(ISSUER, "*.b.lab"),
              Certificate(ISSUER, subject="sip.lab")]
    ders = [one.der for one in all_of]
    use(*all_of)
    wait_until_shown("sip.lab", all_of[6])
    wanted = {"turn.a.lab": 2, "TURN.A.Lab": 2, "turn.a.lab.": 2, "old.a.lab": 2, "exact.a.lab": 3, "rsa.lab": 4, "sip.lab": 6,
              **dict.fromkeys((None, "a.lab", "x.y.a.lab", "xa.lab", "xy.c.lab", "common.lab"), 0)}
    for version in OLD, NEW:
        expect(version.name, {name: ders.index(shown(name, version)) for name in wanted}, wanted)
    expect("by key type", [ders.index(shown("x.b.lab", OLD, ciphers)) for ciphers in ("aRSA", "aECDSA")], [4, 5])


@check("status, reload and config check warn of each certificate that clients would refuse, and of no other")
def _():
    def made(issuer=ISSUER, **how):
        return Certificate(issuer, "relay.lab", **how)
    alone, crossed = made(), made(days=(-4.9, 1.1))
    stranger = Certificate(None, subject="stranger", extensions=[CA])
    alone.chain = alone.pem
    crossed.chain += Certificate(stranger, subject="root", key=ROOT.key, days=(-9, -1), extensions=[CA]).pem
    faulty = [
        ("for relay.lab has expired", made(days=(-9, -1))), ("is not valid before", made(days=(1, 9))),
        (f"for {lab.RELAY4} expires soon", Certificate(ISSUER, lab.RELAY4, days=(-5.1, 0.9))),
        ("an issuer of the certificate", made(Certificate(ROOT, subject="old", days=(-9, -2), extensions=[CA]))),
        ("self-signed", made(None, subject="relay")), ("without its issuer", alone),
        ("no valid chain", made(Certificate(stranger, subject="staging", extensions=[CA]))),
        ("subjectAltName", Certificate(ISSUER, subject="relay.lab")), ("subjectAltName", Certificate(ISSUER, "r*.a.lab")),
        *(("has a key", made(key=key)) for key in (rsa.generate_private_key(65537, 1024), ed25519.Ed25519PrivateKey.generate(),
                                                   ec.generate_private_key(ec.SECP521R1()))),
        ("SHA-1", with_sha1("relay.lab")), ("CA:TRUE", made(subject="relay", extensions=[CA])),
        ("not for TLS servers", made(extensions=[x509.ExtendedKeyUsage([x509.OID_CLIENT_AUTH])])),
        ("not for TLS servers", made(extensions=[x509.KeyUsage(False, True, *[False] * 7)])),
        ("stapling", made(extensions=[x509.TLSFeature([x509.TLSFeatureType.status_request])])),
        ("825 days", made(days=(-1, 900)))]
    usual = made(extensions=[x509.ExtendedKeyUsage([x509.OID_SERVER_AUTH]), x509.KeyUsage(True, *[False] * 8)])
    for batch in faulty[:9], faulty[9:]:
        reloaded = use(usual, crossed, made(ROOT), *(one for _, one in batch))
        checked, told = lab.relayctl("config", "check", CONFIG).stdout, warnings()
        for words, _ in batch:
            text = next((text for text in told if words in text), None)
            assert text and text in reloaded and text in checked, (words, told)
            told.remove(text)
        expect("further warnings", told, [])


@check("config check names a key that the unit would hide")
def _():
    use(Certificate(ISSUER, "relay.lab"))
    script = """exec 3<"$LAB_BIN/relayctl" && mount -t tmpfs none /home && cd "$LAB_DIR" && cp 0.key /home/ &&
        ln -sf /home/0.key 0.key && /proc/self/fd/3 config check $LAB_CONFIG"""
    said = subprocess.check_output(["unshare", "-m", "sh", "-c", script], text=True)
    (DIR / "0.key").unlink()
    assert "0.key is below /home" in said, said


@check("min-tls-version refuses older clients")
def _():
    for least, served in ("1.3", False), ("1.2", True):
        one = Certificate(ISSUER, "relay.lab")
        front_lab.configure(f"{FRONT}\nmin-tls-version = {least}\n{write(least, one)}")
        wait_until_shown(None, one)
        expect("TLS 1.2", shown(None, OLD), one.der if served else "TLSV1_ALERT_PROTOCOL_VERSION")


lab.run_checks()
