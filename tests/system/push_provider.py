# SPDX-License-Identifier: BSD-3-Clause
"""Imitates Web Push (RFC 8030, 8291, 8292), APNs and FCM from their documentation, by HTTP/2. A request that breaks their
rules gets 400 and a line in `faults`. A test scripts the errors of a device in its `answers`.

A platform may also accept a push and hold it back. For a device that is `asleep`, that is a fault, too.
Only behind FCM, where no sender can recognise an iPhone, such a push goes to `dropped`. The sources:

    Doze; priority 5 for iPhones   Firebase, cloud-messaging/customize-messages/setting-message-priority
    Doze for Chrome                measured in github.com/horang-labs/tessera/issues/318
    collapsible messages           Firebase, cloud-messaging/throttling-and-quotas; assumed for Chrome's Topic, too
    defaults of the apns block     FCM's HTTP v1 reference, ApnsConfig
    background pushes              Apple, "Pushing Background Updates to Your App"
    environments                   Apple's description of BadDeviceToken
    VAPID's sub                    github.com/web-push-libs/web-push/issues/947, alphastorm/omp-session-gateway/issues/173
    silent pushes                  WebKit, maxSilentPushCount and PushService::incrementSilentPushCount
    406                            Microsoft's table of WNS response codes. It gives no rate, so that is ours
"""
import base64
import collections
import contextlib
import json
import os
import re
import socket
import ssl
import threading
import time
import traceback
import urllib.parse

import h2.config
import h2.connection
import h2.events
import h2.exceptions
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

import authority
import lab

TEAM, KEY_ID, TOPIC, PROJECT = "TEAM123456", "KEY1234567", "org.example.chat", "example-chat"
EMAIL, CONTACT = "push@example.org", "mailto:admin@example.org"
HANG, RESET = (None, {}, b""), (0, {}, b"")
Push = collections.namedtuple("Push", "payload headers body time")


def b64(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def unb64(text):
    return base64.urlsafe_b64decode(text + "==")


def point(key):
    return key.public_key().public_bytes(serialization.Encoding.X962, serialization.PublicFormat.UncompressedPoint)


def public(data):
    return ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), data)


def pem(key):
    return key.private_bytes(authority.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()).decode()


def verified(token, key):
    """Returns the header and the claims of a JWT."""
    signed = token.rpartition(".")[0].encode()
    header, claims, signature = map(unb64, token.split("."))
    if json.loads(header)["alg"] == "RS256":
        key.verify(signature, signed, padding.PKCS1v15(), hashes.SHA256())
    else:
        assert json.loads(header)["alg"] == "ES256" and len(signature) == 64
        halves = int.from_bytes(signature[:32], "big"), int.from_bytes(signature[32:], "big")
        key.verify(utils.encode_dss_signature(*halves), signed, ec.ECDSA(hashes.SHA256()))
    return json.loads(header), json.loads(claims)


def error(platform, status, reason="", after=None):
    details = [{"@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": reason}] * bool(reason)
    body = {"apns": {"reason": reason}, "fcm": {"error": {"code": status, "details": details}},
            "web": {"reason": reason} if reason else {}}[platform]
    return status, {"retry-after": str(after)} if after else {}, json.dumps(body).encode()


