// SPDX-License-Identifier: BSD-3-Clause
// See coturn_keys.h.
#include "lib/config/coturn_keys.h"

#include "lib/config/typed.h"

#include <string.h>

static const struct {
	const char *names; // with blanks between them
	const char *ours, *reason;
} rows[] = {
	{"listening-ip", "[address] listen", NULL},
	{"relay-ip", "[address] relay", NULL},
	{"external-ip", "[address] external", NULL},
	{"listening-port", "[address] port", NULL},
	{"alt-listening-port aux-server", "[address] alternate-port", NULL},
	{"min-port max-port", "[address] relay-ports", NULL},
	{"realm", "[turn] realm", NULL},
	{"use-auth-secret", "[turn] auth = rest", NULL},
	{"lt-cred-mech", "[turn] auth = static", NULL},
	{"no-auth", "[turn] auth = open", NULL},
	{"static-auth-secret", "[turn] secret", NULL},
	{"user", "[turn] user", NULL},
	{"user-quota", "[turn] quota", NULL},
	{"total-quota", "[turn] total-quota", NULL},
	{"max-bps", "[turn] allocation-bandwidth", NULL},
	{"bps-capacity", "[turn] bandwidth", NULL},
	{"stun-only no-udp-relay", "[turn] enabled = no", NULL},
	{"no-udp", "[turn] udp = no", NULL},
	{"no-stun", "[turn] stun = no", NULL},
	{"max-allocate-lifetime", "[turn] max-lifetime", NULL},
	{"permission-lifetime", "[turn] permission-lifetime", NULL},
	{"channel-lifetime", "[turn] channel-lifetime", NULL},
	{"stale-nonce", "[turn] nonce-lifetime", NULL},
	{"rfc5766-channel-numbers", "[turn] channels", NULL},
	{"allocation-default-address-family keep-address-family", "[turn] default-family", NULL},
	{"alternate-server udp-alternate-server tcp-alternate-server tls-alternate-server",
		"[turn] alternate-server", NULL},
	{"allowed-peer-ip", "[peers] allow", NULL},
	{"denied-peer-ip", "[peers] deny", NULL},
	{"tls-listening-port alt-tls-listening-port no-tcp no-tls", "[front] port", NULL},
	{"cert pkey", "[front] certificate", NULL},
	{"pkey-pwd", "[front] key-password", NULL},
	{"no-tlsv1_2", "[front] min-tls-version", NULL},
	{"tcp-proxy-port", "[front] proxy", NULL},
	{"userdb db", "[turn] user", NULL},

	{"listening-device relay-device", NULL,
		"the relay is bound to addresses, not to a device: name the addresses with "
		"listening-ip"},
	{"relay-threads cpus ne sock-buf-size udp-recvmmsg udp-gso multiplex-peer "
	 "multiplex-peer-port multiplex-peer-max-peers udp-self-balance",
		NULL,
		"it tunes coturn's sockets and threads; the import chooses [dataplane] settings "
		"for this machine instead"},
	{"no-tcp-relay no-multicast-peers no-dtls no-cli no-software-attribute prod no-sslv2 "
	 "no-sslv3 no-tlsv1 no-tlsv1_1 no-loopback-peers no-auth-pings no-dynamic-ip-list "
	 "no-dynamic-realms drop-invalid-packets response-origin-only-with-rfc5780 stateless-nonce",
		NULL, "the relay always behaves this way"},
	{"fingerprint", NULL, "the relay adds FINGERPRINT to an answer only if the request has it"},
	{"stateless-nonce-secret", NULL, "the relay makes the keys of its nonces itself"},
	{"max-allocate-timeout", NULL, "a connection has a fixed time to allocate"},
	{"rfc5780 no-rfc5780", NULL,
		"the relay supports RFC 5780 if it has two listen addresses of one family"},
	{"stun-backward-compatibility no-stun-backward-compatibility rfc3489-compatibility", NULL,
		"only clients of RFC 3489 get answers in the format of RFC 3489"},
	{"secure-stun", NULL,
		"the relay answers STUN without credentials, or with no-stun not at all"},
	{"allow-loopback-peers server-relay", NULL,
		"a peer on this machine needs [peers] allow with its address, and a permission"},
	{"rest-api-separator", NULL, "the colon is the only separator in a user's name"},
	{"psql-userdb sql-userdb mysql-userdb mongo-userdb redis-userdb secret-key-file", NULL,
		"the import reads only SQLite databases: export the users to [turn] user-file, "
		"and copy the secrets into [turn] secret and the denied peers into [peers]"},
	{"redis-statsdb", NULL, "the relay keeps no records of calls"},
	{"prometheus prometheus-port prometheus-address prometheus-path prometheus-username-labels "
	 "prometheus-tls prometheus-cert prometheus-key",
		NULL, "relay-front serves metrics at [front] metrics, under different names"},
	{"verbose log-file no-stdout-log syslog syslog-facility simple-log log-min-level "
	 "new-log-timestamp new-log-timestamp-format log-binding drop-invalid-packets-log "
	 "udp-recvmmsg-log udp-sendmmsg-log",
		NULL, "the relay logs to the journal, and [node] log sets the log level"},
	{"daemon pidfile proc-user proc-group version", NULL, "systemd runs the daemons"},
	{"cli cli-ip cli-port cli-password cli-max-output-sessions web-admin web-admin-ip "
	 "web-admin-port web-admin-listen-on-workers drain-min-allocations",
		NULL, "relayctl administers the relay"},
	{"cipher-list dh-file dh566 dh1066 dh2066 ec-curve-name tlsv1 tlsv1_1 CA-file "
	 "raw-public-keys",
		NULL,
		"TLS has fixed ciphers and begins at version 1.2, and clients present no "
		"certificates"},
	{"unauthorized-ratelimit unauthorized-ratelimit-rps", NULL,
		"[guard] limits the replies to unauthenticated senders"},
	{"dtls oauth server-name mobility acme-redirect check-origin-consistency "
	 "software-attribute include-reason-string respond-http-unsupported",
		NULL, "the relay does not have this feature"},
};

size_t coturn_key_find(const char *line, size_t length, struct coturn_key *out)
{
	size_t typed = 0;
	while (typed < length && line[typed] != '=' && line[typed] != ' ' && line[typed] != '\t')
		typed++;
	for (size_t i = 0; typed < 2 * COTURN_NAME_SIZE && i < sizeof(rows) / sizeof(*rows); i++)
		for (const char *name = rows[i].names; *name != 0; name += *name == ' ') {
			const size_t size = strcspn(name, " ");
			*out = (struct coturn_key){.ours = rows[i].ours, .reason = rows[i].reason};
			memcpy(out->name, name, size);
			if (typed_same_name(out->name, line, typed))
				return typed;
			name += size;
		}
	return 0;
}
