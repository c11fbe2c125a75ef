// SPDX-License-Identifier: BSD-3-Clause
// See token_file.h.
#include "endpoint/client/relay/token_file.h"

#include "lib/file/file.h"
#include "endpoint/client/base/call_loop.h"
#include "endpoint/contact/contact_address.h"
#include "endpoint/tokens.h"
#include "endpoint/account/contacts.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <stdio.h>

enum { TOKEN_FILE_MAX = 1024 * 1024 };

// Returns true if the token may go to this kind of relay. A token does not name its relay, so we
// note the keys of those that our own relays were shown.
static bool may_show(struct operation *op, const struct endpoint_token *token, bool is_foreign)
{
	char key_id[MARK_VALUE_SIZE];
	struct reason why;
	const struct contacts *book;

	if (op->self.relay_count == 0)
		return true;
	if (operation_contacts(op, &book) != BR_OK)
		return !is_foreign;
	snprintf(key_id, sizeof(key_id), "%u", token->key_id);
	const bool is_ours = marks_has(&book->marks, MARK_TOKEN, key_id);
	contacts_release(book);
	if (is_foreign) // a silent relay could not ask for one
		return !is_ours && !op->relays[0].silent && !op->relays[1].silent;
	if (!is_ours && contacts_note_token(op->contacts, key_id, &why) != 0)
		operation_warn(op, why);
	return true;
}

struct token_file {
	const char *path, *text;
	size_t size;
};

static int store(void *context)
{
	const struct token_file *file = context;
	return file_replace(file->path, file->text, file->size, 0600);
}

// Lets calls go on only during the write, so that none of them takes the same token.
static int take(struct operation *op, bool is_foreign, bool may_nest, char *text,
	struct endpoint_token *out)
{
	const char *path = op->settings.tokens;
	size_t size;

	call_loop_yield(op->br);
	int result = file_read(path, text, TOKEN_FILE_MAX, &size);
	if (result != 0)
		return operation_fail(op, result, REASON(FILE_UNREADABLE, path, strerror(-result)));
	result = endpoint_tokens_next(text, &size, 0, out);
	if (result == -ENOENT)
		return operation_fail(op, result, REASON(TOKENS_SPENT, path));
	if (result != 0)
		return operation_fail(op, result, REASON(BAD_TOKEN_FILE, path));
	if (!may_show(op, out, is_foreign)) {
		sodium_memzero(out, sizeof(*out));
		return operation_fail(op, -EPERM, REASON(TOKENS_OF_OWN_RELAY));
	}
	call_loop_allow(op->br, may_nest && op->media_host == op->host);
	result = call_loop_wait(op->br, store, &(struct token_file){path, text, size});
	if (result != 0) {
		sodium_memzero(out, sizeof(*out));
		return operation_fail(
			op, result, REASON(TOKENS_UNWRITABLE, path, strerror(-result)));
	}
	return 0;
}

static bool take_for(struct operation *op, bool is_foreign, struct endpoint_token *out)
{
	char *text = malloc(TOKEN_FILE_MAX);
	if (text == NULL)
		return false;
	const bool may_nest = call_loop_allow(op->br, false);
	const int result = take(op, is_foreign, may_nest, text, out);
	call_loop_allow(op->br, may_nest);
	sodium_memzero(text, TOKEN_FILE_MAX);
	free(text);
	op->spent_token |= result == 0;
	return result == 0;
}

bool token_file_take(void *context, struct endpoint_token *out)
{
	return take_for(context, false, out);
}

bool token_file_take_foreign(void *context, struct endpoint_token *out)
{
	return take_for(context, true, out);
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
				contact_same_relay(&op->relays[own].card, &op->contact.relays[its]))
				return true;
	}
	return false;
}

bool token_file_take_at(void *context, const struct phone_relay *relay, struct endpoint_token *out)
{
	return take_for(context, !is_own(context, relay), out);
}
