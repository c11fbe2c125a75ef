# SPDX-License-Identifier: BSD-3-Clause
"""A collector of journals: systemd-journal-remote with TLS.

Debian's build checks no client certificate. For that, socat takes the TLS connections in front of it.
"""
import json
import pathlib
import subprocess
import tempfile

import authority


class Collector:
    def __init__(self, folder, address, port, issuer=authority.ISSUER, name=None, checks_clients=False):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=folder))
        self.url = f"https://{address}:{port}"
        authority.Certificate(issuer, name or address, subject="logs").write(self.folder / "chain", self.folder / "key")
        (self.folder / "key").chmod(0o600)
        (self.folder / "root").write_bytes(authority.ROOT.pem)
        remote = ["/lib/systemd/systemd-journal-remote", "--split-mode=none", f"--output={self.folder}/all.journal"]
        commands = [[*remote, f"--listen-https={address}:{port}", f"--cert={self.folder}/chain", f"--key={self.folder}/key"]]
        if checks_clients:
            commands = [[*remote, f"--listen-http=127.0.0.1:{port + 1}"],
                        ["socat", f"OPENSSL-LISTEN:{port},bind={address},reuseaddr,fork,cert=chain,key=key,cafile=root",
                         f"TCP:127.0.0.1:{port + 1},retry=20"]]
        self.processes = [subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL) for command in commands]
        self.port = port

    def listens(self):
        return subprocess.check_output(["ss", "-Hltn", f"sport = :{self.port}"]) != b""

    def entries(self, *options):
        said = subprocess.run(["journalctl", "-q", "--all", "-o", "json", "-D", self.folder, *options], text=True,
                              capture_output=True, check=False)
        return [json.loads(line) for line in said.stdout.splitlines()]

    def actions(self):
        return [entry["RELAYCTL_ACTION"] for entry in self.entries("-t", "relayctl")]

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()


def client_files():
    """Returns the appliance's files for a collector that checks clients."""
    client = authority.Certificate(authority.ISSUER, subject="relay1")
    return {"journal-ca.pem": authority.ROOT.pem.decode(), "journal-cert.pem": client.chain.decode(),
            "journal-key.pem": client.key_pem.decode()}