class Device:
    """vapid: the only key that may push to it; None: any. system: "android", "iphone", "safari", "edge" or None."""

    def __init__(self, provider, platform, vapid=None, url=None, system=None, **more):
        self.system, self.asleep, self.dropped = system, False, []
        self.background, self.collapsible_full_at, self.throttled_until, self.silent = [], 0, 0, 0
        self.name, self.auth, self.key = os.urandom(32).hex(), os.urandom(16), ec.generate_private_key(ec.SECP256R1())
        self.pushes, self.answers, self.vapid, self.provider = [], [], vapid, provider
        self.subscription = more | {
            "web": {"endpoint": f"{url or provider.url}/web/{self.name}", "expirationTime": None,
                    "keys": {"p256dh": b64(point(self.key)), "auth": b64(self.auth)}},
            "apns": {"apns": self.name, "topic": TOPIC}, "fcm": {"fcm": self.name, "project": PROJECT}}[platform]
        provider.devices[self.name] = self

    def decrypt(self, body):
        salt, size, sender, record = body[:16], int.from_bytes(body[16:20], "big"), body[21:86], body[86:]
        assert body[20] == 65 and size > len(record)
        shared = self.key.exchange(ec.ECDH(), public(sender))
        secret = HKDF(hashes.SHA256(), 32, self.auth, b"WebPush: info\0" + point(self.key) + sender).derive(shared)
        key, nonce = (HKDF(hashes.SHA256(), length, salt, b"Content-Encoding: %s\0" % label).derive(secret)
                      for length, label in ((16, b"aes128gcm"), (12, b"nonce")))
        plain = AESGCM(key).decrypt(nonce, record, None).rstrip(b"\0")
        assert plain[-1] == 2
        return plain[:-1].decode()

    def reach_android(self, priority, collapses):
        now = self.provider.now()
        assert priority == "high" or not self.asleep, "Doze defers a push of normal priority"
        if collapses:
            self.collapsible_full_at = max(self.collapsible_full_at, now) + 180
            assert self.collapsible_full_at <= now + 20 * 180, "FCM delays a collapsible message"

    def reach_iphone(self, headers, aps):
        """Returns False if iOS holds the push back. Such a push counts, too."""
        kind, now = headers["apns-push-type"], self.provider.now()
        assert headers["apns-priority"] == {"background": "5", "alert": "10", "voip": "10"}[kind]
        assert (aps == {"content-available": 1}) == (kind == "background") and ("alert" in aps) == (kind == "alert")
        assert int(headers["apns-expiration"]) > now
        if kind == "background" and self.asleep:
            self.background = [then for then in self.background if then > now - 3600] + [now]
            return len(self.background) <= 3
        return True

    def refusal_of_browser(self, subject):
        """Returns the error with which the browser's push service answers, or None."""
        now = self.provider.now()
        if self.system == "safari":
            if not re.fullmatch(r"(mailto:.+@|https://)[\w.-]+\.(?!invalid\b)[a-z]+(/.*)?", subject):
                return error("web", 403, "BadJwtToken")
            return error("web", 410) if self.silent >= 3 else None
        assert subject == CONTACT
        if self.system == "edge":
            if now < self.throttled_until:
                return error("web", 406, after=int(self.throttled_until - now) + 1)
            self.throttled_until = now + 300
        return None

    def next(self):
        """Waits for a push, and removes it."""
        lab.wait_for(lambda: self.pushes or self.provider.faults, 10, "a push")
        lab.expect("faults", self.provider.faults, [])
        return self.pushes.pop(0)


def tls_context(folder, *names):
    files = folder / "provider.pem", folder / "provider.key"
    authority.Certificate(authority.ISSUER, *names, days=(-9999, 365)).write(*files)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*files)
    return context


def listen(address, port, serve):
    """Calls serve with each connection, on a thread of its own."""
    listener = socket.create_server((address, port), family=socket.AF_INET6 if ":" in address else socket.AF_INET)

    def accept():
        while True:
            threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()
    threading.Thread(target=accept, daemon=True).start()


