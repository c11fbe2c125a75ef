# SPDX-License-Identifier: BSD-3-Clause
"""Certificates for tests: a root, an intermediate, and server certificates with chosen faults."""
import datetime
import ipaddress
import pathlib
import ssl

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

PEM = serialization.Encoding.PEM
CA = x509.BasicConstraints(True, None)


class Certificate:
    """issuer None: self-signed. days: when it begins and ends, from now. `chain` leaves the root out."""

    def __init__(self, issuer, *names, subject=None, days=(-1, 89), key=None, extensions=()):
        self.key = key or ec.generate_private_key(ec.SECP256R1())
        self.subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, subject)] if subject else [])
        self.issuer, signer, now = issuer, issuer or self, datetime.datetime.now(datetime.timezone.utc).replace(tzinfo=None)
        builder = x509.CertificateBuilder(signer.subject, self.subject, self.key.public_key(), x509.random_serial_number(),
                                          *(now + datetime.timedelta(days=day) for day in days))
        if names:
            builder = builder.add_extension(x509.SubjectAlternativeName(
                x509.IPAddress(ipaddress.ip_address(name)) if name[0].isdigit() else x509.DNSName(name) for name in names),
                not subject)
        for extension in extensions:
            builder = builder.add_extension(extension, extension is CA)
        signed = builder.sign(signer.key, hashes.SHA256())
        self.der, self.pem = signed.public_bytes(serialization.Encoding.DER), signed.public_bytes(PEM)
        self.chain = self.pem + (issuer.chain if issuer and issuer.issuer else b"")
        self.key_pem = self.key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())

    def write(self, chain, key):
        """Returns the line for [front]."""
        pathlib.Path(chain).write_bytes(self.chain)
        pathlib.Path(key).write_bytes(self.key_pem)
        return f"certificate = {chain} {key}"


ROOT = Certificate(None, subject="root", days=(-9999, 9999), extensions=[CA])
ISSUER = Certificate(ROOT, subject="issuer", days=(-9999, 999), extensions=[CA])


def trusting():
    """Returns a client's context that trusts only ROOT, and checks the name."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=ROOT.der)
    return context
