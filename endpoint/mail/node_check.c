// SPDX-License-Identifier: BSD-3-Clause
// See node_check.h.
#include "endpoint/mail/node_check.h"

#include "lib/crypto/derive.h"
#include "lib/wire/services.h"

#include <sodium.h>

#include <stdio.h>
#include <string.h>
#include <time.h>

static bool fail(struct node_check *out, enum https_trouble trouble, const char *text)
{
	out->trouble = trouble;
	out->text = text;
	return false;
}

static bool is_genuine(struct node_check *check, const struct services_node *node, uint32_t now)
{
	uint8_t hash[sizeof(check->proven)];

	DERIVE(hash, sizeof(hash), "Blindrelay proven node", {check->relay_key, SERVICES_KEY_SIZE},
		{check->tls_key, SERVICES_KEY_SIZE}, {node->tls_key, SERVICES_KEY_SIZE},
		{node->signer, SERVICES_KEY_SIZE}, {node->signature, crypto_sign_BYTES},
		{&node->valid_until, sizeof(node->valid_until)});
	if (memcmp(hash, check->proven, sizeof(hash)) == 0)
		return now < node->valid_until;
	if (!services_node_genuine(node, check->relay_key, check->tls_key, now))
		return false;
	memcpy(check->proven, hash, sizeof(hash));
	return true;
}

bool node_check(struct node_check *out, const struct endpoint_contact_relay *relay,
	const uint8_t *body, size_t size, const uint8_t *tls_key)
{
	struct services_node node;

	if (services_node_parse(body, size, &node) != 0)
		return fail(out, HTTPS_NO_SERVICES,
			"the relay does not store messages for offline users");
	memcpy(out->tls_key, tls_key != NULL ? tls_key : node.tls_key, sizeof(out->tls_key));
	if (relay->has_key)
		memcpy(out->relay_key, relay->key, ENDPOINT_KEY_SIZE);
	else if (crypto_sign_ed25519_pk_to_curve25519(out->relay_key, node.signer) != 0)
		return fail(out, HTTPS_STRANGER, NODE_CHECK_OTHER_KEY);
	if (is_genuine(out, &node, (uint32_t)time(NULL)))
		return true;
	if (is_genuine(out, &node, node.time))
		return fail(out, HTTPS_CLOCK,
			"the clock of this machine differs by days from the relay's: correct the "
			"clock");
	return fail(out, HTTPS_STRANGER, NODE_CHECK_OTHER_KEY);
}

const char *node_check_format_address(
	char out[static NODE_CHECK_PLACE_SIZE], const char *address, const char *place)
{
	const char *port = strrchr(place, ':');

	out[0] = 0;
	if (address != NULL && port != NULL)
		snprintf(out, NODE_CHECK_PLACE_SIZE,
			strchr(address, ':') != NULL ? "[%.45s]%.6s" : "%.45s%.6s", address, port);
	return out;
}