class Provider:
    def __init__(self, folder, address, port=443):
        self.url, self.devices, self.faults, self.bearers, self.ahead = f"https://{address}", {}, [], {}, 0
        self.url += f":{port}" * (port != 443)
        self.login_answers = []
        self.apple, self.google = ec.generate_private_key(ec.SECP256R1()), rsa.generate_private_key(65537, 2048)
        self.context = tls_context(folder, address)
        self.context.set_alpn_protocols(["h2"])
        (folder / "ca.pem").write_bytes(authority.ROOT.pem)
        (folder / "apns.p8").write_text("\ufeff" + pem(self.apple), "utf-8", newline="\r\n")
        (folder / "fcm.json").write_text(json.dumps({
            "type": "service_account", "project_id": PROJECT, "private_key_id": "1", "private_key": pem(self.google),
            "client_email": EMAIL, "token_uri": self.url + "/token"}))
        self.lines = (f"[push]\nenabled = yes\ncontact = {CONTACT}\nca = {folder}/ca.pem\n"
                      f"apns-url = {self.url}\nfcm-url = {self.url}\n")
        self.key_lines = f"apns = {TEAM} {KEY_ID} {folder}/apns.p8 org.example.other {TOPIC}\nfcm = {folder}/fcm.json\n"
        listen(address, port, self.serve)

    def now(self):
        return time.time() + self.ahead

    def serve(self, plain):
        http, requests = h2.connection.H2Connection(h2.config.H2Configuration(False, "utf-8")), {}
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError, h2.exceptions.H2Error), self.context.wrap_socket(plain, server_side=True) as sock:
            http.initiate_connection()
            while data := sock.recv(65536):
                for event in http.receive_data(data):
                    if isinstance(event, h2.events.RequestReceived):
                        requests[event.stream_id] = [dict(event.headers), b""]
                    elif isinstance(event, h2.events.DataReceived):
                        requests[event.stream_id][1] += event.data
                        http.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                    elif isinstance(event, h2.events.StreamEnded):
                        status, headers, body = self.answer(*requests.pop(event.stream_id))
                        if status == 0:
                            http.reset_stream(event.stream_id, 2)
                        elif status:
                            http.send_headers(event.stream_id, [(":status", str(status)), *headers.items()])
                            http.send_data(event.stream_id, body, end_stream=True)
                sock.sendall(http.data_to_send())

    def answer(self, headers, body):
        try:
            assert headers[":method"] == "POST" and len(body) <= 4096
            routes = {"web": self.web, "3": self.apns, "v1": self.fcm, "token": self.login}
            return routes[headers[":path"].split("/")[1]](headers, body)
        except Exception:
            self.faults.append(traceback.format_exc())
            return 400, {}, b""

    def deliver(self, device, payload, headers, body, status):
        assert re.fullmatch("[0-9a-f]{32}", payload)
        answer = device.answers.pop(0) if device.answers else (status, {}, b"")
        device.pushes.append(Push(payload, headers, body, self.now()))
        return answer

    def web(self, headers, body):
        device = self.devices[headers[":path"].removeprefix("/web/")]
        token, key = re.fullmatch(r"vapid t=([\w.-]+), *k=([\w-]+)", headers["authorization"]).groups()
        claims = verified(token, public(unb64(key)))[1]
        assert claims["aud"] == "https://" + headers[":authority"]
        assert 0 < claims["exp"] - self.now() <= 86400 and unb64(key) != body[21:86]
        assert headers["ttl"].isdigit() and headers["content-encoding"] == "aes128gcm"
        assert headers["urgency"] in ("very-low", "low", "normal", "high")
        assert re.fullmatch(r"[\w-]{0,32}", headers.get("topic", ""))
        if device.vapid not in (None, key):
            return error("web", 403, "VapidPkHashMismatch" * (device.system == "safari"))
        if refusal := device.refusal_of_browser(claims.get("sub", "")):
            return refusal
        if device.system == "android":
            device.reach_android(headers["urgency"], "topic" in headers)
        return self.deliver(device, device.decrypt(body), headers, body, 201)

    def apns(self, headers, body):
        header, claims = verified(headers["authorization"].removeprefix("bearer "), self.apple.public_key())
        kind, message = headers["apns-push-type"], json.loads(body)
        assert (header["kid"], claims["iss"]) == (KEY_ID, TEAM) and -60 < self.now() - claims["iat"] < 3600
        assert headers["apns-topic"] == TOPIC + ".voip" * (kind == "voip")
        device = self.devices.get(headers[":path"].removeprefix("/3/device/"))
        if not device:  # each Provider is one environment
            return error("apns", 400, "BadDeviceToken")
        assert device.reach_iphone(headers, message["aps"]), "iOS holds back the fourth background push of an hour"
        return self.deliver(device, message["w"], headers, message, 200)

    def login(self, headers, body):
        form = dict(urllib.parse.parse_qsl(body.decode()))
        claims = verified(form["assertion"], self.google.public_key())[1]
        assert headers["content-type"] == "application/x-www-form-urlencoded"
        assert form["grant_type"] == "urn:ietf:params:oauth:grant-type:jwt-bearer"
        assert (claims["iss"], claims["aud"]) == (EMAIL, self.url + "/token")
        assert self.now() < claims["exp"] <= claims["iat"] + 3600
        assert claims["scope"] == "https://www.googleapis.com/auth/firebase.messaging"
        if self.login_answers:
            return self.login_answers.pop(0)
        bearer = b64(os.urandom(768))
        self.bearers["Bearer " + bearer] = self.now() + 3599
        return 200, {}, json.dumps({"access_token": bearer, "expires_in": 3599, "token_type": "Bearer"}).encode()

    def fcm(self, headers, body):
        message = json.loads(body)["message"]
        assert headers[":path"] == f"/v1/projects/{PROJECT}/messages:send" and headers["content-type"] == "application/json"
        assert self.bearers[headers["authorization"]] > self.now() and set(message) - {"apns"} == {"token", "data", "android"}
        device, android, apns = self.devices[message["token"]], message["android"], message.get("apns", {})
        assert android["priority"] == "high" and re.fullmatch(r"\d+s", android["ttl"])
        assert all(isinstance(value, str) for value in apns.get("headers", {}).values())
        if device.system == "iphone":
            aps = apns.get("payload", {}).get("aps", {})
            if "alert" not in aps and apns.get("headers", {}).get("apns-priority", "10") != "5":
                return error("fcm", 400, "INVALID_ARGUMENT")
            if not device.reach_iphone(apns["headers"], aps):
                device.dropped.append(message)
                return 200, {}, b""
        else:
            device.reach_android(android["priority"], "collapse_key" in android)
        return self.deliver(device, message["data"]["w"], headers, message, 200)
