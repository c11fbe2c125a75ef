// SPDX-License-Identifier: BSD-3-Clause
// The checks of the connection and of the allocation (RFC 8656 7, 9). See outside.h.
#include "controlplane/relayctl/outside.h"

#include "lib/net/address_text.h"

#include <sodium.h>

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
	REQUEST_SIZE = 1280,
	CHALLENGES_MAX = 3,
	REDIRECTS_MAX = 2, // from a site's entrance to a machine, and from a full one to another
};

bool outside_tell(
	const struct outside *test, const char *check, const char *cause, const char *format, ...)
{
	char text[OUTSIDE_TEXT_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	// The server chooses the names in its certificate.
	for (char *c = text; *c != 0; c++)
		if (!isprint((unsigned char)*c))
			*c = '?';
	test->tell(test, check, cause, text);
	return cause == NULL;
}

// ---- requests ----

// Returns 0 with a response in *answer, or a negative errno.
static int exchange(struct outside *test, struct turn_request request, struct stun_message *answer)
{
	uint8_t bytes[REQUEST_SIZE], transaction[STUN_TRANSACTION_LENGTH];
	struct stun_message sent;
	int rc = -ETIMEDOUT;

	randombytes_buf(transaction, sizeof(transaction));
	request.transaction = transaction;
	const size_t length =
		turn_request_write(bytes, sizeof(bytes), &request, &test->credentials);
	if (stun_parse(bytes, length, &sent) != 0)
		return -EMSGSIZE;
	for (unsigned tries = 0; tries < OUTSIDE_TRIES && rc == -ETIMEDOUT; tries++) {
		const bool sends = tries == 0 || test->server.transport == SERVER_UDP;
		rc = sends ? outside_link_send(&test->link, bytes, length) : 0;
		if (rc == 0)
			rc = outside_link_receive(&test->link, sent.method, transaction, answer);
	}
	return rc;
}

// Sends a request, and answers its challenges. Returns 0, a STUN error code or a negative errno.
static int ask(struct outside *test, struct turn_request request, struct stun_message *answer)
{
	for (unsigned challenges = 0;; challenges++) {
		const int rc = exchange(test, request, answer);
		if (rc != 0 || answer->class == STUN_SUCCESS)
			return rc;
		const unsigned code = turn_request_error(answer);
		const bool is_challenge =
			code == 438 || (code == 401 && test->credentials.nonce_length == 0);
		if (!is_challenge || test->user == NULL || challenges == CHALLENGES_MAX ||
			!turn_request_take_challenge(
				&test->credentials, test->password, test->realm, answer))
			return code != 0 ? (int)code : -EBADMSG;
	}
}

static bool read_address(const struct stun_message *m, uint16_t type, struct net_endpoint *out)
{
	struct stun_attribute a;

	return stun_find(m, type, &a) &&
	       (type == STUN_ALTERNATE_SERVER ? stun_read_address(&a, out)
					      : stun_read_xor_address(m, &a, out)) == 0;
}

// ---- causes ----

static void explain_connection(const struct outside *test, int error, bool is_connected)
{
	const bool is_udp = test->server.transport == SERVER_UDP;
	const char *protocol = is_udp ? "UDP" : "TCP";
	const unsigned port = test->at.port;

	if (error == -ECONNREFUSED)
		outside_tell(test, "connection", "refused",
			"%s port %u is closed: check that %s, and that no firewall rejects the "
			"port",
			protocol, port,
			is_udp ? "the relay runs with this [address] port"
			       : "[front] is enabled and has this port");
	else if (error == -EPROTO)
		outside_tell(test, "connection", "handshake",
			"the TLS handshake fails (%s): check which program has TCP port %u, and "
			"whether \"relayctl guard\" blocks this machine",
			gnutls_strerror(test->link.tls_error), port);
	else if (is_connected && !is_udp)
		outside_tell(test, "connection", "not_turn",
			"TCP port %u accepts the connection, but does not answer TURN: check which "
			"program has the port, and whether \"relayctl guard\" blocks this machine",
			port);
	else
		outside_tell(test, "connection", "no_answer",
			"%s port %u does not answer (%s): open it in the firewalls of both sides. "
			"If "
			"it is open, compare this address with DNS and with [address] external",
			protocol, port, strerror(-error));
}

// A time-limited credential begins with its expiry and a colon.
static bool has_expired(const char *user)
{
	char *end;
	const long long expiry = strtoll(user, &end, 10);

	return end != user && *end == ':' && expiry < time(NULL);
}

static void explain_refusal(const struct outside *test, int code)
{
	const char *cause = "turn_error", *text = "see \"relayctl status\" on the relay";

	if (code == 401 && test->user == NULL) {
		cause = "no_credential";
		text = "it needs a credential; add --user and --password from \"relayctl "
		       "credential\"";
	} else if (code == 401 && has_expired(test->user)) {
		cause = "expired_credential";
		text = "the credential has expired; make another with \"relayctl credential\"";
	} else if (code == 401) {
		cause = "wrong_credential";
		text = "the credential is wrong; compare the secret and the clock of the relay "
		       "with "
		       "those of the credential's maker";
	} else if (code == 403) {
		cause = "blocked";
		text = "the user or its tenant is blocked; see \"relayctl guard users\"";
	} else if (code == 486 || code == 508) {
		cause = "full";
		text = "it drains or has reached a limit; \"relayctl status\" names which";
	}
	outside_tell(test, "allocation", cause, "the relay answers with error %d: %s", code, text);
}

// ---- the checks ----

static void check_relaying(struct outside *test)
{
	char text[NET_ADDRESS_TEXT_SIZE];
	struct stun_message answer;
	const int rc = ask(test,
		(struct turn_request){.step = TURN_STEP_BIND, .peer = &test->mapped}, &answer);

	if (rc == 0)
		outside_check_relayed(test);
	else if (rc == 403)
		outside_tell(test, "relayed port", "peer_denied",
			"the relay sees this machine as %s, and refuses that peer: test from a "
			"public "
			"address, or check [peers]. If it is a proxy's address, set [front] proxy",
			net_address_format(&test->mapped.address, text));
	else
		outside_tell(test, "relayed port", "turn_error",
			"the relay grants no permission for a peer: see \"relayctl status\" there");
}

// Returns true if the relay has redirected the client to *next.
static bool check_allocation(struct outside *test, struct net_endpoint *next)
{
	const struct turn_request allocate = {.step = TURN_STEP_ALLOCATE,
		.family =
			test->at.address.family == NET_IPV6 ? STUN_FAMILY_IPV6 : STUN_FAMILY_IPV4};
	char text[NET_ENDPOINT_TEXT_SIZE];
	struct stun_message answer;
	int rc = ask(test, allocate, &answer);

	if (rc == 0 && !(read_address(&answer, STUN_XOR_RELAYED_ADDRESS, &test->relayed) &&
			       read_address(&answer, STUN_XOR_MAPPED_ADDRESS, &test->mapped)))
		rc = -EBADMSG;
	if (rc < 0) {
		explain_connection(test, rc, true);
		return false;
	}
	outside_tell(test, "connection", NULL, "the relay answers");
	if (test->server.transport == SERVER_TLS)
		outside_check_certificate(test);
	if (rc == 300 && read_address(&answer, STUN_ALTERNATE_SERVER, next))
		return outside_tell(test, "allocation", NULL, "the relay redirects to %s",
			net_endpoint_format(next, text));
	if (rc > 0) {
		explain_refusal(test, rc);
		return false;
	}
	outside_tell(test, "allocation", NULL, "the relayed address is %s",
		net_endpoint_format(&test->relayed, text));
	check_relaying(test);
	ask(test, (struct turn_request){.step = TURN_STEP_DELETE}, &answer);
	return false;
}

void outside_run(struct outside *test)
{
	for (unsigned redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
		struct net_endpoint next;
		test->credentials = (struct turn_credentials){.user = test->user};
		const int rc = outside_link_open(&test->link, &test->server, &test->at);
		if (rc < 0)
			explain_connection(test, rc, false);
		const bool is_redirected = rc == 0 && check_allocation(test, &next);
		outside_link_close(&test->link);
		sodium_memzero(&test->credentials, sizeof(test->credentials));
		if (!is_redirected)
			return;
		test->at = next;
	}
	outside_tell(test, "allocation", "redirect_loop",
		"each server redirects to another: check [turn] alternate-server on them");
}
