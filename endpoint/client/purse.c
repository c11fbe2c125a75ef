// SPDX-License-Identifier: BSD-3-Clause
// See purse.h.
#include "endpoint/client/purse.h"

#include "lib/file/file.h"
#include "endpoint/client/operation.h"
#include "endpoint/messages/route.h"
#include "endpoint/tokens.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { PURSE_MAX = 1024 * 1024 };

static int take(struct operation *op, char *text, struct endpoint_token *out)
{
	const char *path = op->settings.tokens;
	size_t size;

	int result = file_read(path, text, PURSE_MAX, &size);
	if (result != 0)
		return operation_fail(op, result, "cannot read %s: %s", path, strerror(-result));
	result = endpoint_tokens_next(text, &size, 0, out);
	if (result == -ENOENT)
		return operation_fail(op, result, "%s is empty: all tokens are spent", path);
	if (result != 0)
		return operation_fail(op, result, "%s is no file of tokens", path);
	result = file_replace(path, text, size, 0600);
	if (result != 0) {
		sodium_memzero(out, sizeof(*out));
		return operation_fail(op, result, "cannot write %s: %s; no token is taken", path,
			strerror(-result));
	}
	return 0;
}

bool purse_take(void *context, struct endpoint_token *out)
{
	char *text = malloc(PURSE_MAX);
	if (text == NULL)
		return false;
	int result = take(context, text, out);
	sodium_memzero(text, PURSE_MAX);
	free(text);
	return result == 0;
}

// Returns true if `relay` is the result of looking up `known`.
static bool was_found(const struct operation_relay *known, const struct phone_relay *relay)
{
	const struct endpoint_transport *wanted = &relay->addresses[0];
	for (size_t i = 0; i < known->found.address_count; i++) {
		const struct endpoint_transport *at = &known->found.addresses[i];
		if (at->family == wanted->family && at->port == wanted->port &&
			memcmp(at->address, wanted->address, sizeof(at->address)) == 0)
			return true;
	}
	return false;
}

// The contact's card may name one of our own relays.
static bool is_own(const struct operation *op, const struct phone_relay *relay)
{
	for (size_t own = 0; own < OPERATION_ITS; own++) {
		if (was_found(&op->relays[own], relay))
			return true;
		for (size_t its = 0; its < op->contact.relay_count; its++)
			if (was_found(&op->relays[OPERATION_ITS + its], relay) &&
				route_same_relay(&op->relays[own].card, &op->contact.relays[its]))
				return true;
	}
	return false;
}

bool purse_take_at(void *context, const struct phone_relay *relay, struct endpoint_token *out)
{
	struct operation *op = context;
	if (op->self.relay_count == 0 || is_own(op, relay))
		return purse_take(op, out);
	operation_warn(op,
		"the contact's relay wants a token, but tokens are spent only at your own relay: "
		"if they are for the contact's relay, note it with relaycall id --second-relay");
	return false;
}
