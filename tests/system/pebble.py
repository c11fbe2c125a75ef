# SPDX-License-Identifier: BSD-3-Clause
"""Pebble, the ACME server for tests, with a DNS server that gives one address for each name. It really sends its challenges."""
import contextlib
import http.client
import json
import os
import socket
import ssl
import subprocess
import time

import authority

PORT, MANAGEMENT, DNS, DNS_MANAGEMENT = 14000, 15000, 8053, 8055
DAY = 86400


class Pebble:
    """Serves at `address`, with a certificate of authority.ROOT. All names lead to `target`. Its certificates last for `lifetime`
    seconds. Make it within the network namespace that has the address."""

    def __init__(self, folder, address, target, lifetime=90 * DAY):
        self.url, self.log, self.processes = f"https://{address}:{PORT}/dir", folder / "pebble.log", []
        authority.Certificate(authority.ISSUER, address).write(folder / "pebble.crt", folder / "pebble.key")
        (folder / "pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": f"{address}:{PORT}", "managementListenAddress": f"{address}:{MANAGEMENT}", "httpPort": 80,
            "tlsPort": 443, "certificate": f"{folder}/pebble.crt", "privateKey": f"{folder}/pebble.key",
            "certificateValidityPeriod": lifetime}}))
        try:
            self.spawn("pebble-challtestsrv", "-defaultIPv4", target, "-defaultIPv6", "", "-dns01", f"{address}:{DNS}",
                       "-http01", "", "-https01", "", "-tlsalpn01", "", "-management", f"{address}:{DNS_MANAGEMENT}")
            self.spawn("pebble", "-config", folder / "pebble.json", "-dnsserver", f"{address}:{DNS}")
            for port in DNS, PORT, MANAGEMENT:
                self.wait_for_port(address, port)
            with contextlib.closing(http.client.HTTPSConnection(address, MANAGEMENT, context=authority.trusting())) as asked:
                asked.request("GET", "/roots/0")
                self.root = asked.getresponse().read().decode()
        except BaseException:
            self.close()
            raise

    def spawn(self, *command):
        # Without these, Pebble would draw its pauses, the nonces that it refuses, and the orders that need no challenge.
        # It still skips the challenge of a proven name in one of 100 orders.
        fixed = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}
        with open(self.log, "ab") as log:
            self.processes.append(subprocess.Popen(command, env={"PATH": os.environ["PATH"], **fixed}, stdin=subprocess.DEVNULL,
                                                   stdout=log, stderr=log))

    def wait_for_port(self, address, port):
        end = time.monotonic() + 120
        while True:
            with contextlib.suppress(OSError), socket.create_connection((address, port), 10):
                return
            assert time.monotonic() < end and all(one.poll() is None for one in self.processes), self.log.read_text()
            time.sleep(0.1)

    def issued(self):
        return self.log.read_text().count("Issued certificate serial")

    def trusting(self):
        """Returns a client's context that trusts only Pebble's certificates, and checks the name."""
        return ssl.create_default_context(cadata=self.root)

    def served(self, address, name):
        """Returns the serial number of the certificate at port 443, or None if a client refuses it."""
        with contextlib.suppress(OSError), socket.create_connection((address, 443), 60) as tcp:
            with self.trusting().wrap_socket(tcp, server_hostname=name) as tls:
                return tls.getpeercert()["serialNumber"]
        return None

    def close(self):
        for one in self.processes:
            one.kill()
            one.wait()
